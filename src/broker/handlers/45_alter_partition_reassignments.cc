// AlterPartitionReassignments (key 45), versions 0-1: v1 whether the number of replicas may change.
#include <memory>

#include "broker/admin/detail/controller_submission.h"
#include "broker/admin/error_responses.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/metadata/controller/reassignment.h"
#include "protocol/messages/alter_partition_reassignments.h"

namespace cordwood::broker {
namespace {

using protocol::AlterPartitionReassignmentsRequest;
using protocol::ErrorCode;

}  // namespace

void handle_alter_partition_reassignments(Broker& broker, Exchange exchange) {
  auto request = std::make_shared<AlterPartitionReassignmentsRequest>();
  if (!exchange.decode(*request)) return;
  if (authorise(exchange, Operation::alter, Resource::cluster, kClusterResource) == Verdict::denied) {
    exchange.answer(error_response(*request, {ErrorCode::CLUSTER_AUTHORIZATION_FAILED, std::nullopt}));
    return;
  }
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(broker.controller(), [&broker, request, waiting](const metadata::Image& image) {
    auto decided = metadata::decide_reassignment(image, *request, broker.config().node_id);
    metadata::Controller::Decision decision;
    decision.records = std::move(decided.records);
    decision.done = [request, topics = std::move(decided.topics),
                     waiting](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      waiting->answer(outcome ? metadata::reassignment_response(*request, topics)
                              : metadata::failure_response(*request, ErrorCode::KAFKA_STORAGE_ERROR));
    };
    return decision;
  });
}

}  // namespace cordwood::broker
