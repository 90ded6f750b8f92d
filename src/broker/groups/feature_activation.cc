#include "broker/groups/feature_activation.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/common/service_environment.h"
#include "broker/metadata/features.h"
#include "broker/role/cluster_role.h"

namespace cordwood::broker::groups {
namespace {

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

}  // namespace

void RaisableFeatures::load_from(const ClusterRole& role) {
  for (const GroupFeature feature : {GroupFeature::share, GroupFeature::streams}) {
    is_raisable_[static_cast<std::size_t>(feature)] = role.may_raise_at_first_use(name_of_feature(feature));
  }
}

void RaisableFeatures::on_image(const metadata::Image& before, const metadata::Image& after) {
  for (const GroupFeature feature : {GroupFeature::share, GroupFeature::streams}) {
    if (after.feature(name_of_feature(feature)) < before.feature(name_of_feature(feature))) remove(feature);
  }
}

bool is_feature_enabled(const Config& config, const metadata::Image& image, GroupFeature feature) {
  return is_allowed_by_settings(config, feature) && image.feature(name_of_feature(feature)) >= 1;
}

bool FeatureGate::is_enabled(GroupFeature feature) const {
  return groups::is_feature_enabled(env_.config, *env_.image(), feature);
}

bool FeatureGate::is_available(GroupFeature feature) const {
  const bool is_raisable = raisable_.contains(feature);
  return is_enabled(feature) || (is_raisable && is_allowed_by_settings(env_.config, feature));
}

bool FeatureGate::may_be_enabled(GroupFeature feature) const {
  return role_.image_may_lag() ? is_available(feature) : is_enabled(feature);
}

void FeatureGate::enable_on_first_use(GroupFeature feature, std::function<void(bool is_enabled)> done) {
  if (!is_available(feature)) return done(false);
  if (is_enabled(feature)) return done(true);
  role_.raise_at_first_use(name_of_feature(feature), [this, feature, done = std::move(done)](bool is_forbidden) {
    if (is_forbidden) raisable_.remove(feature);
    done(is_enabled(feature));
  });
}

protocol::ErrorCode FeatureGate::first_use_error(GroupFeature feature) const {
  using protocol::ErrorCode;
  return is_available(feature) ? ErrorCode::COORDINATOR_NOT_AVAILABLE : ErrorCode::UNSUPPORTED_VERSION;
}

}  // namespace cordwood::broker::groups
