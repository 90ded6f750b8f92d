// CreatePartitions (key 37), versions 0-3: the count is the new total; assignments, when given, are for the new ones only.
#include <memory>

#include "broker/admin/detail/controller_submission.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/metadata/topic_name.h"
#include "broker/role/single_node_role.h"
#include "broker/security/acl/topic_access.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/quotas/mutation_quota.h"
#include "broker/security/security.h"
#include "protocol/messages/create_partitions.h"

namespace cordwood::broker {
namespace {

using metadata::GrownTopic;
using protocol::CreatePartitionsRequest;
using protocol::ErrorCode;

// A coordinator finds a group or a transactional id by its hash modulo the partition count, which it reads at
// startup. A new count points to partitions that do not hold the state.
void warn_if_coordinator_topic_grew(Logger& logger, const std::vector<GrownTopic>& topics) {
  for (const GrownTopic& topic : topics) {
    if (topic.refusal.code != ErrorCode::NONE) continue;
    if (topic.name == metadata::kShareGroupState) {
      logger.warn("Partitions were added to {}. After the next restart, the broker will look for the state of most share "
                  "partitions in different partitions and will not find it. Note the start offsets with "
                  "kafka-share-groups before the restart, and reset the groups to them afterwards",
                  topic.name);
    }
    const bool holds_groups = topic.name == metadata::kConsumerOffsets;
    if (!holds_groups && topic.name != metadata::kTransactionState) continue;
    logger.warn(
        "Partitions were added to {}. After the next restart, the broker will look for most {} in different partitions "
        "and will not find their {}. {}",
        topic.name, holds_groups ? "groups" : "transactional ids",
        holds_groups ? "committed offsets" : "producer ids and open transactions",
        holds_groups ? "Export the offsets with kafka-consumer-groups before the restart, and reset the groups to them "
                       "afterwards"
                     : "Stop all transactional producers before the restart");
  }
}

}  // namespace

void handle_create_partitions(Broker& broker, Exchange exchange) {
  auto request = std::make_shared<CreatePartitionsRequest>();
  if (!exchange.decode(*request)) return;
  if (request->timeout_ms <= 0) {
    exchange.answer(metadata::failure_response(*request, ErrorCode::REQUEST_TIMED_OUT));
    return;
  }
  auto forbidden = std::make_shared<std::vector<GrownTopic>>(authorize_partition_creation(exchange, *request));
  const std::shared_ptr<MutationQuota> quota = broker.security().quotas().mutation_quota(exchange);
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(broker.controller(), [&broker, request, forbidden, waiting, quota](const metadata::Image& image) {
    const metadata::TopicRules rules =
        own_topic_rules(broker.config(), broker.environment(), broker.controller(), partition_gate(quota));
    metadata::CreatePartitionsDecision decided = metadata::decide_create_partitions(image, request->topics, rules);
    metadata::Controller::Decision decision;
    if (!request->validate_only) decision.records = std::move(decided.records);
    auto topics = std::make_shared<std::vector<GrownTopic>>(std::move(decided.topics));
    topics->insert(topics->end(), forbidden->begin(), forbidden->end());
    decision.done = [&broker, request, topics, waiting, quota](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      if (outcome && !request->validate_only) warn_if_coordinator_topic_grew(broker.logger(), *topics);
      waiting->throttle(remaining_pause(quota));
      waiting->answer(outcome ? metadata::create_partitions_response(*topics)
                              : metadata::failure_response(*request, ErrorCode::KAFKA_STORAGE_ERROR));
    };
    return decision;
  });
}

}  // namespace cordwood::broker
