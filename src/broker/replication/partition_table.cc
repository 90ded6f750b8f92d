#include "broker/replication/partition_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "broker/metadata/controller/broker_lifecycle.h"
#include "broker/replication/repair/replica_healer.h"
#include "storage/manager/held_logs.h"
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

bool has_offline_directory(const storage::LogManager& logs) {
  return std::ranges::any_of(logs.directories(), [](const auto& directory) { return directory.offline.has_value(); });
}

}  // namespace

PartitionTable::PartitionTable(NodeId this_node, storage::LogManager& logs, ConfigOf config_of, Logger& logger)
    : PartitionTable(this_node, logs, std::move(config_of), logger, Deployment::single_node) {}

PartitionTable::PartitionTable(NodeId this_node, storage::LogManager& logs, ConfigOf config_of, Logger& logger,
                               Deployment deployment)
    : this_node_(this_node), logs_(logs), config_of_(std::move(config_of)), logger_(logger), deployment_(deployment) {}

void PartitionTable::begin_with(const std::shared_ptr<const metadata::Image>& image) {
  const metadata::Image nothing;
  follow({nothing, image, metadata::compare_images(nothing, *image)}, IsNew::no);
  warnings_.summarize();
  if (healer() != nullptr) healer()->set_starting(false);
}

const PartitionTable::Withheld& PartitionTable::withheld() const {
  if (healer() != nullptr) withheld_ = healer()->lost();
  return withheld_;
}

void PartitionTable::apply(const metadata::ImageChange& change) { follow(change, IsNew::yes); }

// Removals come first, because a new topic may have the name of a deleted one.
void PartitionTable::follow(const metadata::ImageChange& change, IsNew what_is_added) {
  for (const auto& [name, topic_id] : change.delta.deleted_topics) {
    const metadata::TopicState& topic = *change.before.topics.at(name);
    for (const auto& [id, state] : topic.partitions) drop_replica(topic, id);
    std::unique_lock lock(mu_);
    departed_.by_topic.erase(topic_id);
  }
  for (const auto& [topic_id, changed] : change.delta.topics) {
    const auto known = change.before.topic(topic_id);
    const auto topic = change.after->topic(topic_id);
    for (const auto& [id, state] : changed.partitions) {
      const bool is_known = known && known->partitions.contains(id);
      if (state && holds_replica(*state, this_node_)) {
        follow_replica(*topic, id, is_known ? &known->partitions.at(id) : nullptr, *change.after, what_is_added);
      } else if (is_known) {
        drop_replica(*known, id);
      }
    }
  }
  apply_configs(change.delta, *change.after);
}

// `topic` is from the image before the change.
void PartitionTable::drop_replica(const metadata::TopicState& topic, PartitionId id) {
  if (std::shared_ptr<Partition> partition = find(topic.id, id)) return remove(partition);
  if (!holds_replica(topic.partitions.at(id), this_node_)) return;
  // Its log is still loading, or could not be opened or created.
  const TopicPartition name{topic.name, id};
  set_loading(name, false);
  set_failed(name, false);
  failed_creations_.erase(name);
  remove_log(name);
}

void PartitionTable::follow_replica(const metadata::TopicState& topic, PartitionId id,
                                    const metadata::PartitionState* old, const metadata::Image& image,
                                    IsNew what_is_added) {
  const metadata::PartitionState& state = topic.partitions.at(id);
  if (const std::shared_ptr<Partition> partition = find(topic.id, id)) {
    if (healer() == nullptr || healer()->admit(partition->name(), topic.id, state)) apply_state(*partition, state);
    return;
  }
  // add() has already reported a log that was missing under the previous image for the same reason.
  const TopicPartition name{topic.name, id};
  const bool was_ours = old != nullptr && holds_replica(*old, this_node_);
  if (was_ours && !logs_.is_loading(name) && !is_held(name) && !logs_.find(name) && !failed_creations_.contains(name)) {
    const std::optional<std::string> why = why_no_log(state);
    if (why && why == why_no_log(*old)) return;
  }
  add(topic, id, state, image, was_ours ? IsNew::no : what_is_added);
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
      is_recorded_as_lost(state, this_node_)) {
    return "its log directory was lost, and it has no other replica";
  }
  if (!metadata::may_lie_elsewhere(named, ours, !offline.empty())) return std::nullopt;
  if (!offline.empty()) return fmt::format("it may be in {}, which is offline", offline);
  if (deployment_ == Deployment::cluster_member && state.replicas.size() > 1) return std::nullopt;
  return fmt::format("it is in the log directory with the id {}, which is not in log.dirs", named->to_string());
}

