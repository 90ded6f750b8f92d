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

namespace {

struct PartitionChanges {
  bool has_added = false;
  bool has_removed = false;
  bool has_moved = false;  // some partition has another leader epoch, other replicas or other directories
};

PartitionChanges partition_changes_in(const metadata::ImageChange& change) {
  PartitionChanges changes{.has_removed = !change.delta.deleted_topics.empty()};
  for (const auto& [topic_id, topic] : change.delta.topics) {
    for (const auto& [id, state] : topic.partitions) {
      const metadata::PartitionState* old = change.before.partition({topic.name, id});
      changes.has_added |= old == nullptr;
      changes.has_removed |= !state;
      changes.has_moved |= old != nullptr && state &&
                           (old->leader_epoch != state->leader_epoch || old->replicas != state->replicas ||
                            old->directories != state->directories);
    }
  }
  return changes;
}

}  // namespace

void Manager::apply(const metadata::ImageChange& change) {
  Parts* const parts = parts_.load();
  if (parts == nullptr) return;
  const metadata::ImageDelta& delta = change.delta;
  SessionCache& sessions = *parts->sessions;
  if (!groups::is_feature_enabled(deps_->env.config, *change.after, groups::GroupFeature::share))
    return sessions.clear();

  const PartitionChanges partitions = partition_changes_in(change);
  if (partitions.has_added || partitions.has_removed) sessions.recount(*change.after);
  if (partitions.has_removed || partitions.has_moved) {
    for (const auto& group : sessions.groups()) group->drop_outdated();
  }
  if (!delta.features.empty() || delta.has_configs_of(metadata::ResourceType::broker)) {
    for (const auto& group : sessions.groups()) group->load_settings();
  }
  for (const auto& [resource, values] : delta.configs) {
    if (resource.type != metadata::ResourceType::group) continue;
    if (const auto group = sessions.find_group(resource.name)) group->load_settings();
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
