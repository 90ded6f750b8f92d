// The logs that are closed for repair. They stay in PendingLogs meanwhile, which keeps their checkpoint entries and
// hides them from retention, compaction and moves.
//
// Thread safety: safe for all threads, but the calls for one partition must not overlap each other or its removal.
// Event loops may call find().
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "storage/manager/log_provisioner.h"
#include "storage/manager/producer_settings.h"
#include "storage/repair/held_log.h"

namespace cordwood::storage {

class HeldLogs {
 public:
  // The parts must outlive this object.
  HeldLogs(LogEnvironment environment, LogProvisioner::Dependencies parts, LogProvisioner& provisioner,
           const ProducerSettings& producers)
      : env_(std::move(environment)), parts_(parts), provisioner_(provisioner), producers_(producers) {}

  // Null unless the partition's log is held.
  std::shared_ptr<HeldLog> find(const TopicPartition& partition) const;

  // Holds a log whose load was stopped by its guard.
  void hold_unopened(PendingLog& pending, const LoadGuard& guard);
  // Closes an open log, and saves what it knows about its faults. Returns null if it is not open.
  std::shared_ptr<HeldLog> hold(const TopicPartition& partition);

  // Opens the log again. With a `leader_epoch` the load has a guard, and may hold it anew. Errors: those of
  // PartitionLog::open(), after which the log is still held.
  Result<void> release(HeldLog& held, const LogConfig& config, std::optional<LeaderEpoch> leader_epoch);

  // Like LogManager::get_or_create(). A new log has `faults` from its first moment on.
  Result<std::shared_ptr<PartitionLog>> create(LogProvisioner::NewLog request, const ReplicaHealth& faults);

  // A cluster member's loader calls these two for each log.
  Offset cleaned_below(const PendingLog& pending) const;
  void on_opened(const RegisteredLog& entry) const;

  // What the loads of logs without other replicas have found.
  struct LoneFaults {
    struct Wait {
      TimestampMs since;
      std::string problem;
    };
    std::map<TopicPartition, Wait> waits;  // for the operator
    std::uint64_t losses = 0;
  };
  LoneFaults lone_faults() const;
  void note_lone_wait(const TopicPartition& partition, std::string problem);
  void note_lone_recovery(const RecoveryReport& report);

 private:
  std::shared_ptr<HeldLog> make_held(const PendingLog& pending, ReplicaHealth health, bool is_saved,
                                     std::optional<LeaderEpoch> max_epoch) const;
  Result<void> save_log_start(const TopicPartition& partition, Offset start) const;
  Result<void> open(HeldLog& held, const LogConfig& config, std::optional<LeaderEpoch> leader_epoch);

  const LogEnvironment env_;
  const LogProvisioner::Dependencies parts_;
  LogProvisioner& provisioner_;
  const ProducerSettings& producers_;
  mutable Mutex mu_;
  LoneFaults lone_faults_ GUARDED_BY(mu_);
};

}  // namespace cordwood::storage