bool PartitionTable::can_be_refilled(const metadata::PartitionState& state) const {
  return deployment_ == Deployment::cluster_member && state.leader && *state.leader != this_node_;
}

bool PartitionTable::is_held(const TopicPartition& partition) const {
  return healer() != nullptr && logs_.held_logs().find(partition) != nullptr;
}

Result<std::shared_ptr<storage::PartitionLog>> PartitionTable::find_or_create_log(const metadata::TopicState& topic,
                                                                                  PartitionId id,
                                                                                  const metadata::Image& image,
                                                                                  IsNew is_new) {
  const TopicPartition name{topic.name, id};
  const metadata::PartitionState& state = topic.partitions.at(id);
  const storage::LogConfig config = config_of_(image, topic.name);
  const std::optional<Uuid> directory = assigned_directory(state, this_node_);
  if (healer() != nullptr && is_new == IsNew::no && !logs_.find(name)) {
    if (const std::optional<storage::ReplicaHealth> faults = healer()->judge_missing_log(name, state)) {
      return logs_.held_logs().create({name, topic.id, config, {}, directory}, *faults);
    }
  }
  return logs_.get_or_create(name, topic.id, config, directory);
}

void PartitionTable::review(const TopicPartition& partition, const metadata::Image& image) {
  const auto topic = image.topic(partition.topic);
  const metadata::PartitionState* state = image.partition(partition);
  if (state == nullptr || !holds_replica(*state, this_node_)) return;
  if (const std::shared_ptr<Partition> replica = find(partition)) {
    if (healer()->admit(partition, topic->id, *state) && healer()->has_unsaved_epoch(partition)) {
      apply_state(*replica, *state);
    }
  } else if (is_held(partition) || logs_.find(partition) || healer()->may_restart_empty(partition, image)) {
    add(*topic, partition.partition, *state, image, IsNew::no);
  } else if (failed_creations_.contains(partition)) {
    healer()->review_failed_creation(partition, *state);
  }
}

void PartitionTable::withdraw(const TopicPartition& name) {
  const std::shared_ptr<Partition> partition = find(name);
  if (!partition) return;
  {
    std::unique_lock lock(mu_);
    by_name_.erase({name.topic, name.partition});
    erase_by_id(*partition);
  }
  partition->retire();
  withdrawals_.fetch_add(1, std::memory_order_release);
}

void PartitionTable::add(const metadata::TopicState& topic, PartitionId id, const metadata::PartitionState& state,
                         const metadata::Image& image, IsNew is_new) {
  TopicPartition name{topic.name, id};
  if (logs_.is_loading(name)) return set_loading(name, true);
  if (is_held(name) && !healer()->admit(name, topic.id, state)) return;
  if (const auto failed = failed_creations_.find(name); failed != failed_creations_.end()) is_new = failed->second;
  if (is_new == IsNew::no && !logs_.find(name)) {
    if (const std::optional<std::string> why = why_no_log(state)) {
      // The log may still be in a directory that is offline.
      const bool is_gone = healer() != nullptr && state.replicas.size() == 1 &&
                           (!has_offline_directory(logs_) || healer()->may_restart_empty(name, image));
      if (!is_gone || !healer()->give_up_only_replica(name, topic.id, *why, image)) {
        logger_.error("{} is not served because its log was not found: {}{}", name.to_string(), *why,
                      is_gone ? ". To restart it empty, run `cordwood recover-partition`" : "");
        return set_failed(name, true);
      }
      is_new = IsNew::yes;
    }
  }
  auto log = find_or_create_log(topic, id, image, is_new);
  set_failed(name, !log);
  if (!log) {
    if (healer() != nullptr) healer()->on_failed_creation(name, topic.id, state, log.error());
    if (!failed_creations_.emplace(name, is_new).second || logs_.held_logs().lone_faults().waits.contains(name)) return;
    logger_.error("cannot create the log of {}: {}{}", name.to_string(), log.error().message(),
                  storage::is_shortage(log.error()) ? "; retrying every second" : "");
    return;
  }
  if (failed_creations_.erase(name) > 0) logger_.info("created the log of {}", name.to_string());
  if (healer() != nullptr) {
    // Settings that changed during a repair have not reached the log.
    if (is_new == IsNew::no) (*log)->update_config(config_of_(image, topic.name));
    if (!healer()->admit(name, topic.id, state)) return;
  }
  const std::optional<storage::LogManager::LostLog> lost = logs_.take_lost_log(name);
  if (lost && is_new == IsNew::no && !can_be_refilled(state)) warnings_.report_lost_log(name, *lost);
  if (!can_be_refilled(state)) warnings_.check_open_transactions(**log);
  auto partition = std::make_shared<Partition>(name, topic.id, this_node_, *log);
  apply_state(*partition, state);
  std::unique_lock lock(mu_);
  // A key points into the partition that it leads to, so an entry left by an earlier one goes first.
  by_name_.erase({partition->name().topic, id});
  by_name_.emplace(ByName{partition->name().topic, id}, partition);
  by_id_.emplace(ById{topic.id, id}, partition);
}

