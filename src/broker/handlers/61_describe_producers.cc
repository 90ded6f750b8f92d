// DescribeProducers (key 61), version 0: the idempotent producers that a partition's log knows, and their open transactions.
#include <atomic>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/io_pool.h"
#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/topic_name.h"
#include "broker/replication/partition_locator.h"
#include "broker/request_meter.h"
#include "broker/role/cluster_role.h"
#include "protocol/messages/describe_producers.h"

namespace cordwood::broker {
namespace {

using protocol::DescribeProducersRequest;
using protocol::DescribeProducersResponse;
using protocol::ErrorCode;

// What a producer takes in the response.
constexpr std::int64_t kDescribedProducerBytes = 37;

struct DescribeProducersCall {
  explicit DescribeProducersCall(Exchange from) : exchange(std::move(from)) {}

  Exchange exchange;
  DescribeProducersResponse response;
  std::size_t max_producers = 0;
  std::atomic<std::size_t> producers = 0;  // in all partitions so far
};

// Any replica responds: `kafka-transactions describe-producers --broker-id` asks followers.
ErrorCode check_describable(const Broker& broker, const Partition& partition) {
  return broker.cluster_role().has_followers() ? partition.check_replica(-1) : partition.check_leader(-1);
}

// Returns null, and sets the error in `answer`, if the partition cannot be described.
std::shared_ptr<Partition> find_described(Broker& broker, const Exchange& exchange, const std::string& topic,
                                          DescribeProducersResponse::Partition& answer) {
  if (auto fault = metadata::topic_name_fault(topic)) {
    answer.error_code = ErrorCode::INVALID_TOPIC_EXCEPTION;
    answer.error_message = std::move(fault);
    return nullptr;
  }
  if (authorise(exchange, Operation::read, Resource::topic, topic) == Verdict::denied) {
    answer.error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    answer.error_message = "Topic authorization failed.";
    return nullptr;
  }
  const Located located = broker.locator().locate(topic, PartitionId{answer.partition_index});
  answer.error_code = located.partition ? check_describable(broker, *located.partition) : located.error;
  if (answer.error_code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION && !broker.image()->topic(topic)) {
    answer.error_message = "This server does not host this topic-partition.";
  }
  return answer.error_code == ErrorCode::NONE ? located.partition : nullptr;
}

// Takes the log's append lock, which a roll holds across disk I/O.
void list_producers(DescribeProducersCall& call, const Partition& partition, DescribeProducersResponse::Partition& answer) {
  if (call.producers > call.max_producers) return;
  const auto producers = partition.log()->active_producers();
  if ((call.producers += producers.size()) > call.max_producers) return;
  answer.active_producers.reserve(producers.size());
  for (const storage::ProducerEntry& producer : producers) {
    auto& entry = answer.active_producers.emplace_back();
    entry.producer_id = producer.producer_id;
    entry.producer_epoch = producer.epoch;
    entry.last_sequence = producer.last_sequence();
    entry.last_timestamp = producer.last_timestamp.value;
    entry.coordinator_epoch = producer.coordinator_epoch;
    entry.current_txn_start_offset = producer.current_txn_first_offset.value_or(Offset{-1}).value;
  }
}

}  // namespace

void handle_describe_producers(Broker& broker, Exchange exchange) {
  DescribeProducersRequest request;
  if (!exchange.decode(request)) return;
  const auto call = std::make_shared<DescribeProducersCall>(std::move(exchange));
  // A request may name a partition many times; it still gets one task.
  std::unordered_map<std::shared_ptr<Partition>, std::vector<DescribeProducersResponse::Partition*>> answers_of;
  std::vector<std::shared_ptr<Partition>> partitions;  // in the order of the request, which does not depend on addresses
  // Reserved, because the listings keep references to the entries of the response.
  call->response.topics.reserve(request.topics.size());
  for (const auto& topic : request.topics) {
    auto& answers = call->response.topics.emplace_back();
    answers.name = topic.name;
    answers.partitions.reserve(topic.partition_indexes.size());
    for (std::int32_t index : topic.partition_indexes) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = index;
      const std::shared_ptr<Partition> partition = find_described(broker, call->exchange, topic.name, answer);
      if (!partition) continue;
      if (!answers_of.contains(partition)) partitions.push_back(partition);
      answers_of[partition].push_back(&answer);
    }
  }
  call->max_producers = static_cast<std::size_t>(broker.request_limiter().max_response_bytes() / kDescribedProducerBytes);
  std::vector<IoPool::Task> listings;
  for (const auto& partition : partitions) {
    listings.push_back({partition->read_lane(), [call, held = partition, entries = std::move(answers_of[partition])] {
                          const MeteredWork work(call->exchange.meter());
                          for (auto* answer : entries) list_producers(*call, *held, *answer);
                        }});
  }
  broker.io_pool().post_all(std::move(listings), [&broker, call] {
    if (call->producers > call->max_producers) return broker.request_limiter().reject_large_response(call->exchange);
    respond_within_limit(broker.request_limiter(), call->exchange, call->response);
  });
}

}  // namespace cordwood::broker
