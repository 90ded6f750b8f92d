#include "broker/replication/partition_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <set>

#include "broker/metadata/controller/broker_lifecycle.h"
#include "storage/segment/open_files.h"

namespace cordwood::broker {
namespace {

bool holds_replica(const metadata::PartitionState& state, NodeId node) {
  return std::ranges::find(state.replicas, node) != state.replicas.end();
}

// The log directory that the metadata assigned to our replica; absent while it is unassigned.
std::optional<Uuid> assigned_directory(const metadata::PartitionState& state, NodeId node) {
  for (std::size_t i = 0; i < state.replicas.size() && i < state.directories.size(); ++i) {
    if (state.replicas[i] == node && !state.directories[i].is_reserved()) return state.directories[i];
  }
  return {};
}

// Whether this broker has told the controller, in this or an earlier run, that it has lost the replica.
bool is_reported_lost(const metadata::PartitionState& state, NodeId node) {
  const auto index = static_cast<std::size_t>(std::ranges::find(state.replicas, node) - state.replicas.begin());
  return index < state.directories.size() && state.directories[index] == kLostDirectory;
}

// Whether the partition only lacks a leader because another replica, which the controller will elect, is not running.
bool awaits_other_replica(const metadata::PartitionState& state, NodeId node) {
  if (state.leader) return false;
  const auto is_other = [node](NodeId replica) { return replica != node; };
  if (state.isr.empty() && state.eligible_leader_replicas.empty()) {
    return !state.last_known_elr.empty() && is_other(state.last_known_elr.front());
  }
  return std::ranges::any_of(state.isr, is_other) || std::ranges::any_of(state.eligible_leader_replicas, is_other);
}

}  // namespace

PartitionTable::PartitionTable(NodeId this_node, storage::LogManager& logs, ConfigOf config_of, Logger& logger)
    : PartitionTable(this_node, logs, std::move(config_of), logger, Deployment::single_node) {}

PartitionTable::PartitionTable(NodeId this_node, storage::LogManager& logs, ConfigOf config_of, Logger& logger,
                               Deployment deployment)
    : this_node_(this_node), logs_(logs), config_of_(std::move(config_of)), logger_(logger), deployment_(deployment) {}

void PartitionTable::begin_with(const std::shared_ptr<const metadata::Image>& image) {
  follow(metadata::Image{}, image, IsNew::no);
  warnings_.summarize();
}

void PartitionTable::apply_image(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) {
  follow(before, after, IsNew::yes);
}

void PartitionTable::follow(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after,
                            IsNew what_is_added) {
  // Topics are shared between images as long as they are the same: comparing pointers finds what changed.
  for (const auto& [id, old] : before.topics_by_id) {
    std::shared_ptr<const metadata::TopicState> present = after->topic(id);
    if (present == old) continue;
    for (const auto& [partition_id, state] : old->partitions) {
      bool kept = present && present->partitions.contains(partition_id) &&
                  holds_replica(present->partitions.at(partition_id), this_node_);
      if (kept) continue;
      if (std::shared_ptr<Partition> partition = find(id, partition_id)) {
        remove(partition);
      } else if (holds_replica(state, this_node_)) {
        // Its log is still loading, or could not be opened or created.
        const TopicPartition name{old->name, partition_id};
        set_loading(name, false);
        failed_creations_.erase(name);
        withheld_.erase({id, partition_id});
        remove_log(name);
      }
    }
  }
  for (const auto& [id, topic] : after->topics_by_id) {
    if (before.topic(id) == topic) continue;
    for (const auto& [partition_id, state] : topic->partitions) {
      if (!holds_replica(state, this_node_)) continue;
      std::shared_ptr<Partition> partition = find(id, partition_id);
      const auto known = before.topic(id);
      const auto old = known ? known->partitions.find(partition_id) : topic->partitions.end();
      const bool is_known = known && old != known->partitions.end();
      if (!partition) {
        // add() has already reported a log that was missing under the previous image for the same reason.
        const TopicPartition name{topic->name, partition_id};
        const bool was_ours = is_known && holds_replica(old->second, this_node_);
        if (was_ours && !logs_.is_loading(name) && !logs_.find(name) && !failed_creations_.contains(name)) {
          const std::optional<std::string> why = why_no_log(state);
          if (why && why == why_no_log(old->second)) continue;
          if (withheld_.contains({id, partition_id}) && awaits_other_replica(old->second, this_node_) &&
              !awaits_other_replica(state, this_node_) && !can_be_refilled(state)) {
            warnings_.report_withheld_log(name);
          }
        }
        add(*topic, partition_id, state, *after, was_ours ? IsNew::no : what_is_added);
        continue;
      }
      if (is_known && old->second == state) continue;
      close_gap(*partition, state);
      if (Result<void> applied = partition->apply(state); !applied) {
        logger_.error("{}: {}", partition->name().to_string(), applied.error().message());
      }
    }
  }
  apply_configs(before, *after);
}

std::optional<std::string> PartitionTable::why_no_log(const metadata::PartitionState& state) const {
  std::vector<Uuid> ours;
  std::string offline;
  for (const storage::LogDirectory& directory : logs_.directories()) {
    if (directory.offline) {
      offline = directory.path;
    } else {
      ours.push_back(directory.id);
    }
  }
  const std::optional<Uuid> named = assigned_directory(state, this_node_);
  if (offline.empty() && state.replicas.size() == 1 && deployment_ == Deployment::cluster_member &&
      is_reported_lost(state, this_node_)) {
    return "its log directory was lost, and it has no other replica";
  }
  if (!metadata::may_lie_elsewhere(named, ours, !offline.empty())) return std::nullopt;
  if (!offline.empty()) return fmt::format("it may be in {}, which is offline", offline);
  if (deployment_ == Deployment::cluster_member && state.replicas.size() > 1) return std::nullopt;  // see withhold()
  return fmt::format("it is in the log directory with the id {}, which is not in log.dirs", named->to_string());
}

bool PartitionTable::can_be_refilled(const metadata::PartitionState& state) const {
  return deployment_ == Deployment::cluster_member && state.leader && *state.leader != this_node_;
}

bool PartitionTable::withhold(const metadata::TopicState& topic, PartitionId id, const metadata::PartitionState& state) {
  if (deployment_ != Deployment::cluster_member || state.replicas.size() == 1 || can_be_refilled(state)) {
    withheld_.erase({topic.id, id});
    return false;
  }
  if (withheld_.contains({topic.id, id})) return true;
  // Without this evidence the broker never had the log: it was down when the partition was created, or crashed then.
  const TopicPartition name{topic.name, id};
  const std::optional<Uuid> named = assigned_directory(state, this_node_);
  const std::vector<storage::LogDirectory>& directories = logs_.directories();
  const bool has_lost_disk =
      (named && std::ranges::find(directories, *named, &storage::LogDirectory::id) == directories.end()) ||
      is_reported_lost(state, this_node_);
  if (!has_lost_disk && !logs_.take_lost_log(name)) return false;
  if (!awaits_other_replica(state, this_node_)) {
    warnings_.report_withheld_log(name);
  } else if (withheld_.empty()) {
    // This is usual when a whole cluster starts, and needs no action.
    logger_.info("this broker has lost logs, such as that of {}, and copies each as soon as another replica leads it",
                 name.to_string());
  }
  withheld_.emplace(topic.id, id);
  return true;
}

void PartitionTable::add(const metadata::TopicState& topic, PartitionId id, const metadata::PartitionState& state,
                         const metadata::Image& image, IsNew is_new) {
  TopicPartition name{topic.name, id};
  if (logs_.is_loading(name)) return set_loading(name, true);
  if (const auto failed = failed_creations_.find(name); failed != failed_creations_.end()) is_new = failed->second;
  if (is_new == IsNew::no && !logs_.find(name)) {
    if (const std::optional<std::string> why = why_no_log(state)) {
      logger_.error("{} is not served because its log was not found: {}", name.to_string(), *why);
      return;
    }
    if (withhold(topic, id, state)) return;
  }
  auto log = logs_.get_or_create(name, topic.id, config_of_(image, topic.name), assigned_directory(state, this_node_));
  if (!log) {
    // Answered as not led by us, like a partition whose directory is offline.
    if (!failed_creations_.emplace(name, is_new).second) return;
    logger_.error("cannot create the log of {}: {}{}", name.to_string(), log.error().message(),
                  storage::is_shortage(log.error()) ? "; retrying every second" : "");
    return;
  }
  if (failed_creations_.erase(name) > 0) logger_.info("created the log of {}", name.to_string());
  const std::optional<storage::LogManager::LostLog> lost = logs_.take_lost_log(name);
  if (lost && is_new == IsNew::no && !can_be_refilled(state)) warnings_.report_lost_log(name, *lost);
  if (!can_be_refilled(state)) warnings_.check_open_transactions(**log);
  auto partition = std::make_shared<Partition>(name, topic.id, this_node_, *log);
  if (const std::optional<Offset> gap = (*log)->recovery().unflushed_gap; gap && deployment_ == Deployment::cluster_member) {
    gaps_[name] = *gap;
  }
  close_gap(*partition, state);
  if (Result<void> applied = partition->apply(state); !applied) {
    logger_.error("{}: {}", name.to_string(), applied.error().message());
  }
  std::unique_lock lock(mu_);
  // A key points into the partition that it leads to, so an entry left by an earlier one goes first.
  by_name_.erase({partition->name().topic, id});
  by_name_.emplace(ByName{partition->name().topic, id}, partition);
  by_id_.emplace(ById{topic.id, id}, partition);
}

// Leader epochs do not reveal records that are missing in the middle of a log. Those after the gap are given up only
// when there is a leader to fetch them from.
void PartitionTable::close_gap(const Partition& partition, const metadata::PartitionState& state) {
  if (gaps_.empty() || !state.leader) return;
  const auto gap = gaps_.extract(partition.name());
  if (!gap || !can_be_refilled(state)) return;
  const storage::PartitionLog& log = *partition.log();
  const Offset old_end = log.log_end_offset();
  if (const Result<void> truncated = logs_.truncate_as_follower(partition.name(), gap.mapped()); !truncated) {
    return logs_.mark_offline(io::Path(io::parent_of(log.directory())), truncated.error());
  }
  logger_.info(
      "{}: truncated the log from offset {} to {} to follow broker {} in epoch {}: the unclean shutdown may have lost "
      "the records after that offset",
      partition.name().to_string(), old_end, log.log_end_offset(), *state.leader, state.leader_epoch);
}

void PartitionTable::remove(const std::shared_ptr<Partition>& partition) {
  gaps_.erase(partition->name());
  {
    std::unique_lock lock(mu_);
    auto named = by_name_.find({partition->name().topic, partition->name().partition});
    if (named != by_name_.end() && named->second == partition) by_name_.erase(named);
    by_id_.erase({partition->topic_id(), partition->name().partition});
  }
  partition->retire();
  remove_log(partition->name());
}

void PartitionTable::remove_log(const TopicPartition& partition) {
  if (Result<void> removed = logs_.remove(partition); !removed) {
    logger_.error("cannot remove the log of {}: {}", partition.to_string(), removed.error().message());
  }
}

void PartitionTable::set_loading(const TopicPartition& partition, bool loading) {
  std::unique_lock lock(mu_);
  if (loading) {
    loading_.insert(partition);
  } else {
    loading_.erase(partition);
  }
  loading_count_.store(loading_.size(), std::memory_order_release);
}

bool PartitionTable::is_loading(std::string_view topic, PartitionId partition) const {
  if (loading() == 0) return false;
  std::shared_lock lock(mu_);
  return loading_.contains({std::string(topic), partition});
}

void PartitionTable::log_loaded(const TopicPartition& partition, const metadata::Image& image) {
  if (!is_loading(partition.topic, partition.partition) && !failed_creations_.contains(partition)) return;
  auto topic = image.topic(partition.topic);
  const metadata::PartitionState* state = image.partition(partition);
  if (topic && state != nullptr && holds_replica(*state, this_node_)) {
    // Settings that changed meanwhile did not reach it.
    if (auto log = logs_.find(partition)) log->update_config(config_of_(image, partition.topic));
    add(*topic, partition.partition, *state, image, IsNew::no);
    // A topic that was deleted and made again has two logs of one name to wait for.
    if (!find(partition) && logs_.is_loading(partition)) return;
  }
  set_loading(partition, false);
  if (loading() == 0) warnings_.summarize();
}

void PartitionTable::apply_configs(const metadata::Image& before, const metadata::Image& after) {
  if (before.configs == after.configs) return;
  bool broker_configs_changed = false;
  std::set<std::string> topics;
  auto note = [&](const metadata::ConfigResource& resource) {
    if (resource.type == metadata::ResourceType::topic) topics.insert(resource.name);
    if (resource.type == metadata::ResourceType::broker) broker_configs_changed = true;
  };
  for (const auto& [resource, values] : before.configs) {
    if (after.config(resource) != values) note(resource);
  }
  for (const auto& [resource, values] : after.configs) {
    if (!before.configs.contains(resource)) note(resource);
  }
  // A topic's default comes from the broker's settings, so those touch every topic.
  for (const auto& [name, topic] : after.topics) {
    if (!broker_configs_changed && !topics.contains(name)) continue;
    storage::LogConfig config = config_of_(after, name);
    for (const auto& [id, state] : topic->partitions) {
      if (std::shared_ptr<Partition> partition = find(name, id)) partition->log()->update_config(config);
    }
  }
}

std::shared_ptr<Partition> PartitionTable::find(const TopicPartition& partition) const {
  return find(partition.topic, partition.partition);
}

std::shared_ptr<Partition> PartitionTable::find(std::string_view topic, PartitionId partition) const {
  std::shared_lock lock(mu_);
  auto at = by_name_.find({topic, partition});
  return at == by_name_.end() ? nullptr : at->second;
}

std::shared_ptr<Partition> PartitionTable::find(Uuid topic_id, PartitionId partition) const {
  std::shared_lock lock(mu_);
  auto at = by_id_.find({topic_id, partition});
  return at == by_id_.end() ? nullptr : at->second;
}

std::vector<std::shared_ptr<Partition>> PartitionTable::all() const {
  std::shared_lock lock(mu_);
  std::vector<std::shared_ptr<Partition>> partitions;
  partitions.reserve(by_name_.size());
  for (const auto& [key, partition] : by_name_) partitions.push_back(partition);
  return partitions;
}

}  // namespace cordwood::broker
