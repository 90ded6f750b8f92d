// Works on the held logs until each can be opened again: it fills their holes, and completes those that are short and
// must lead. It has a loop of its own, which waits for the disk.
//
// Thread safety: the public methods are safe for all threads.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/config.h"
#include "broker/replication/partition_table.h"
#include "broker/replication/repair/repair_rules.h"
#include "broker/replication/repair/repair_status.h"
#include "broker/replication/repair/repair_step.h"

namespace cordwood::broker {

class RemoteTier;

// The references must outlive the users.
struct RepairContext {
  const Config& config;
  const storage::LogEnvironment& environment;
  storage::LogManager& logs;
  protocol::Network& network;
  // These two are safe for all threads.
  std::function<std::shared_ptr<const metadata::Image>()> image;
  PartitionTable::ConfigOf config_of;
  RemoteTier* remote_tier = nullptr;  // null unless remote storage is configured
  ReplicationQuotas* quotas = nullptr;
  // See storage::recovery::Facts::led_alone. It is called on the repair loop, and may be empty.
  std::function<bool(const TopicPartition&)> led_alone;
};

class LogRepairer {
 public:
  // `on_released` runs on the loop when a log is not held any more.
  LogRepairer(const RepairContext& context, RepairBoard& board, std::unique_ptr<protocol::ClientLoop> loop,
              std::function<void(const TopicPartition&)> on_released);
  ~LogRepairer();

  // Starts the repair of a held log, or ends its pause because something has changed.
  void repair(const TopicPartition& partition, const ShortHistory& history);

 private:
  struct Job {
    ShortHistory history;
    bool is_queued = false;
    bool is_running = false;
    bool was_woken = false;  // while it ran
    std::optional<TimerId> timer;
    int failures = 0;
    bool has_failed_read = false;  // in the last attempt
    std::size_t lane = 0;
    int fruitless_releases = 0;  // after which the load held the log again, although nothing had changed
    std::optional<MonotonicNs> stuck_since;
    std::string logged_problem;
  };
  // Partitions without a leader have a lane of their own, so that they do not wait for throttled copies.
  struct Lane {
    std::deque<TopicPartition> queue;
    std::size_t running = 0;
  };
  struct Round;

  void enqueue(const TopicPartition& partition);
  void run_queued(std::size_t lane);
  void run(const TopicPartition& partition);
  Result<void> choose_step(const Round& round);
  void attempt(const Round& round, const std::optional<storage::Hole>& hole);
  storage::recovery::Facts facts_of_partition(const Round& round) const;
  Result<void> release(const Round& round, std::optional<LeaderEpoch> guard_epoch);
  void on_outcome(const Round& round, const Result<RepairOutcome>& outcome);
  void report_problem(const Round& round, ReplicaCondition condition, const std::string& problem,
                      bool names_remedy = false);
  enum class Next : std::uint8_t { again, after_pause, done };
  void end_round(const TopicPartition& partition, Next next);

  const RepairContext& context_;
  RepairBoard& board_;
  const std::function<void(const TopicPartition&)> on_released_;
  const std::unique_ptr<protocol::ClientLoop> loop_;
  PeerClient client_;
  std::map<TopicPartition, Job> jobs_;
  std::array<Lane, 2> lanes_;
};

}  // namespace cordwood::broker
