// WriteTxnMarkers (key 27), versions 1-2: v2 transaction version.
//
// A transaction coordinator on another broker sends it to end transactions, and `kafka-transactions abort` to end a
// hanging one. The response waits until the high watermark has passed every marker.
#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/replication/marker_channel.h"
#include "broker/role/cluster_role.h"
#include "protocol/messages/write_txn_markers.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::WriteTxnMarkersRequest;
using protocol::WriteTxnMarkersResponse;

// Kafka's coordinator retries after these codes or gives up the transaction. It throws an exception on most others, and
// the transaction then hangs.
bool is_expected_by_coordinator(ErrorCode error) {
  switch (error) {
    case ErrorCode::NONE:
    case ErrorCode::UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode::NOT_LEADER_OR_FOLLOWER:
    case ErrorCode::REQUEST_TIMED_OUT:
    case ErrorCode::NOT_ENOUGH_REPLICAS:
    case ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ErrorCode::KAFKA_STORAGE_ERROR:
    case ErrorCode::INVALID_PRODUCER_EPOCH:
    case ErrorCode::TRANSACTION_COORDINATOR_FENCED:
      return true;
    default:
      return false;
  }
}

// Collects the results of all markers of a request, and responds after the last one.
class WriteTxnMarkersCall : public std::enable_shared_from_this<WriteTxnMarkersCall> {
 public:
  WriteTxnMarkersCall(Broker& broker, Exchange exchange) : broker_(broker), exchange_(std::move(exchange)) {}

  void run(const WriteTxnMarkersRequest& request) {
    const bool is_authorized =
        authorize_quietly(exchange_, Operation::alter, Resource::cluster, kClusterResource) == Verdict::allowed ||
        authorise(exchange_, Operation::cluster_action, Resource::cluster, kClusterResource) == Verdict::allowed;
    for (const WriteTxnMarkersRequest::Marker& marker : request.markers) {
      write(marker, is_authorized ? check(marker) : ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    count_down();
  }

 private:
  // Kafka fails with an unexpected exception on the values that stand for "none".
  static ErrorCode check(const WriteTxnMarkersRequest::Marker& marker) {
    const bool is_valid = marker.producer_id >= 0 && marker.producer_epoch >= 0 && marker.transaction_version != -1;
    return is_valid ? ErrorCode::NONE : ErrorCode::UNKNOWN_SERVER_ERROR;
  }

  void write(const WriteTxnMarkersRequest::Marker& marker, ErrorCode rejection) {
    std::vector<TopicPartition> partitions;
    for (const auto& topic : marker.topics) {
      for (const std::int32_t index : topic.partition_indexes) partitions.push_back({topic.name, PartitionId{index}});
    }
    std::ranges::sort(partitions);
    partitions.erase(std::ranges::unique(partitions).begin(), partitions.end());
    std::erase_if(partitions, [&](const TopicPartition& partition) {
      // Kafka reports every partition that is not online here as unknown, which makes a coordinator look for it again.
      const bool is_unknown =
          rejection != ErrorCode::CLUSTER_AUTHORIZATION_FAILED && !broker_.partitions().find(partition);
      const ErrorCode error = is_unknown ? ErrorCode::UNKNOWN_TOPIC_OR_PARTITION : rejection;
      if (error != ErrorCode::NONE) set_result(marker.producer_id, partition, error);
      return error != ErrorCode::NONE;
    });
    if (partitions.empty()) return;
    ++pending_;
    const TxnMarker to_write{.producer_id = {marker.producer_id},
                             .producer_epoch = {marker.producer_epoch},
                             .result = marker.transaction_result ? TxnResult::commit : TxnResult::abort,
                             .coordinator_epoch = marker.coordinator_epoch,
                             .transaction_version = marker.transaction_version};
    broker_.marker_channel().write(
        to_write, partitions,
        [self = shared_from_this(), id = marker.producer_id, partitions](std::span<const ErrorCode> errors) {
          for (std::size_t i = 0; i < errors.size(); ++i) {
            self->set_result(id, partitions[i], self->error_for_coordinator(partitions[i], errors[i]));
          }
          self->count_down();
        });
  }

  ErrorCode error_for_coordinator(const TopicPartition& partition, ErrorCode error) const {
    if (!broker_.cluster_role().has_other_brokers() || is_expected_by_coordinator(error)) return error;
    if (error == ErrorCode::FENCED_LEADER_EPOCH || error == ErrorCode::UNKNOWN_LEADER_EPOCH) {
      return ErrorCode::NOT_LEADER_OR_FOLLOWER;
    }
    broker_.logger().warn("A transaction marker for {} failed with {}. The response makes its coordinator retry.",
                          partition.to_string(), protocol::name_of(error));
    return ErrorCode::KAFKA_STORAGE_ERROR;
  }

  // The response has one result per producer and partition. If a request has several markers for them, an error wins.
  void set_result(std::int64_t producer_id, const TopicPartition& partition, ErrorCode error) {
    MutexLock lock(mu_);
    ErrorCode& result = results_[producer_id][partition];
    if (error != ErrorCode::NONE) result = error;
  }

  void count_down() {
    if (--pending_ == 0) exchange_.answer(response());
  }

  WriteTxnMarkersResponse response() {
    WriteTxnMarkersResponse response;
    MutexLock lock(mu_);
    for (const auto& [producer_id, partitions] : results_) {
      auto& marker = response.markers.emplace_back();
      marker.producer_id = producer_id;
      for (const auto& [partition, error] : partitions) {
        if (marker.topics.empty() || marker.topics.back().name != partition.topic) {
          marker.topics.emplace_back().name = partition.topic;
        }
        marker.topics.back().partitions.push_back({partition.partition.value, error});
      }
    }
    return response;
  }

  Broker& broker_;
  Exchange exchange_;
  std::atomic<std::size_t> pending_ = 1;  // run(), and the markers without a result
  Mutex mu_;
  std::map<std::int64_t, std::map<TopicPartition, ErrorCode>> results_ GUARDED_BY(mu_);
};

}  // namespace

void handle_write_txn_markers(Broker& broker, Exchange exchange) {
  WriteTxnMarkersRequest request;
  if (!exchange.decode(request)) return;
  std::make_shared<WriteTxnMarkersCall>(broker, std::move(exchange))->run(request);
}

}  // namespace cordwood::broker
