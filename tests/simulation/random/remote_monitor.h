// Checks the invariants of a tiered topic while the clients run.
//
// It reads __remote_log_metadata and the store's files itself, and takes no broker's word for what is uploaded.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "remote_log/catalog/metadata_record.h"
#include "world.h"

namespace cordwood::broker::simulation::randomized {

class RemoteMonitor {
 public:
  // Adds every uploaded batch to the history from now on. It must outlive the scheduler's last step.
  explicit RemoteMonitor(World& world);
  ~RemoteMonitor();
  RemoteMonitor(const RemoteMonitor&) = delete;
  RemoteMonitor& operator=(const RemoteMonitor&) = delete;

  // Checks that no replica has deleted a segment without a finished copy, that every offset below a local start is in
  // a finished segment whose objects exist, and that no log start has moved without a reason.
  void inspect();
  // From now on, the log starts may pass the records that are older than this.
  void allow_retention(DurationMs retention);

  // For a healed cluster: whether all closed segments are uploaded, and the deleted records have left the store.
  bool is_settled();
  // Checks that all settled replicas know the same producers, however they got their state.
  void compare_producers();
  std::string describe_segments() const;

 private:
  using Segments = std::map<Uuid, remote_log::RemoteSegment>;

  void read_new_objects();
  void allow_expired();
  void follow_retention();
  // Returns whether it has read every record that any broker can have acted on.
  bool read_metadata();
  void apply(const remote_log::MetadataRecord& record);
  void check_objects(const remote_log::RemoteSegment& segment);
  void check_replica(NodeId node, const TopicPartition& partition, const storage::PartitionLog& log);
  // The first offset from `from` on that no segment holds, counting only finished ones or also deleted ones.
  enum class Count : std::uint8_t { finished, ever_finished };
  Offset copied_end(const TopicPartition& partition, Offset from, Count count) const;

  World& world_;
  std::set<std::string> unread_keys_;  // of .log objects whose upload has begun
  std::optional<DurationMs> retention_;
  Offset metadata_position_;
  Segments segments_;  // in all states
  std::set<Uuid> ever_finished_;
  std::set<Uuid> unchecked_;  // finished segments whose objects may have changed since the last inspection
};

}  // namespace cordwood::broker::simulation::randomized
