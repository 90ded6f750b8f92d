#include "broker/cluster/directory_assigner.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "broker/broker.h"
#include "broker/configs/log/unclean_elections.h"
#include "broker/metadata/controller_channel.h"
#include "broker/metadata/features.h"
#include "broker/replication/repair/repair_rules.h"
#include "protocol/messages/assign_replicas_to_dirs.h"
#include "protocol/messages/elect_leaders.h"

namespace cordwood::broker {
namespace {

using protocol::AssignReplicasToDirsRequest;
using protocol::AssignReplicasToDirsResponse;
using protocol::ErrorCode;

// Kafka's controller rejects a larger request.
constexpr std::size_t kMaxAssignmentsPerRequest = 2'250;
constexpr DurationMs kMinAssignmentBackoff{100};
constexpr DurationMs kMaxAssignmentBackoff{10'000};

// The controller is ahead of our image, and the replica is no longer ours.
bool means_replica_is_gone(ErrorCode error) {
  return error == ErrorCode::UNKNOWN_TOPIC_ID || error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION ||
         error == ErrorCode::NOT_LEADER_OR_FOLLOWER;
}

// The election inside an assignment judges by the directories from before it, so the assignment that takes back the
// report of a loss, or replaces a directory that is gone, leaves the partition without a leader.
bool needs_second_assignment(const metadata::Image& image, const metadata::PartitionState& old,
                             const metadata::PartitionState& state, NodeId node) {
  if (state.leader || is_recorded_as_lost(state, node) || !counts_as_complete(state, node)) return false;
  if (is_recorded_as_lost(old, node)) return true;
  // One image can contain both the report and its withdrawal. A fenced broker is elected when it is unfenced.
  const auto registration = image.brokers.find(node);
  const bool is_only_replica_moved = state.replicas.size() == 1 && state.directories != old.directories;
  return (state.partition_epoch - old.partition_epoch > 1 || is_only_replica_moved) &&
         registration != image.brokers.end() && !registration->second.fenced &&
         !registration->second.in_controlled_shutdown;
}

// That election is never an unclean one either. If this request fails, the controller's own periodic check elects a
// replica that was repaired, after unclean.leader.election.interval.ms.
void request_unclean_election(Broker& broker, const std::string& topic, PartitionId partition) {
  protocol::ElectLeadersRequest request{.election_type = 1, .topic_partitions = {{{topic, {partition.value}}}}};
  metadata::call_controller<protocol::ElectLeadersResponse>(
      broker.controller_channel(), metadata::ControllerLane::directories, std::move(request),
      broker.config().request_timeout_ms, [](const Result<protocol::Reply<protocol::ElectLeadersResponse>>&) {});
}

// `assignments` is ordered by topic, so each topic appears once in each directory.
std::vector<AssignReplicasToDirsRequest::Directory> group_by_directory(
    const std::map<std::pair<Uuid, PartitionId>, Uuid>& assignments) {
  std::vector<AssignReplicasToDirsRequest::Directory> directories;
  for (const auto& [replica, id] : assignments) {
    auto directory = std::ranges::find(directories, id, &AssignReplicasToDirsRequest::Directory::id);
    if (directory == directories.end()) directory = directories.insert(directory, {id, {}});
    auto& topics = directory->topics;
    if (topics.empty() || topics.back().topic_id != replica.first) topics.push_back({replica.first, {}});
    topics.back().partitions.push_back({replica.second.value});
  }
  return directories;
}

}  // namespace

bool DirectoryAssigner::is_supported() const {
  return image_ && image_->metadata_version() >= metadata::kDirectoryIdsFrom;
}

void DirectoryAssigner::on_image(std::shared_ptr<const metadata::Image> image, PartitionTable::Withheld withheld) {
  const bool is_next = is_supported() && image != image_;
  const metadata::ImageDelta delta = is_next ? metadata::compare_images(*image_, *image) : metadata::ImageDelta();
  apply(std::move(image), delta, std::move(withheld));
}

void DirectoryAssigner::apply(std::shared_ptr<const metadata::Image> image, const metadata::ImageDelta& delta,
                              PartitionTable::Withheld withheld) {
  const bool was_supported = is_supported();
  const std::shared_ptr<const metadata::Image> before = std::exchange(image_, std::move(image));
  const PartitionTable::Withheld withheld_before = std::exchange(withheld_, std::move(withheld));
  if (!was_supported) return check_all();
  std::vector<Replica> changed;
  std::ranges::set_symmetric_difference(withheld_, withheld_before, std::back_inserter(changed));
  for (const auto& [topic_id, id] : changed) {
    const auto topic = image_->topic(topic_id);
    if (topic && topic->partitions.contains(id)) compare(*topic, id, topic->partitions.at(id));
  }
  for (const auto& [topic_id, topic] : delta.topics) {
    const auto known = before->topic(topic_id);
    for (const auto& [id, state] : topic.partitions) {
      const bool is_known = known && known->partitions.contains(id);
      if (state) compare_changed(*image_->topic(topic_id), id, is_known ? &known->partitions.at(id) : nullptr);
    }
  }
  send();
}

void DirectoryAssigner::repeat(Uuid topic_id, PartitionId partition) {
  if (!is_supported() || !withheld_.contains({topic_id, partition})) return;
  Pending& pending = pending_[{topic_id, partition}];
  pending.directory = kLostDirectory;
  pending.is_repeat = true;
  send();
}

void DirectoryAssigner::check(const TopicPartition& partition) {
  if (!is_supported()) return;
  const metadata::PartitionState* state = image_->partition(partition);
  if (state != nullptr) compare(*image_->topic(partition.topic), partition.partition, *state);
  send();
}

void DirectoryAssigner::check_all() {
  if (!is_supported()) return;
  for (const auto& [topic_id, topic] : image_->topics_by_id) {
    for (const auto& [id, state] : topic->partitions) compare(*topic, id, state);
  }
  send();
}

void DirectoryAssigner::announce_move(const TopicPartition& partition, Uuid directory, std::function<void()> done) {
  const std::shared_ptr<Partition> replica = broker_.partitions().find(partition);
  if (!replica || broker_.image()->metadata_version() < metadata::kDirectoryIdsFrom) return done();
  Pending& pending = pending_[{replica->topic_id(), partition.partition}];
  pending.directory = directory;
  pending.waiters.push_back(std::move(done));
  send();
}

void DirectoryAssigner::when_idle(std::function<void()> done) {
  idle_waiters_.push_back(std::move(done));
  send();
}

void DirectoryAssigner::compare_changed(const metadata::TopicState& topic, PartitionId id,
                                        const metadata::PartitionState* old) {
  const metadata::PartitionState& state = topic.partitions.at(id);
  const NodeId us = broker_.config().node_id;
  const bool needs_second = old != nullptr && needs_second_assignment(*image_, *old, state, us);
  const bool has_returned = old != nullptr && is_recorded_as_lost(*old, us) && !is_recorded_as_lost(state, us);
  if (has_returned && !state.leader && !needs_second &&
      configs::allows_unclean_elections(broker_.config(), *image_, topic.name)) {
    request_unclean_election(broker_, topic.name, id);
  }
  if (!needs_second && old != nullptr && old->replicas == state.replicas && old->directories == state.directories) {
    return;
  }
  if (needs_second) {
    if (const std::optional<Uuid> actual = actual_directory(topic, id, kLostDirectory)) {
      Pending& pending = pending_[{topic.id, id}];
      pending.directory = *actual;
      pending.is_repeat = true;
    }
  }
  compare(topic, id, state);
}

void DirectoryAssigner::compare(const metadata::TopicState& topic, PartitionId id,
                                const metadata::PartitionState& state) {
  const auto replica = std::ranges::find(state.replicas, broker_.config().node_id);
  if (replica == state.replicas.end()) return;
  const auto position = static_cast<std::size_t>(replica - state.replicas.begin());
  const Uuid recorded = position < state.directories.size() ? state.directories[position] : kMigratingDirectory;
  const std::optional<Uuid> actual = actual_directory(topic, id, recorded);
  if (actual && (*actual != recorded || pending_.contains({topic.id, id})))
    pending_[{topic.id, id}].directory = *actual;
}

std::optional<Uuid> DirectoryAssigner::actual_directory(const metadata::TopicState& topic, PartitionId id,
                                                        Uuid recorded) const {
  const TopicPartition name{topic.name, id};
  const std::vector<storage::LogDirectory>& directories = broker_.logs().directories();
  const std::shared_ptr<Partition> partition = broker_.partitions().find(topic.id, id);
  if (withheld_.contains({topic.id, id})) return kLostDirectory;
  if (!partition) {
    // The log may be in a failed directory. Without a report, the controller treats the replica as online.
    const bool any_offline = std::ranges::any_of(directories, [](const auto& one) { return one.offline.has_value(); });
    const bool is_lost = any_offline && recorded.is_reserved() && !broker_.logs().is_loading(name);
    return is_lost ? std::optional(kLostDirectory) : std::nullopt;
  }
  // Moves come first, because one that has just ended has already changed the directory of its log.
  for (const storage::LogMover::Status& move : broker_.log_mover().moves()) {
    if (move.is_announced && move.partition == name) return directories[move.directory].id;
  }
  if (const std::optional<Uuid> directory = broker_.logs().directory_of(name)) return directory;
  const io::Path path(io::parent_of(partition->log()->directory()));
  const auto failed = std::ranges::find(directories, path, &storage::LogDirectory::path);
  return failed != directories.end() && failed->offline ? std::optional(failed->id) : std::nullopt;
}

void DirectoryAssigner::send() {
  if (is_busy_) return;
  if (pending_.empty()) {
    for (const std::function<void()>& done : std::exchange(idle_waiters_, {})) done();
    return;
  }
  Assignments sent;
  for (auto& [replica, pending] : pending_) {
    if (sent.size() == kMaxAssignmentsPerRequest) break;
    pending.is_repeat = false;
    sent.emplace(replica, pending.directory);
  }
  AssignReplicasToDirsRequest request;
  request.broker_id = broker_.config().node_id.value;
  request.broker_epoch = broker_.broker_epoch();
  request.directories = group_by_directory(sent);

  const auto on_reply = [this, sent = std::move(sent)](Result<protocol::Reply<AssignReplicasToDirsResponse>> reply) {
    if (!reply) return on_reported({}, reply.error());
    ErrorCode error = reply->message.error_code;
    Assignments accepted = error == ErrorCode::NONE ? sent : Assignments();
    for (const auto& directory : reply->message.directories) {
      for (const auto& topic : directory.topics) {
        for (const auto& partition : topic.partitions) {
          if (partition.error_code == ErrorCode::NONE || means_replica_is_gone(partition.error_code)) continue;
          error = partition.error_code;
          accepted.erase({topic.topic_id, PartitionId{partition.partition_index}});
        }
      }
    }
    if (error == ErrorCode::NONE) return on_reported(accepted, std::nullopt);
    on_reported(accepted, Error{Errc::io, fmt::format("the controller responded with {}", name_of(error))});
  };
  is_busy_ = true;
  metadata::call_controller<AssignReplicasToDirsResponse>(broker_.controller_channel(),
                                                          metadata::ControllerLane::directories, std::move(request),
                                                          broker_.config().request_timeout_ms, on_reply);
}

void DirectoryAssigner::on_reported(const Assignments& accepted, const std::optional<Error>& failure) {
  for (const auto& [replica, directory] : accepted) {
    const auto pending = pending_.find(replica);
    // Otherwise the log has moved on while the request was outstanding.
    if (pending == pending_.end() || pending->second.directory != directory || pending->second.is_repeat) continue;
    const std::vector<std::function<void()>> waiters = std::move(pending->second.waiters);
    pending_.erase(pending);
    for (const std::function<void()>& done : waiters) done();
  }
  const auto resume = [this] {
    is_busy_ = false;
    send();
  };
  if (!failure) {
    backoff_ = DurationMs{0};
    return resume();
  }
  if (backoff_ == DurationMs{0} || backoff_ == kMaxAssignmentBackoff) {
    broker_.logger().warn("cannot report the log directories of replicas yet: {}", failure->message());
  }
  backoff_ = std::clamp(backoff_ + backoff_, kMinAssignmentBackoff, kMaxAssignmentBackoff);
  broker_.control_loop().schedule(broker_.clock().monotonic() + to_ns(backoff_), resume);
}

}  // namespace cordwood::broker
