// UpdateFeatures (key 57), versions 0-2: v1 upgrade types and validate_only, v2 no result for each feature.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "broker/admin/detail/controller_submission.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/metadata/controller/feature_updates.h"
#include "broker/metadata/features.h"
#include "broker/metadata/first_use.h"
#include "protocol/messages/update_features.h"

namespace cordwood::broker {
namespace {

void log_feature_levels(Logger& logger, const protocol::UpdateFeaturesRequest& request, const metadata::Image& image) {
  for (const auto& update : request.feature_updates) {
    const std::string& name = update.feature;
    const std::int16_t level = name == metadata::kKRaftVersion ? image.kraft_version : image.feature(name);
    logger.info("Feature {} is at level {}", name, level);
  }
}

}  // namespace

void handle_update_features(Broker& broker, Exchange exchange) {
  using metadata::update_features_response;
  using protocol::ErrorCode;
  auto request = std::make_shared<protocol::UpdateFeaturesRequest>();
  if (!exchange.decode(*request)) return;
  if (authorise(exchange, Operation::alter, Resource::cluster, kClusterResource) == Verdict::denied) {
    return exchange.answer(update_features_response(*request, {ErrorCode::CLUSTER_AUTHORIZATION_FAILED, {}}));
  }
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(broker.controller(), [&broker, request, waiting](const metadata::Image& image) {
    metadata::FeatureUpdateDecision decided = metadata::decide_feature_updates(broker.config(), image, *request);
    const metadata::FirstUse first_use(broker.environment(), broker.controller().metadata_dir());
    if (const Result<void> noted = first_use.leave_to_user(decided.records); !noted) {
      decided = {{}, {ErrorCode::KAFKA_STORAGE_ERROR, noted.error().message()}};
    }
    const bool has_records = !decided.records.empty();
    metadata::Controller::Decision decision;
    decision.records = std::move(decided.records);
    decision.done = [&broker, request, waiting, has_records, refusal = std::move(decided.refusal)](
                        const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      if (!outcome) {
        return waiting->answer(
            update_features_response(*request, {ErrorCode::KAFKA_STORAGE_ERROR, outcome.error().message()}));
      }
      if (has_records) {
        broker.groups().features().reload();
        log_feature_levels(broker.logger(), *request, **outcome);
      }
      waiting->answer(update_features_response(*request, refusal));
    };
    return decision;
  });
}

}  // namespace cordwood::broker
