// DescribeProducers (key 61), version 0: the idempotent producers that a partition's log knows, and their open transactions.
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/bounded_response.h"
#include "broker/handlers/partition_lookup.h"
#include "protocol/messages/describe_producers.h"

namespace cordwood::broker {
namespace {

using protocol::DescribeProducersRequest;
using protocol::DescribeProducersResponse;
using protocol::ErrorCode;

// A producer takes 37 bytes in the response.
constexpr std::size_t kMaxDescribedProducers = kMaxResponseBytes / 37;

void describe(Broker& broker, const Exchange& exchange, const std::string& topic, DescribeProducersResponse::Partition& answer) {
  if (authorise(exchange, Operation::read, Resource::topic, topic) == Verdict::denied) {
    answer.error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    return;
  }
  const Located located = locate(broker, topic, PartitionId{answer.partition_index});
  answer.error_code = located.partition ? located.partition->check_leader(-1) : located.error;
  if (answer.error_code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION && !broker.image()->topic(topic)) {
    answer.error_message = "This server does not host this topic-partition.";
  }
  if (answer.error_code != ErrorCode::NONE) return;
  const auto producers = located.partition->log()->active_producers();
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
  DescribeProducersResponse response;
  std::size_t producers = 0;
  for (const auto& topic : request.topics) {
    auto& answers = response.topics.emplace_back();
    answers.name = topic.name;
    for (std::int32_t index : topic.partition_indexes) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = index;
      describe(broker, exchange, topic.name, answer);
      producers += answer.active_producers.size();
      if (producers > kMaxDescribedProducers) return reject_large_response(broker, exchange);
    }
  }
  respond_within_limit(broker, exchange, response);
}

}  // namespace cordwood::broker
