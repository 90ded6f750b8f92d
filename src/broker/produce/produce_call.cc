#include "broker/produce/produce_call.h"

#include <algorithm>
#include <memory>

#include "broker/api/partition_errors.h"

namespace cordwood::broker {

using protocol::ErrorCode;

bool ProduceCall::decode() {
  if (!exchange_.decode(messages_->request)) return false;
  messages_->lay_out(names_topics_by_id() ? TopicsNamed::by_id : TopicsNamed::by_name);
  return true;
}

BatchChain& ProduceCall::chain() const {
  std::shared_ptr<protocol::ProduceState>& state = exchange_.peer().produce;
  if (!state) state = std::make_shared<BatchChain>(context_.chained_failures);
  return static_cast<BatchChain&>(*state);
}

void ProduceCall::settle() {
  for (const ProduceEntry& entry : entries()) {
    if (const ErrorCode error = chain().settle(entry); error != entry.result->error_code) fail(entry, error);
  }
  const auto is_failed_link = [](const ProduceEntry& entry) { return entry.link && entry.has_failed(); };
  if (acks() != kAcksNone && std::ranges::any_of(entries(), is_failed_link) && chain().is_over_limit()) {
    exchange_.close_after_response("too many idempotent batches have failed");
  }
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
}

void ProduceCall::reject_all(ErrorCode error, const std::optional<std::string>& message) {
  messages_->reset_results();
  for (const ProduceEntry& entry : entries()) {
    reject(entry, error);
    entry.result->error_message = message;
  }
}

}  // namespace cordwood::broker
