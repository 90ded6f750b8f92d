// broker/view.h — a running broker to look at: what others than its clients (the inspector, metrics) read of it.
//
// Everything here is a copy, an atomic number or an immutable value. A look takes the locks that a request takes, one at a time
// and no longer than that; nothing of the broker waits for whoever looks. Threads: safe for all; the broker must outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "broker/configs/config_entry.h"
#include "broker/groups/group_type.h"
#include "broker/groups/group_view.h"
#include "broker/metadata/image.h"
#include "broker/replication/follower/follower_status.h"
#include "broker/replication/partition.h"
#include "broker/transactions/transaction_view.h"
#include "storage/cleaner/log_cleaner.h"
#include "storage/manager/log_manager.h"

namespace cordwood::metrics {
class Registry;
}
namespace cordwood::storage {
struct ScrubStatus;
}

namespace cordwood::broker {

class Broker;
class ClusterRole;
struct Config;
struct RepairStatus;
struct TrafficTotals;
namespace share_fetch {
struct WindowView;
}
namespace share_state {
struct Key;
struct PartitionState;
}
namespace tiering {
class RemoteLogManager;
}

struct GroupCount {
  GroupType type = GroupType::classic;
  std::string_view state;  // "Stable"
  std::size_t groups = 0;
};

// The partitions of a coordinator's internal topic that this broker leads.
struct CoordinatorStatus {
  std::size_t active = 0;
  std::size_t loading = 0;
  std::size_t failed = 0;
  DurationNs max_load_time{0};  // of the active partitions
  DurationNs total_load_time{0};
};

// The changes of ISRs that this broker has proposed as a leader since it started.
struct IsrChanges {
  std::uint64_t shrinks = 0;
  std::uint64_t expands = 0;
  std::uint64_t failed = 0;
};

// The active controller, and how far this broker has followed its log. A single node is its own controller.
struct QuorumStatus {
  std::optional<NodeId> leader;
  std::string address;  // "HOST:PORT"; empty for a single node
  std::int32_t epoch = 0;
  std::string problem;                           // why the controller cannot be reached; empty while it responds
  std::int64_t applied_offset = -1;              // of the last applied metadata record
  std::optional<TimestampMs> applied_timestamp;  // of that record; absent for a single node
};

class View {
 public:
  explicit View(Broker& broker) : broker_(broker) {}

  const Config& config() const;
  const ClusterRole& role() const;  // internal: the type is not installed
  std::shared_ptr<const metadata::Image> image() const;
  const std::string& cluster_id() const;

  // Partitions that are served here, or were until their directory failed.
  std::vector<std::shared_ptr<Partition>> partitions() const;
  std::shared_ptr<Partition> find(const TopicPartition& partition) const;  // null: none
  bool is_loading(const TopicPartition& partition) const;
  TrafficTotals traffic() const;  // see replication/partition_table.h
  std::uint64_t unclean_elections() const;
  // The log of the metadata, which is in none of the above. Its high watermark is what is durable and applied.
  std::shared_ptr<const storage::PartitionLog> metadata_log() const;
  std::vector<storage::LogDirectory> directories() const;
  io::FileSystem& files() const;

  // All groups, or one of them. A shard of the coordinator is held for a few groups at a time.
  std::vector<GroupView> groups() const;
  std::optional<GroupView> group(const std::string& id) const;
  std::vector<CommittedView> committed_in(const TopicPartition& partition) const;
  // Calls `visit` for each group and existing topic, under the lock of the group's shard. It copies no more than that.
  void visit_positions(const std::function<void(const GroupPositions&)>& visit) const;
  std::size_t group_count() const;
  // Has an entry for every state of both types, also if no group is in it.
  std::vector<GroupCount> group_counts() const;
  CoordinatorStatus group_coordinator_status() const;
  // Calls `visit` for each share partition that this broker's share coordinator stores, under that coordinator's lock.
  void visit_share_state(const std::function<void(const share_state::Key&, const share_state::PartitionState&)>& visit) const;
  // The windows of the group's share partitions that have consumers on this broker.
  std::vector<share_fetch::WindowView> share_windows(std::string_view group) const;

  // Returns the transactional ids that `is_wanted` accepts, sorted. `is_wanted` runs under a coordinator's lock.
  std::vector<transactions::TransactionView> transactions_if(
      const std::function<bool(const transactions::Transaction&)>& is_wanted) const;
  std::optional<transactions::TransactionView> transaction(std::string_view transactional_id) const;
  transactions::TransactionCounts transaction_counts() const;
  CoordinatorStatus transaction_coordinator_status() const;

  // On a single node, the first three are zero or empty.
  IsrChanges isr_changes() const;
  FollowerTotals follower_totals() const;
  std::vector<FollowerStatus> followers() const;  // sorted by partition
  QuorumStatus quorum() const;

  // Internal: these two types are not installed. A single node has no repairs.
  RepairStatus repair_status() const;
  storage::ScrubStatus scrub_status() const;
  // Internal. Null unless remote storage is configured.
  tiering::RemoteLogManager* remote_logs() const;

  // What the cleaner says of a log, and up to where it is clean.
  std::optional<storage::CleanerStatus> cleaner_status(const TopicPartition& partition) const;
  std::optional<Offset> cleaned_to(const TopicPartition& partition) const;

  // Requests since the start, by the name of their API; those that never came are left out.
  std::vector<std::pair<std::string_view, std::uint64_t>> requests() const;
  // The counters and histograms that the broker updates as it works.
  const metrics::Registry& metrics_registry() const;

 private:
  Broker& broker_;
};

}  // namespace cordwood::broker
