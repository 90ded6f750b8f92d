// The producers of a disaster run. Every value is unique, and that of an aborted record begins with kAbortedPrefix.
#pragma once

#include <fmt/format.h>

#include <functional>
#include <stdexcept>
#include <string>

#include "../cluster_testing.h"
#include "broker/handlers/transactional_requests_testing.h"

namespace cordwood::broker::simulation {

inline constexpr const char* kAbortedPrefix = "aborted";

class DisasterLoad {
 public:
  DisasterLoad(TestCluster& cluster, TopicPartition data, TopicPartition states)
      : cluster_(cluster), data_(std::move(data)), states_(std::move(states)) {}

  void write_plain() { cluster_.produce(data_, {fmt::format("plain {:080}", ++values_)}); }

  // Starts a new producer, because a power cut may have taken the epoch of the last one from its coordinator.
  void begin_session(bool bumps_epoch) {
    bumps_epoch_ = bumps_epoch;
    sequence_ = 0;
    const std::string id = fmt::format("id{}", ++values_);
    retry([&] {
      const auto response =
          coordinator<protocol::InitProducerIdResponse>(transactional_testing::init_request(id, {3'000}), 4);
      producer_ = {id, response->producer_id, response->producer_epoch};
      return response->error_code;
    });
  }

  // `meanwhile` runs while the transaction is open.
  void write_transaction(transactional_testing::End end, const std::function<void()>& meanwhile) {
    namespace txn = transactional_testing;
    retry([this] {
      if (bumps_epoch_) return protocol::ErrorCode::NONE;
      const auto response =
          coordinator<protocol::AddPartitionsToTxnResponse>(txn::add_partition_request(producer_, data_), 3);
      return response->results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code;
    });
    const std::string value = fmt::format("{} {}", end == txn::End::abort ? kAbortedPrefix : "committed", ++values_);
    const std::vector<std::pair<TopicPartition, ByteVector>> batches = {
        {data_, txn::one_record_batch(producer_, sequence_++, cluster_.scheduler().now(), "", value)}};
    protocol::ProduceRequest request = txn::produce_request(producer_, batches);
    request.timeout_ms = 30'000;
    retry([&] {
      return error_of(
          cluster_.send<protocol::ProduceResponse>(cluster_.leader(data_), request, bumps_epoch_ ? 12 : 10));
    });
    meanwhile();
    retry([&] {
      const auto response =
          coordinator<protocol::EndTxnResponse>(txn::end_request(producer_, end), bumps_epoch_ ? 5 : 3);
      if (response->error_code == protocol::ErrorCode::NONE && bumps_epoch_) {
        producer_.epoch = response->producer_epoch;
        sequence_ = 0;
      }
      return response->error_code;
    });
    cluster_.wait_until([this] {
      const storage::PartitionLog& log = cluster_.log(cluster_.leader(data_), data_);
      return log.last_stable_offset() == log.log_end_offset();
    });
  }

 private:
  template <class Response, class Request>
  Received<Response> coordinator(const Request& request, std::int16_t version) {
    return cluster_.call<Response>(cluster_.leader(states_), request, version);
  }

  void retry(const std::function<protocol::ErrorCode()>& request) {
    protocol::ErrorCode error = request();
    for (int i = 0; i < 100 && error != protocol::ErrorCode::NONE; ++i) {
      cluster_.run_for({50});
      error = request();
    }
    if (error != protocol::ErrorCode::NONE)
      throw std::runtime_error(fmt::format("a transaction fails with error {}", static_cast<int>(error)));
  }

  TestCluster& cluster_;
  const TopicPartition data_;
  const TopicPartition states_;
  transactional_testing::Identity producer_;
  bool bumps_epoch_ = false;
  std::int32_t sequence_ = 0;
  int values_ = 0;
};

}  // namespace cordwood::broker::simulation
