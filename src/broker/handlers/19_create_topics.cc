// CreateTopics (key 19), versions 2-7: v4 -1 for the broker's defaults, v5 counts and configs in the answer, v7 topic ids.
//
// The answer leaves when the records are durable and the partitions are led. As Kafka 4.4.0: a timeout of 0 or less is
// answered with 7 and nothing is created; a failed entry has counts of -1 and an empty list of configs.
#include <memory>

#include "broker/admin/detail/controller_submission.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/role/single_node_role.h"
#include "broker/security/acl/topic_access.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/quotas/mutation_quota.h"
#include "broker/security/security.h"
#include "protocol/messages/create_topics.h"

namespace cordwood::broker {
namespace {

using protocol::CreateTopicsRequest;
using protocol::CreateTopicsResponse;
using protocol::ErrorCode;

}  // namespace

void handle_create_topics(Broker& broker, Exchange exchange) {
  auto request = std::make_shared<CreateTopicsRequest>();
  if (!exchange.decode(*request)) return;
  if (request->timeout_ms <= 0) {
    exchange.answer(metadata::failure_response(*request, ErrorCode::REQUEST_TIMED_OUT));
    return;
  }
  auto response = std::make_shared<CreateTopicsResponse>();
  response->topics = authorize_topic_creation(exchange, *request);
  if (request->topics.empty()) {
    exchange.answer(*response);
    return;
  }
  const std::shared_ptr<MutationQuota> quota = broker.security().quotas().mutation_quota(exchange);
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(broker.controller(), [&broker, request, response, waiting, quota](const metadata::Image& image) {
    const metadata::TopicRules rules =
        own_topic_rules(broker.config(), broker.environment(), broker.controller(), partition_gate(quota));
    metadata::CreateTopicsDecision decided = metadata::decide_create_topics(image, request->topics, rules);
    for (const metadata::CreatedTopic& topic : decided.topics) {
      response->topics.push_back(metadata::create_topics_entry(broker.config(), image, topic));
      hide_unauthorized_configs(*waiting, response->topics.back());
    }
    metadata::Controller::Decision decision;
    if (!request->validate_only) decision.records = std::move(decided.records);
    decision.done = [request, response, waiting, quota](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      waiting->throttle(remaining_pause(quota));
      waiting->answer(outcome ? *response : metadata::failure_response(*request, ErrorCode::KAFKA_STORAGE_ERROR));
    };
    return decision;
  });
}

}  // namespace cordwood::broker
