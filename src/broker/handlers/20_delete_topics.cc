// DeleteTopics (key 20), versions 1-6: v3 error 73, v5 messages, v6 by name or id.
//
// The answer leaves when the records are durable and the partitions are gone from here; files follow after
// file.delete.delay.ms.
#include <memory>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/dispatch.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/metadata/controller/topic_decisions.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/quotas/mutation_quota.h"
#include "broker/security/security.h"
#include "protocol/messages/delete_topics.h"

namespace cordwood::broker {
namespace {

using metadata::DeletedTopic;
using metadata::DeletionTarget;
using protocol::DeleteTopicsRequest;
using protocol::ErrorCode;

}  // namespace

void handle_delete_topics(Broker& broker, Exchange exchange) {
  DeleteTopicsRequest request;
  if (!exchange.decode(request)) return;
  std::vector<DeletionTarget> targets = metadata::deletion_targets(request, exchange.version());
  if (const ErrorCode code = metadata::check_deletion(broker.config(), request, exchange.version()); code != ErrorCode::NONE) {
    exchange.answer(metadata::failure_response(targets, code));
    return;
  }
  auto forbidden = std::make_shared<std::vector<DeletedTopic>>();
  std::shared_ptr<const metadata::Image> present = broker.image();
  std::erase_if(targets, [&](const DeletionTarget& target) {
    std::shared_ptr<const metadata::TopicState> by_id = target.name ? nullptr : present->topic(target.id);
    std::string name = target.name ? *target.name : by_id ? by_id->name : "";
    if (authorise(exchange, Operation::remove, Resource::topic, name) == Verdict::allowed) return false;
    forbidden->push_back({target.name, target.id, {ErrorCode::TOPIC_AUTHORIZATION_FAILED, "Topic authorization failed."}});
    return true;
  });
  const std::shared_ptr<MutationQuota> quota = broker.security().quotas().mutation_quota(exchange);
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(broker, [targets = std::move(targets), forbidden, waiting, quota](const metadata::Image& image) {
    metadata::DeleteTopicsDecision decided = metadata::decide_delete_topics(image, targets, partition_gate(quota));
    metadata::Controller::Decision decision;
    decision.records = std::move(decided.records);
    auto topics = std::make_shared<std::vector<DeletedTopic>>(std::move(decided.topics));
    topics->insert(topics->end(), forbidden->begin(), forbidden->end());
    decision.done = [targets, topics, waiting, quota](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      waiting->throttle(remaining_pause(quota));
      waiting->answer(outcome ? metadata::delete_topics_response(*topics)
                              : metadata::failure_response(targets, ErrorCode::KAFKA_STORAGE_ERROR));
    };
    return decision;
  });
}

}  // namespace cordwood::broker
