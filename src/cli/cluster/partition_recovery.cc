#include "cli/cluster/partition_recovery.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "cli/support/admin_client.h"
#include "client/admin/call.h"
#include "client/admin/reassignments.h"
#include "protocol/messages/elect_leaders.h"

namespace cordwood::cli {
namespace {

using client::Nothing;
using client::Outcome;
using client::PartitionKey;
using protocol::ErrorCode;
using DescribedPartition = protocol::MetadataResponse::Partition;

constexpr std::string_view kRecoveryCall = "recoverPartition";
constexpr std::int8_t kUncleanElectionType = 1;
constexpr DurationMs kRecoveryPollInterval{200};

std::string label_of(const PartitionKey& key) {
  return fmt::format("{}-{}", key.first, key.second);
}

client::Failure recovery_interrupted() {
  return {ErrorCode::REQUEST_TIMED_OUT, "interrupted"};
}

bool is_listed_offline(const DescribedPartition& described, std::int32_t broker) {
  return std::ranges::count(described.offline_replicas, broker) > 0;
}

std::optional<std::int32_t> working_leader(const DescribedPartition& described) {
  if (described.leader_id < 0 || is_listed_offline(described, described.leader_id)) return std::nullopt;
  return described.leader_id;
}

// Keeps what is known about the replicas that stay.
void update_replicas(std::vector<SurveyedReplica>& replicas, const DescribedPartition& described) {
  std::vector<SurveyedReplica> updated;
  for (const std::int32_t broker : described.replica_nodes) {
    const auto known = std::ranges::find(replicas, broker, &SurveyedReplica::broker);
    updated.push_back(known != replicas.end() ? *known : SurveyedReplica{.broker = broker});
    updated.back().is_offline = is_listed_offline(described, broker);
  }
  replicas = std::move(updated);
}

std::string describe_replica(const SurveyedReplica& replica) {
  if (!replica.is_reachable) return fmt::format("unreachable ({})", replica.problem);
  const char* state = replica.is_offline ? "offline" : "online";
  if (!replica.log) return fmt::format("{}, its log cannot be read ({})", state, replica.problem);
  if (replica.log->last_epoch < 0) return fmt::format("{}, log end offset {}", state, replica.log->end_offset);
  return fmt::format("{}, log end offset {}, last leader epoch {}", state, replica.log->end_offset,
                     replica.log->last_epoch);
}

bool is_only_replica_lost(const std::vector<SurveyedReplica>& replicas) {
  return replicas.size() == 1 && replicas.front().is_reachable && !replicas.front().log;
}

std::string why_none_is_elected(const ReplicaChoice& choice) {
  if (choice.awaited == nullptr) {
    return "no replica has a log that can be read. Start one of its brokers, replace a failed disk, or restore a "
           "replica from a backup";
  }
  const SurveyedReplica& awaited = *choice.awaited;
  if (awaited.is_offline) {
    return fmt::format(
        "broker {} may have the best log, but is still offline. Its own log shows how the repair goes. Run this "
        "command again later, or stop that broker to give up its records",
        awaited.broker);
  }
  return fmt::format(
      "broker {} is running and may have the best log, but it cannot be read ({}). Run this command again later, or "
      "stop that broker to give up its records",
      awaited.broker, awaited.problem);
}

}  // namespace

Outcome<Nothing> PartitionRecovery::select(const std::optional<PartitionKey>& wanted) {
  std::optional<std::vector<std::string>> topics;
  if (wanted) topics = std::vector{wanted->first};
  const protocol::MetadataResponse metadata = TRY(cluster_.metadata(topics, kRecoveryCall, cluster_.deadline()));
  for (const auto& topic : metadata.topics) {
    if (topic.error_code == ErrorCode::TOPIC_AUTHORIZATION_FAILED) return client::topic_denied(topic.name.value_or(""));
    for (const DescribedPartition& described : topic.partitions) {
      const PartitionKey key{topic.name.value_or(""), described.partition_index};
      if (wanted && key != *wanted) continue;
      const std::optional<std::int32_t> leader = working_leader(described);
      if (!leader) update_replicas(partitions_[key].replicas, described);
      if (!leader || !wanted) continue;
      session_.out.print("{} has a leader, broker {}. Nothing to do.\n", label_of(key), *leader);
      return Nothing{};
    }
  }
  if (partitions_.empty() && wanted) {
    return client::Failure{ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                           fmt::format("the partition {} does not exist", label_of(*wanted))};
  }
  if (partitions_.empty()) session_.out.write("Every partition has a leader. Nothing to do.\n");

  ReplicaSurvey survey(cluster_);
  for (auto& [key, partition] : partitions_) {
    for (SurveyedReplica& replica : partition.replicas) TRY(survey.read(key, replica));
    session_.out.print("{} has no working leader. Its replicas are:\n", label_of(key));
    for (const SurveyedReplica& replica : partition.replicas) {
      session_.out.print("  broker {}: {}\n", replica.broker, describe_replica(replica));
    }
    session_.out.flush();
  }
  return Nothing{};
}

void PartitionRecovery::print_plan() {
  for (const auto& [key, partition] : partitions_) {
    const ReplicaChoice choice = choose_replica(partition.replicas);
    const bool is_held = choice.awaited != nullptr && choice.awaited->log;
    if (choice.best != nullptr) {
      session_.out.print("{}: broker {} would lead.\n", label_of(key), choice.best->broker);
      print_losses(key, partition, *choice.best);
    } else if (is_held) {
      session_.out.print("{}: the offline replicas would be permitted to repair their logs with what is left.\n",
                         label_of(key));
    } else if (is_only_replica_lost(partition.replicas)) {
      session_.out.print(
          "{}: if broker {} runs Cordwood and the log directory is gone, the partition would restart empty.\n",
          label_of(key), partition.replicas.front().broker);
    } else {
      session_.out.print("{} would stay offline: {}.\n", label_of(key), why_none_is_elected(choice));
    }
  }
  if (!partitions_.empty()) session_.out.write("This was a dry run, so nothing was changed.\n");
}

Outcome<bool> PartitionRecovery::recover(DurationMs wait) {
  if (partitions_.empty()) return true;
  permit_losses();
  TRY(wait_for_repairs(wait));
  ReplicaSurvey survey(cluster_);
  bool all_recovered = true;
  for (auto& [key, partition] : partitions_) {
    if (session_.interrupted) return recovery_interrupted();
    if (!TRY(finish(survey, key, partition))) all_recovered = false;
    session_.out.flush();
  }
  return all_recovered;
}

Outcome<Nothing> PartitionRecovery::refresh_metadata() {
  std::set<std::string> names;
  for (const auto& [key, partition] : partitions_) names.insert(key.first);
  const protocol::MetadataResponse metadata =
      TRY(cluster_.metadata(std::vector(names.begin(), names.end()), kRecoveryCall, cluster_.deadline()));
  for (const auto& topic : metadata.topics) {
    for (const DescribedPartition& described : topic.partitions) {
      const auto selected = partitions_.find({topic.name.value_or(""), described.partition_index});
      if (selected == partitions_.end()) continue;
      selected->second.leader = working_leader(described);
      update_replicas(selected->second.replicas, described);
    }
  }
  return Nothing{};
}

void PartitionRecovery::permit_losses() {
  ReplicaSurvey survey(cluster_);
  for (auto& [key, partition] : partitions_) {
    for (SurveyedReplica& replica : partition.replicas) {
      replica.accepts_loss = replica.is_reachable && survey.permit_loss(key, replica.broker);
      if (!replica.accepts_loss) continue;
      if (is_only_replica_lost(partition.replicas)) {
        session_.out.print("{}: broker {} has lost the only replica, and restarts it empty.\n", label_of(key),
                           replica.broker);
        continue;
      }
      session_.out.print(
          "{}: broker {} repairs its log from the replicas that respond. Records that none of them has are lost.\n",
          label_of(key), replica.broker);
    }
  }
  session_.out.flush();
}

Outcome<Nothing> PartitionRecovery::wait_for_repairs(DurationMs wait) {
  const auto is_settled = [](const auto& entry) {
    const Partition& partition = entry.second;
    return std::ranges::none_of(partition.replicas, [&](const SurveyedReplica& replica) {
      // A repaired replica comes online first, and is elected by its next request if the controller may elect it.
      if (replica.accepts_loss) return replica.is_offline || !partition.leader;
      // An online replica that does not respond is about to be fenced.
      return !partition.leader && (replica.log ? replica.is_offline : !replica.is_offline);
    });
  };
  const MonotonicNs deadline = session_.clock.monotonic() + to_ns(wait);
  for (;;) {
    TRY(refresh_metadata());
    if (std::ranges::all_of(partitions_, is_settled) || session_.clock.monotonic() >= deadline) return Nothing{};
    if (!pause(session_, kRecoveryPollInterval)) return recovery_interrupted();
  }
}

Outcome<bool> PartitionRecovery::finish(ReplicaSurvey& survey, const PartitionKey& key, Partition& partition) {
  for (SurveyedReplica& replica : partition.replicas) TRY(survey.read(key, replica));
  std::optional<SurveyedReplica> chosen;
  if (!partition.leader) {
    const ReplicaChoice choice = choose_replica(partition.replicas);
    if (choice.best == nullptr) {
      session_.out.print("{} stays offline: {}.\n", label_of(key), why_none_is_elected(choice));
      return false;
    }
    chosen = *choice.best;
    const Outcome<Nothing> elected = elect(key, partition, chosen->broker);
    if (!elected) {
      session_.out.print("{}: the election of broker {} failed: {}\n", label_of(key), chosen->broker,
                         client::to_java(elected.error()));
      session_.out.print(
          "{}: if its replica still waits for a repair, the broker's log names the cause and the way out.\n",
          label_of(key));
      return false;
    }
    TRY(wait_for_leader(partition));
  }
  const auto leader = std::ranges::find(partition.replicas, partition.leader.value_or(-1), &SurveyedReplica::broker);
  if (leader == partition.replicas.end()) {
    session_.out.print("{} still has no working leader. Run this command again.\n", label_of(key));
    return false;
  }
  const bool is_ours = chosen && chosen->broker == leader->broker;
  session_.out.print("{}: broker {} leads{}.\n", label_of(key), leader->broker,
                     is_ours ? " after an unclean election" : ", elected by the controller");
  print_losses(key, partition, *leader);
  if (!chosen || leader->log >= chosen->log) return true;
  session_.out.print("{}: broker {} had a better log, but the controller preferred an eligible replica.\n",
                     label_of(key), chosen->broker);
  return false;
}

// An unclean election takes the first replica that is online.
Outcome<Nothing> PartitionRecovery::elect(const PartitionKey& key, const Partition& partition, std::int32_t broker) {
  if (std::ranges::find(partition.replicas, false, &SurveyedReplica::is_offline)->broker == broker) {
    return hold_unclean_election(key);
  }
  std::vector<std::int32_t> original;
  for (const SurveyedReplica& replica : partition.replicas) original.push_back(replica.broker);
  std::vector<std::int32_t> reordered = original;
  std::ranges::stable_partition(reordered, [&](std::int32_t other) { return other == broker; });
  // The order that is restored must also be the target of a reassignment that is under way.
  const auto ongoing = TRY(client::list_reassignments(cluster_, std::vector{key}));
  if (const auto reassignment = ongoing.find(key); reassignment != ongoing.end()) {
    for (const std::int32_t removed : reassignment->second.removing) std::erase(original, removed);
  }

  TRY(reassign(key, reordered));
  session_.out.print("{}: changed the order of the replicas to {}.\n", label_of(key), fmt::join(reordered, ","));
  session_.out.flush();
  Outcome<Nothing> elected = hold_unclean_election(key);
  if (const Outcome<Nothing> restored = reassign(key, original); restored) {
    session_.out.print("{}: restored the order {}.\n", label_of(key), fmt::join(original, ","));
  } else {
    session_.out.print("{}: could not restore the order {}, so use reassign-partitions for that: {}\n", label_of(key),
                       fmt::join(original, ","), client::to_java(restored.error()));
  }
  return elected;
}

Outcome<Nothing> PartitionRecovery::reassign(const PartitionKey& key, const std::vector<std::int32_t>& replicas) {
  client::ReassignmentTargets targets;
  targets[key] = replicas;
  const auto rejected = TRY(client::alter_reassignments(cluster_, targets, client::ReplicationFactor::may_change));
  if (!rejected.empty()) return rejected.begin()->second;
  return Nothing{};
}

Outcome<Nothing> PartitionRecovery::hold_unclean_election(const PartitionKey& key) {
  protocol::ElectLeadersRequest request;
  request.election_type = kUncleanElectionType;
  request.timeout_ms = static_cast<std::int32_t>(cluster_.options().request_timeout.value);
  request.topic_partitions.emplace().push_back({key.first, {key.second}});
  const auto response = TRY(client::ask_controller<protocol::ElectLeadersResponse>(cluster_, kRecoveryCall, request));
  if (response->error_code != ErrorCode::NONE) return client::failure_of(response->error_code);
  for (const auto& topic : response->replica_election_results) {
    for (const auto& result : topic.partition_result) {
      if (result.error_code == ErrorCode::NONE || result.error_code == ErrorCode::ELECTION_NOT_NEEDED) continue;
      return client::failure_of(result.error_code, result.error_message);
    }
  }
  return Nothing{};
}

// The broker's metadata may lag the controller's response.
Outcome<Nothing> PartitionRecovery::wait_for_leader(const Partition& partition) {
  const MonotonicNs deadline = cluster_.deadline();
  for (;;) {
    TRY(refresh_metadata());
    if (partition.leader || session_.clock.monotonic() >= deadline) return Nothing{};
    if (!pause(session_, kRecoveryPollInterval)) return recovery_interrupted();
  }
}

void PartitionRecovery::print_losses(const PartitionKey& key, const Partition& partition,
                                     const SurveyedReplica& leader) {
  if (!leader.log) return;
  session_.out.print("{}: the log ends at offset {}. Any records from there on are lost.\n", label_of(key),
                     leader.log->end_offset);
  for (const SurveyedReplica& other : partition.replicas) {
    if (!other.log) {
      session_.out.print(
          "{}: broker {} may have such records, and truncates them when it returns. To keep them, copy its directory "
          "of the partition before that.\n",
          label_of(key), other.broker);
    } else if (other.log->end_offset > leader.log->end_offset) {
      session_.out.print("{}: broker {} reaches offset {} in leader epoch {}, and truncates what the leader lacks.\n",
                         label_of(key), other.broker, other.log->end_offset, other.log->last_epoch);
    }
  }
}

}  // namespace cordwood::cli