void PartitionTable::apply_state(Partition& partition, const metadata::PartitionState& state) {
  // The controller marks the winner of an unclean election as recovering, until that leader has seen the mark.
  const bool has_won_uncleanly = state.leader == this_node_ && state.leader_recovery_state != 0 &&
                                 state.leader_epoch != partition.leadership().leader_epoch;
  if (has_won_uncleanly) unclean_elections_.fetch_add(1, std::memory_order_relaxed);
  if (healer() != nullptr && !healer()->prepare_leadership(partition, state)) return;
  if (Result<void> applied = partition.apply(state); !applied) {
    logger_.error("{}: {}", partition.name().to_string(), applied.error().message());
  }
}

void PartitionTable::erase_by_id(const Partition& partition) {
  if (by_id_.erase({partition.topic_id(), partition.name().partition}) == 0) return;
  const Partition::Traffic traffic = partition.traffic();
  departed_.all += traffic;
  departed_.by_topic[partition.topic_id()] += traffic;
}

TrafficTotals PartitionTable::traffic() const {
  std::shared_lock lock(mu_);
  TrafficTotals totals = departed_;
  for (const auto& [key, partition] : by_id_) {
    const Partition::Traffic traffic = partition->traffic();
    totals.all += traffic;
    totals.by_topic[key.topic_id] += traffic;
  }
  return totals;
}

void PartitionTable::remove(const std::shared_ptr<Partition>& partition) {
  {
    std::unique_lock lock(mu_);
    auto named = by_name_.find({partition->name().topic, partition->name().partition});
    if (named != by_name_.end() && named->second == partition) by_name_.erase(named);
    erase_by_id(*partition);
  }
  partition->retire();
  remove_log(partition->name());
}

void PartitionTable::remove_log(const TopicPartition& partition) {
  if (healer() != nullptr) healer()->forget(partition);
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

void PartitionTable::set_failed(const TopicPartition& partition, bool failed) {
  std::unique_lock lock(mu_);
  if (failed) {
    failed_.insert(partition);
  } else {
    failed_.erase(partition);
  }
}

bool PartitionTable::has_failed(std::string_view topic, PartitionId partition) const {
  std::shared_lock lock(mu_);
  return failed_.contains({std::string(topic), partition});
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
    if (healer() != nullptr) healer()->set_starting(!failed_creations_.contains(partition));
    add(*topic, partition.partition, *state, image, IsNew::no);
    if (healer() != nullptr) healer()->set_starting(false);
    // A topic that was deleted and made again has two logs of one name to wait for.
    if (!find(partition) && logs_.is_loading(partition)) return;
  }
  set_loading(partition, false);
  if (loading() == 0) warnings_.summarize();
}

void PartitionTable::apply_configs(const metadata::ImageDelta& delta, const metadata::Image& after) {
  const auto update = [&](const metadata::TopicState& topic) {
    const storage::LogConfig config = config_of_(after, topic.name);
    for (const auto& [id, state] : topic.partitions) {
      if (std::shared_ptr<Partition> partition = find(topic.name, id)) partition->log()->update_config(config);
    }
  };
  // A topic's defaults come from the broker's settings, so those touch every topic.
  if (delta.has_configs_of(metadata::ResourceType::broker)) {
    for (const auto& [name, topic] : after.topics) update(*topic);
  } else {
    for (const auto& topic : delta.reconfigured_topics(after)) update(*topic);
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
