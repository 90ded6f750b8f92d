// DeleteTopics (key 20), versions 1-6: v3 error 73, v5 messages, v6 by name or id.
//
// The answer leaves when the records are durable and the partitions are gone from here; files follow after
// file.delete.delay.ms.
#include <memory>

#include "broker/admin/detail/controller_submission.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/metadata/controller/topic_decisions.h"
#include "broker/security/acl/topic_access.h"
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
  const std::shared_ptr<MutationQuota> quota = broker.security().quotas().mutation_quota(exchange);
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(broker.controller(), [targets = std::move(targets), waiting, quota](const metadata::Image& image) {
    std::vector<DeletionTarget> allowed = targets;
    const std::vector<DeletedTopic> denied = authorize_topic_deletion(*waiting, image, allowed);
    metadata::DeleteTopicsDecision decided = metadata::decide_delete_topics(image, allowed, partition_gate(quota));
    metadata::Controller::Decision decision;
    decision.records = std::move(decided.records);
    auto topics = std::make_shared<std::vector<DeletedTopic>>(std::move(decided.topics));
    topics->insert(topics->end(), denied.begin(), denied.end());
    decision.done = [targets, topics, waiting, quota](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      waiting->throttle(remaining_pause(quota));
      waiting->answer(outcome ? metadata::delete_topics_response(*topics)
                              : metadata::failure_response(targets, ErrorCode::KAFKA_STORAGE_ERROR));
    };
    return decision;
  });
}

}  // namespace cordwood::broker
