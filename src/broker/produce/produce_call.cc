#include "broker/produce/produce_call.h"

#include "broker/api/partition_errors.h"

namespace cordwood::broker {

using protocol::ErrorCode;

bool ProduceCall::decode() {
  if (!exchange_.decode(messages_->request)) return false;
  messages_->lay_out(names_topics_by_id() ? TopicsNamed::by_id : TopicsNamed::by_name);
  return true;
}

Located ProduceCall::locate(const ProduceEntry& entry) const {
  const ErrorCode preset = preset_error(exchange_, entry.topic->name, entry.topic->topic_id, entry.index());
  if (preset != ErrorCode::NONE) return {nullptr, preset};
  return names_topics_by_id() ? context_.locator.locate(entry.topic->topic_id, entry.index())
                              : context_.locator.locate(entry.topic->name, entry.index());
}

void ProduceCall::fail(const ProduceEntry& entry, ErrorCode error) {
  entry.result->error_code = error;
  if (error != ErrorCode::NOT_LEADER_OR_FOLLOWER || exchange_.version() < kLeaderHintProduceVersion) return;
  const PartitionLocator& locator = context_.locator;
  const LeaderHint leader = names_topics_by_id() ? locator.leader_hint(entry.topic->topic_id, entry.index())
                                                 : locator.leader_hint({entry.topic->name, entry.index()});
  entry.result->current_leader = {leader.leader_id, leader.leader_epoch};
  locator.add_node_endpoint(exchange_.peer(), leader.leader_id, messages_->response.node_endpoints);
}

void ProduceCall::reject(const ProduceEntry& entry, ErrorCode error) {
  fail(entry, error);
  // A partition counts the batches that reach its log by itself. Kafka does not count a request that it rejects before
  // it looks for the log.
  const bool is_counted = error != ErrorCode::TOPIC_AUTHORIZATION_FAILED && error != ErrorCode::INVALID_REQUIRED_ACKS;
  if (entry.partition && is_counted) entry.partition->count_produce_requests(1, error);
  if (const auto header = peek_batch_header(entry.records())) {
    context_.rejected_batches.add(exchange_.peer(), entry, *header, error);
  }
}

void ProduceCall::reject_all(ErrorCode error, const std::optional<std::string>& message) {
  messages_->reset_results();
  for (const ProduceEntry& entry : entries()) {
    reject(entry, error);
    entry.result->error_message = message;
  }
}

}  // namespace cordwood::broker
