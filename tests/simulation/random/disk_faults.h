// Damages the brokers' disks, within the fault model of tests/simulation/README.md: every committed batch keeps an
// intact copy on some replica, and every fault leaves evidence. FaultInjector decides when, and stops the brokers.
//
// A replica counts as damaged from a fault until it is in the ISR and its files are sound again.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "command/command.h"
#include "io/memory_file_system.h"
#include "replica_files.h"
#include "world.h"

namespace cordwood::broker::simulation::randomized {

class DiskFaults {
 public:
  explicit DiskFaults(World& world) : world_(world) {}

  // These return false if they find nothing that the model lets them do.

  // One fault in the files of a running or stopped broker.
  bool damage(NodeId node);
  // Cuts the last batch of each partition that a stopped broker led.
  void tear_led_logs(NodeId node);
  // A block of a segment fails to read for as long as this process runs, and reads as zeros afterwards.
  bool make_block_unreadable(NodeId node);
  // A call of the running process fails soon, once or from then on.
  void fail_reads(NodeId node);
  void fail_writes(NodeId node);
  // The free space falls below cordwood.min.free.bytes.
  void fill(NodeId node, DurationMs duration);
  void back_up(NodeId node);
  bool has_backup(NodeId node) const { return backups_.contains(node); }
  // Replaces the log directory of a stopped broker by its backup.
  bool restore(NodeId node);
  // Runs `cordwood repair`, `reindex` or `roll` on a stopped broker. The tool may reject a damaged replica.
  void run_tool(NodeId node);
  void run_repair_accepting_loss(NodeId node);

  // Call this every few dozen milliseconds.
  void supervise();
  void free_all_space() { full_until_.clear(); }

  bool has_damage(NodeId node);
  // The offsets, leader epochs and positions of the valid batches in its damaged replicas.
  std::string describe_damage(NodeId node);
  bool has_damage_besides(NodeId node);
  // Whether other replicas hold every intact batch that this one has, and hold or have deleted the earlier ones.
  bool is_dispensable(NodeId node, const TopicPartition& partition);
  // False if the leader might delete the last copy of a batch without saving the log start that explains its absence.
  bool may_delete_records(NodeId leader, const TopicPartition& partition);
  // Reads all open logs, so that the brokers meet the faults that no client has met.
  void read_all_logs();

 private:
  struct Target {
    NodeId node;
    TopicPartition partition;
    io::MemFileSystem& disk;
    ReplicaFiles files;
    bool is_running = false;
  };

  void run_tool(NodeId node, const cli::Command& tool, const std::vector<std::string>& arguments);
  Target target_on(NodeId node, const TopicPartition& partition);
  Target any_target_on(NodeId node);
  const StoredSegment* any_segment(const Target& target);
  bool is_damaged(NodeId node, const TopicPartition& partition);
  bool is_any_peer_damaged(const Target& target);
  bool have_copies(const Target& target, const std::vector<StoredBatch>& batches);
  bool peers_account_for_deleted_records(const Target& target);
  bool borders_on_gap(const Target& target, const std::vector<StoredBatch>& batches);
  bool may_destroy(const Target& target, const StoredSegment& segment, std::int64_t from, std::int64_t to);
  bool is_checkpointed_beyond(const Target& target, Offset offset);
  void note(const Target& target, const char* kind, const std::string& what);

  bool flip_bit(const Target& target);
  bool zero_range(const Target& target);
  bool shorten_segment(const Target& target);
  bool remove_segment(const Target& target);
  bool remove_directory(const Target& target);
  bool damage_derived_file(const Target& target);

  World& world_;
  std::set<std::pair<NodeId, TopicPartition>> damaged_;
  std::set<std::pair<NodeId, TopicPartition>> ever_damaged_;
  std::set<std::pair<NodeId, TopicPartition>> has_wrong_offset_;  // Only the intact neighbours of the batch show it.
  std::map<NodeId, std::unique_ptr<io::MemFileSystem>> backups_;
  std::map<NodeId, DurationMs> full_until_;
  std::set<NodeId> may_get_enospc_;  // until the process ends
};

}  // namespace cordwood::broker::simulation::randomized
