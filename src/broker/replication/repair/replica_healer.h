// Decides which replicas of a cluster member may serve, closes the others for repair, and names those that the
// controller must not elect. Design: docs/contributing/internals/repair.md.
//
//   intact --a fault--> held --repaired--> intact
//                        |  ^
//        short, and another  short, and the
//             broker leads   partition needs it
//                        v  |
//                     catching up --back in the ISR--> intact
//
// Thread safety: use it on the metadata thread. status(), accept_loss() and stop() are safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "broker/replication/repair/log_repairer.h"
#include "storage/health/log_integrity.h"

namespace cordwood::broker {

class ReplicaHealer {
 public:
  struct Hooks {
    // Runs a task on the metadata thread between two images. It is safe for all threads, and does not wait.
    std::function<void(std::function<void(const metadata::Image&)>)> post;
    // The replica has entered or left the table, or its place in lost(), between two images.
    std::function<void(const TopicPartition&, const metadata::Image&)> on_changed;
    // The controller must be told again that the replica is lost, which removes it from the ISR.
    std::function<void(Uuid topic_id, PartitionId partition)> report_again;
  };
  // `stopped_cleanly`: all log directories say so. `timers` must stop before this object is destroyed.
  ReplicaHealer(RepairContext context, PartitionTable& table, Executor& timers, Hooks hooks, bool stopped_cleanly);
  ~ReplicaHealer();

  // --- for PartitionTable ---

  // Returns the faults with which a replica that is not new and has no log must be created, if any.
  std::optional<storage::ReplicaHealth> judge_missing_log(const TopicPartition& partition,
                                                          const metadata::PartitionState& state);
  // Call it before a replica whose log is open or held takes a state. If it returns false, the log is held and the
  // replica is not in the table.
  bool admit(const TopicPartition& partition, Uuid topic_id, const metadata::PartitionState& state);
  // Call it instead of admit() when the log could not be created. If the partition has other replicas, this one is
  // reported as lost until admit() gets its log.
  void on_failed_creation(const TopicPartition& partition, Uuid topic_id, const metadata::PartitionState& state,
                          const Error& why);
  // Repeats that report if the replica is in the ISR nevertheless.
  void review_failed_creation(const TopicPartition& partition, const metadata::PartitionState& state);
  // Call it instead of admit() when the log directory of a partition's only replica is gone. Returns whether the
  // replica may restart empty, and then reports the loss. Otherwise the replica waits for that directory, or for
  // permission.
  bool give_up_only_replica(const TopicPartition& partition, Uuid topic_id, const std::string& cause,
                            const metadata::Image& image);
  // Whether such a replica has that permission, from the operator or from unclean.leader.election.enable.
  bool may_restart_empty(const TopicPartition& partition, const metadata::Image& image) const;
  // Call it before an admitted replica takes a state. A leader that may have given up records must first save where its
  // epoch begins, because that tells the abandoned history from the new one after a crash. If that fails, it returns
  // false, and the replica is left without a leader until a review succeeds.
  bool prepare_leadership(Partition& partition, const metadata::PartitionState& state);
  bool has_unsaved_epoch(const TopicPartition& partition) const { return unsaved_epochs_.contains(partition); }
  // Call it before the replica's log is removed. It waits for the step of a repair that is writing to the disk.
  void forget(const TopicPartition& partition);
  // Whether the logs that admit() gets were just loaded. That holds for the first image, and for logs that load late.
  void set_starting(bool is_starting) { is_starting_ = is_starting; }

  // The replicas to report with the LOST directory.
  PartitionTable::Withheld lost() const;

  RepairStatus status() const { return board_.status(); }
  // The operator's permission to repair a replica without the peers that do not respond. Returns false if it is intact.
  bool accept_loss(const TopicPartition& partition);
  // Returns when no repair changes a log any more. Call it after the metadata thread has stopped.
  void stop();

 private:
  // A replica that is not intact, has no log, or whose disk is full.
  struct Entry {
    Uuid topic_id;
    ReplicaCondition condition = ReplicaCondition::repairing;
    ShortHistory history;
    bool has_fault = false;  // beyond a full disk, or the doubt that any crash raises
    bool was_stale = false;
    std::optional<MonotonicNs> reported_again_at;
    bool is_only_replica = false;  // the metadata keeps its directory, which may return
  };
  struct FullDisk {
    MonotonicNs seen_at;
    bool has_failed_append = false;
    MonotonicNs keeps_lead_until;
  };

  std::optional<storage::ReplicaHealth> doubt_at_start(const metadata::PartitionState& state) const;
  bool allows_unclean_election(const TopicPartition& partition) const;
  void note_isr(Partition& partition, const metadata::PartitionState& state);
  void watch(storage::PartitionLog& log);
  void on_event(const TopicPartition& partition, storage::LogIntegrity::Event event, const metadata::Image& image);
  void review(const TopicPartition& partition, const metadata::Image& image);
  void review_all_later();
  void keep_held(const TopicPartition& partition, Entry& entry, const metadata::PartitionState& state);
  bool admit_short(storage::PartitionLog& log, Uuid topic_id, const metadata::PartitionState& state,
                   const ShortHistory& history);
  void admit_intact(storage::PartitionLog& log, Uuid topic_id, const metadata::PartitionState& state);
  bool must_give_way(const TopicPartition& partition, const metadata::PartitionState& state, bool has_given_up);
  void report_again(const TopicPartition& partition, Entry& entry, const metadata::PartitionState& state);
  Entry& enter(const TopicPartition& partition, Uuid topic_id, ReplicaCondition condition,
               const storage::ReplicaHealth& health);
  void leave(const TopicPartition& partition);
  MonotonicNs now() const { return context_.environment.clock->monotonic(); }
  Logger& logger() const { return *context_.environment.logger; }

  const RepairContext context_;
  const NodeId us_;
  PartitionTable& table_;
  Executor& timers_;
  const Hooks hooks_;
  const bool stopped_cleanly_;
  bool is_starting_ = true;
  bool is_review_scheduled_ = false;
  std::uint64_t changes_ = 0;  // of entries_ and unsaved_epochs_
  std::map<TopicPartition, Entry> entries_;
  std::map<TopicPartition, FullDisk> full_disks_;
  std::set<TopicPartition> may_lack_records_;  // since a fault or an accepted loss, and until the next leadership
  std::set<TopicPartition> unsaved_epochs_;    // elected, but not serving yet
  std::set<TopicPartition> outside_isr_;
  RepairBoard board_;
  std::unique_ptr<LogRepairer> repairer_;  // null until the first repair
};

}  // namespace cordwood::broker
