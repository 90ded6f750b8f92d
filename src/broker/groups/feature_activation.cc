#include "broker/groups/feature_activation.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "broker/broker.h"
#include "broker/configs/cluster_settings.h"
#include "broker/groups/coordinator.h"
#include "broker/metadata/controller/controller.h"
#include "broker/metadata/controller_channel.h"
#include "broker/metadata/features.h"
#include "broker/metadata/first_use.h"
#include "protocol/messages/update_features.h"

namespace cordwood::broker::groups {
namespace {

using ActivationDone = std::function<void(bool is_enabled)>;

const std::string& name_of_feature(GroupFeature feature) {
  static const std::string kShare(metadata::kShareVersion);
  static const std::string kStreams(metadata::kStreamsVersion);
  return feature == GroupFeature::share ? kShare : kStreams;
}

// As in Kafka, share groups do not depend on group.coordinator.rebalance.protocols.
bool is_allowed_by_settings(const Config& config, GroupFeature feature) {
  return feature == GroupFeature::share ||
         std::ranges::count(config.group_coordinator_rebalance_protocols, "streams") > 0;
}

void raise_on_single_node(Broker& broker, GroupFeature feature, ActivationDone done) {
  broker.controller().submit([&broker, feature, done = std::move(done)](const metadata::Image& image) {
    const metadata::FirstUse first_use(broker.environment(), broker.controller().metadata_dir());
    metadata::Controller::Decision decision;
    decision.records = first_use.decide(image, name_of_feature(feature));
    if (decision.records.empty() && image.feature(name_of_feature(feature)) == 0) {
      broker.groups().raisable_features().remove(feature);
    }
    decision.done = [&broker, first_use, feature, done, raises = !decision.records.empty()](
                        const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      if (raises && outcome) first_use.finish(**outcome, name_of_feature(feature));
      if (raises && !outcome) {
        broker.logger().warn("{} could not be raised: {}", name_of_feature(feature), outcome.error().message());
      }
      done(is_enabled(broker, feature));
    };
    return decision;
  });
}

// Clients treat UNSUPPORTED_VERSION as fatal, so the request waits for this broker's image to catch up.
void wait_for_feature_level(Broker& broker, GroupFeature feature, MonotonicNs deadline, ActivationDone done) {
  constexpr DurationMs kPollInterval{5};
  const MonotonicNs now = broker.clock().monotonic();
  if (is_enabled(broker, feature) || now >= deadline) return done(is_enabled(broker, feature));
  broker.timers().schedule(now + to_ns(kPollInterval), [&broker, feature, deadline, done = std::move(done)] {
    wait_for_feature_level(broker, feature, deadline, done);
  });
}

void raise_in_local_cluster(Broker& broker, GroupFeature feature, ActivationDone done) {
  using Response = protocol::UpdateFeaturesResponse;
  protocol::UpdateFeaturesRequest request;
  request.feature_updates.push_back(
      {.feature = name_of_feature(feature), .max_version_level = 1, .upgrade_type = metadata::kUpgradeAtFirstUse});
  const DurationMs timeout = broker.config().request_timeout_ms;
  const MonotonicNs deadline = broker.clock().monotonic() + to_ns(timeout);
  metadata::call_controller<Response>(
      broker.controller_channel(), metadata::ControllerLane::forwarding, std::move(request), timeout,
      [&broker, feature, deadline, done = std::move(done)](Result<protocol::Reply<Response>> reply) {
        if (reply && reply->message.error_code == protocol::ErrorCode::INVALID_UPDATE_VERSION) {
          broker.groups().raisable_features().remove(feature);
        }
        if (!reply || reply->message.error_code != protocol::ErrorCode::NONE) return done(is_enabled(broker, feature));
        wait_for_feature_level(broker, feature, deadline, done);
      });
}

}  // namespace

void RaisableFeatures::reload(Broker& broker) {
  for (const GroupFeature feature : {GroupFeature::share, GroupFeature::streams}) {
    is_raisable_[static_cast<std::size_t>(feature)] =
        broker.is_cluster_member() ? configs::is_local_cluster_member(broker.config())
                                   : metadata::FirstUse(broker.environment(), broker.controller().metadata_dir())
                                         .may_raise(name_of_feature(feature));
  }
}

void RaisableFeatures::on_image(const metadata::Image& before, const metadata::Image& after) {
  for (const GroupFeature feature : {GroupFeature::share, GroupFeature::streams}) {
    if (after.feature(name_of_feature(feature)) < before.feature(name_of_feature(feature))) remove(feature);
  }
}

bool is_enabled(const Broker& broker, GroupFeature feature) {
  return is_allowed_by_settings(broker.config(), feature) && broker.image()->feature(name_of_feature(feature)) >= 1;
}

bool is_available(Broker& broker, GroupFeature feature) {
  const bool is_raisable = broker.groups().raisable_features().contains(feature);
  return is_enabled(broker, feature) || (is_raisable && is_allowed_by_settings(broker.config(), feature));
}

void enable_on_first_use(Broker& broker, GroupFeature feature, std::function<void(bool is_enabled)> done) {
  if (!is_available(broker, feature)) return done(false);
  if (is_enabled(broker, feature)) return done(true);
  if (broker.is_cluster_member()) return raise_in_local_cluster(broker, feature, std::move(done));
  raise_on_single_node(broker, feature, std::move(done));
}

protocol::ErrorCode first_use_error(Broker& broker, GroupFeature feature) {
  using protocol::ErrorCode;
  return is_available(broker, feature) ? ErrorCode::COORDINATOR_NOT_AVAILABLE : ErrorCode::UNSUPPORTED_VERSION;
}

}  // namespace cordwood::broker::groups
