// The state of each replica on one broker, as its healer and its scrubber know it. The metrics and the inspector both
// show this report.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/replication/repair/repair_status.h"
#include "broker/view.h"
#include "storage/manager/maintenance/log_scrubber.h"

namespace cordwood::broker {

// ReplicaCondition, and two states that the healer does not list. The most urgent state comes first.
enum class IntegrityState : std::uint8_t {
  needs_operator,
  corrupt,  // open, but the scrubber has found corruption and there is no other replica
  waiting,
  repairing,
  catching_up,
  disk_full,
  intact,
};
inline constexpr std::array kIntegrityStates{
    IntegrityState::needs_operator, IntegrityState::corrupt,   IntegrityState::waiting, IntegrityState::repairing,
    IntegrityState::catching_up,    IntegrityState::disk_full, IntegrityState::intact};
const char* to_string(IntegrityState state);

// Whether the log of a replica in this state is closed for repair.
bool is_held(IntegrityState state);

struct ReplicaReport {
  TopicPartition partition;
  IntegrityState state = IntegrityState::intact;
  std::optional<TimestampMs> since;        // when the healer learned of the fault
  std::string cause;                       // empty if it is intact
  std::string problem;                     // what keeps the repair from going on, or empty
  std::optional<TimestampMs> scrubbed_at;  // absent until the scrubber has finished the log since it was opened
};

// Thread safety: safe for all threads. The view must outlive the report.
class IntegrityReport {
 public:
  // Copies the status of the healer and of the scrubber, so use one report for many partitions.
  explicit IntegrityReport(const View& view);

  // Absent if the broker has no replica of the partition, or if its log is loading, missing or in a failed directory.
  std::optional<ReplicaReport> find(const TopicPartition& partition) const;
  // Every replica that find() reports, sorted by partition.
  std::vector<ReplicaReport> all() const;

  const RepairStatus& repairs() const { return repairs_; }
  const storage::ScrubStatus& scrubbing() const { return scrubbing_; }

 private:
  const View& view_;
  RepairStatus repairs_;
  storage::ScrubStatus scrubbing_;
};

}  // namespace cordwood::broker
