// What the metrics and the inspector show of the replicas that are not intact, and of their repairs.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "base/types.h"

namespace cordwood::broker {

enum class ReplicaCondition : std::uint8_t {
  repairing,       // closed, and being compared or copied
  waiting,         // closed, and waiting for another replica or for its own disk
  needs_operator,  // closed, and no replica has what it lacks
  catching_up,     // open and following, but not to be elected yet
  disk_full,       // intact, but it has given way to replicas that can append
};
const char* to_string(ReplicaCondition condition);

struct ReplicaTrouble {
  ReplicaCondition condition = ReplicaCondition::repairing;
  TimestampMs since;
  std::string cause;
  std::string problem;  // what keeps the repair from going on
};

struct FinishedRepair {
  TimestampMs time;
  TopicPartition partition;
  std::string text;
  ByteCount bytes;
  bool has_lost_records = false;
};

struct RepairStatus {
  std::map<TopicPartition, ReplicaTrouble> replicas;
  std::deque<FinishedRepair> latest;  // the newest first
  // Since the start.
  std::uint64_t faults = 0;
  std::uint64_t repairs = 0;
  std::uint64_t copied_bytes = 0;
  std::uint64_t losses = 0;
};

// Thread safety: safe for all threads.
class RepairBoard {
 public:
  RepairStatus status() const;
  std::optional<ReplicaCondition> condition_of(const TopicPartition& partition) const;

  // Keeps the time and the cause of a replica that is already listed, unless this is its first fault.
  void list(const TopicPartition& partition, ReplicaTrouble trouble, bool is_first_fault);
  // Does nothing unless the replica is listed as closed.
  void set_progress(const TopicPartition& partition, ReplicaCondition condition, std::string problem);
  void remove(const TopicPartition& partition);
  void add(FinishedRepair repair);

 private:
  mutable Mutex mu_;
  RepairStatus status_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
