#include "broker/share_fetch/manager.h"

#include <cstddef>
#include <optional>
#include <utility>

#include "broker/configs/broker_configs.h"
#include "broker/groups/feature_activation.h"
#include "broker/share_fetch/dependencies.h"
#include "broker/share_fetch/session_cache.h"

namespace cordwood::broker::share_fetch {
namespace {

std::size_t max_share_sessions(const Dependencies& deps) {
  const auto value =
      configs::effective_broker_value(deps.env.config, *deps.env.image(), "group.share.max.share.sessions");
  CHECK(value.has_value(), "group.share.max.share.sessions has no default");
  return static_cast<std::size_t>(value->integer);
}

void add_window_view(const SharePartition& state, std::vector<WindowView>& into) {
  std::optional<WindowSnapshot> window = state.snapshot();
  if (!window) return;
  const SharePartition::Identity& identity = state.identity();
  into.push_back({identity.key, identity.topic, identity.leader_epoch, std::move(*window)});
}

}  // namespace

struct Manager::Parts {
  explicit Parts(const Dependencies& deps)
      : metrics(deps.env.metrics),
        factory(deps),
        sessions(std::make_shared<SessionCache>(deps.env, factory, metrics, max_share_sessions(deps))) {}

  void stop() {
    sessions->stop();
    factory.stop();
  }

  Metrics metrics;
  SharePartitionFactory factory;
  std::shared_ptr<SessionCache> sessions;
};

Manager::Manager(const Dependencies& deps) : deps_(std::make_unique<const Dependencies>(deps)) {}
Manager::~Manager() = default;

Manager::Parts& Manager::parts() {
  if (Parts* const parts = parts_.load()) [[likely]] {
    return *parts;
  }
  MutexLock lock(mu_);
  if (!owned_parts_) {
    owned_parts_ = std::make_unique<Parts>(*deps_);
    if (is_stopped_) owned_parts_->stop();
    parts_.store(owned_parts_.get());
  }
  return *owned_parts_;
}

SessionCache& Manager::sessions() {
  return *parts().sessions;
}

Metrics& Manager::metrics() {
  return parts().metrics;
}

bool Manager::has_more_partitions(std::string_view group_id, std::string_view member_id, std::size_t count) const {
  const Parts* const parts = parts_.load();
  return parts != nullptr && parts->sessions->has_more_partitions(group_id, member_id, count);
}

void Manager::on_image(const metadata::Image& before, const metadata::Image& after) {
  Parts* const parts = parts_.load();
  if (parts == nullptr) return;
  if (!groups::is_enabled(deps_->env.config, after, groups::GroupFeature::share)) return parts->sessions->clear();
  parts->sessions->on_image(before, after);
  const std::vector<std::shared_ptr<GroupPartitions>> groups = parts->sessions->groups();
  const bool has_new_settings =
      !groups.empty() && (before.configs != after.configs || before.features != after.features);
  for (const auto& group : groups) {
    group->drop_outdated();
    if (has_new_settings) group->load_settings();
  }
}

void Manager::disconnected(std::uint64_t connection_id) {
  if (Parts* const parts = parts_.load()) parts->sessions->disconnected(connection_id);
}

void Manager::stop() {
  {
    MutexLock lock(mu_);
    if (std::exchange(is_stopped_, true)) return;
  }
  if (Parts* const parts = parts_.load()) parts->stop();
}

std::vector<WindowView> Manager::windows_of_group(std::string_view group_id) const {
  std::vector<WindowView> views;
  const Parts* const parts = parts_.load();
  const std::shared_ptr<GroupPartitions> group = parts == nullptr ? nullptr : parts->sessions->find_group(group_id);
  if (!group) return views;
  for (const auto& open : group->all()) add_window_view(*open->state, views);
  return views;
}

std::vector<WindowView> Manager::windows_of_partition(Uuid topic_id, PartitionId partition) const {
  std::vector<WindowView> views;
  const Parts* const parts = parts_.load();
  if (parts == nullptr) return views;
  for (const auto& group : parts->sessions->groups()) {
    if (const auto open = group->find({topic_id, partition})) add_window_view(*open->state, views);
  }
  return views;
}

}  // namespace cordwood::broker::share_fetch
