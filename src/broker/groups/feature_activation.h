// Enables share groups and streams groups at their first use, in a directory that Cordwood formatted by itself.
//
// Such a directory starts with both features at level 0, so that Kafka 4.0 can take it over. That includes the
// directory of `cordwood --brokers N`. Any other directory or cluster changes a level only through UpdateFeatures.
// metadata/first_use.h has the rules.
// Thread safety: safe for all threads.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <functional>

#include "protocol/error_code.h"

namespace cordwood::broker {
class Broker;
class ClusterRole;
struct Config;
struct ServiceEnvironment;
namespace metadata {
struct Image;
}
}  // namespace cordwood::broker

namespace cordwood::broker::groups {

enum class GroupFeature { share, streams };

// Caches which features a first use may raise, so that an event loop need not ask the controller. The controller still
// has the last word.
class RaisableFeatures {
 public:
  bool contains(GroupFeature feature) const { return is_raisable_[static_cast<std::size_t>(feature)]; }
  void remove(GroupFeature feature) { is_raisable_[static_cast<std::size_t>(feature)] = false; }

  // It may wait for the disk.
  void load_from(const ClusterRole& role);
  // For released programs (compat/).
  void reload(Broker& broker);
  // Removes the features whose level was lowered.
  void on_image(const metadata::Image& before, const metadata::Image& after);

 private:
  std::array<std::atomic<bool>, 2> is_raisable_{};
};

// Whether the finalized feature level and the broker's settings allow requests of this group type.
bool is_feature_enabled(const Config& config, const metadata::Image& image, GroupFeature feature);

// The group coordinator owns it. No method waits unless it says so.
class FeatureGate {
 public:
  FeatureGate(const ServiceEnvironment& env, ClusterRole& role) : env_(env), role_(role) {}

  // Call it at startup and after an UpdateFeatures request on a single node. It may wait for the disk.
  void reload() { raisable_.load_from(role_); }
  RaisableFeatures& raisable() { return raisable_; }

  bool is_enabled(GroupFeature feature) const;
  // Whether the feature is enabled, or would be at its first use. A request that only looks at groups or deletes them
  // checks this, so that it finds no group instead of failing with UNSUPPORTED_VERSION.
  bool is_available(GroupFeature feature) const;
  // Whether the feature is enabled, or a first use on another broker may have enabled it a moment ago.
  bool may_be_enabled(GroupFeature feature) const;

  // For a request that begins to use the feature. Raises the level if this broker may do so, and then calls
  // `done(is_enabled)`: before this returns if there is nothing to raise, and otherwise on any thread.
  void enable_on_first_use(GroupFeature feature, std::function<void(bool is_enabled)> done);
  // The error for a request after `done(false)`. Clients give up on UNSUPPORTED_VERSION, so a failure that a retry may
  // overcome, such as a timeout of the controller, is COORDINATOR_NOT_AVAILABLE.
  protocol::ErrorCode first_use_error(GroupFeature feature) const;

 private:
  const ServiceEnvironment& env_;
  ClusterRole& role_;
  RaisableFeatures raisable_;
};

// For released programs (compat/). They call the broker's FeatureGate.
bool is_enabled(const Broker& broker, GroupFeature feature);
bool is_available(Broker& broker, GroupFeature feature);
void enable_on_first_use(Broker& broker, GroupFeature feature, std::function<void(bool is_enabled)> done);
protocol::ErrorCode first_use_error(Broker& broker, GroupFeature feature);

}  // namespace cordwood::broker::groups
