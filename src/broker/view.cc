#include "broker/view.h"

#include <algorithm>
#include <map>

#include "broker/api/served_apis.h"
#include "broker/broker.h"
#include "broker/configs/topic_configs.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/group_shard.h"
#include "broker/metadata/observer/active_controller.h"
#include "broker/metadata/observer/metadata_observer.h"
#include "broker/replication/follower/replica_fetchers.h"
#include "broker/replication/leader/isr_manager.h"
#include "broker/replication/repair/replica_healer.h"
#include "broker/role/cluster_role.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_state/coordinator.h"
#include "broker/share_state/state_shard.h"
#include "broker/transactions/coordinator.h"
#include "storage/manager/held_logs.h"
#include "storage/manager/maintenance/log_scrubber.h"

namespace cordwood::broker {
namespace {

CoordinatorStatus status_of_shards(const coordinator::ShardTable& shards) {
  using Status = coordinator::Shard::Status;
  CoordinatorStatus status;
  for (const std::shared_ptr<coordinator::Shard>& shard : shards.all_shards()) {
    const Status now = shard->status();
    if (now == Status::loading) ++status.loading;
    if (now == Status::load_failed) ++status.failed;
    if (now != Status::active) continue;
    ++status.active;
    status.max_load_time = std::max(status.max_load_time, shard->load_time());
    status.total_load_time += shard->load_time();
  }
  return status;
}

}  // namespace

const Config& View::config() const { return broker_.config(); }
tiering::RemoteLogManager* View::remote_logs() const { return broker_.remote_logs(); }
std::shared_ptr<const metadata::Image> View::image() const { return broker_.image(); }
const ClusterRole& View::role() const { return broker_.cluster_role(); }
const std::string& View::cluster_id() const { return broker_.metadata_source().cluster_id(); }
std::vector<std::shared_ptr<Partition>> View::partitions() const { return broker_.partitions().all(); }
std::shared_ptr<Partition> View::find(const TopicPartition& partition) const { return broker_.partitions().find(partition); }
bool View::is_loading(const TopicPartition& partition) const {
  return broker_.partitions().is_loading(partition.topic, partition.partition);
}
TrafficTotals View::traffic() const { return broker_.partitions().traffic(); }
std::uint64_t View::unclean_elections() const { return broker_.partitions().unclean_elections(); }
std::shared_ptr<const storage::PartitionLog> View::metadata_log() const { return broker_.metadata_source().metadata_log(); }
std::vector<storage::LogDirectory> View::directories() const { return broker_.logs().directories(); }
io::FileSystem& View::files() const { return *broker_.environment().fs; }

std::vector<GroupView> View::groups() const { return broker_.groups().view_all(); }
std::optional<GroupView> View::group(const std::string& id) const { return broker_.groups().view(id); }
std::vector<CommittedView> View::committed_in(const TopicPartition& partition) const {
  return broker_.groups().view_committed(partition);
}
void View::visit_positions(const std::function<void(const GroupPositions&)>& visit) const {
  broker_.groups().visit_positions(visit);
}
std::size_t View::group_count() const { return broker_.groups().count(); }

void View::visit_share_state(
    const std::function<void(const share_state::Key&, const share_state::PartitionState&)>& visit) const {
  for (const std::shared_ptr<coordinator::Shard>& shard : broker_.share_coordinator().shards().active_shards()) {
    shard->read<share_state::StateShard>([&](const share_state::StateShard& states) {
      for (const auto& [name, stored] : states.store().all()) visit(stored.key, stored.current.state);
    });
  }
}

std::vector<share_fetch::WindowView> View::share_windows(std::string_view group) const {
  return broker_.share_partitions().windows_of_group(group);
}

std::vector<GroupCount> View::group_counts() const {
  std::vector<GroupCount> counts;
  const auto add_states = [&](GroupType type, std::initializer_list<std::string_view> states) {
    for (const std::string_view state : states) counts.push_back({type, state, 0});
  };
  add_states(GroupType::classic, {"Empty", "PreparingRebalance", "CompletingRebalance", "Stable"});
  add_states(GroupType::consumer, {"Empty", "Assigning", "Reconciling", "Stable"});
  add_states(GroupType::share, {"Empty", "Stable"});
  add_states(GroupType::streams, {"Empty", "NotReady", "Assigning", "Reconciling", "Stable"});
  const auto count = [&](GroupType type, std::string_view state) {
    for (GroupCount& entry : counts) {
      if (entry.type == type && entry.state == state) ++entry.groups;
    }
  };
  broker_.groups().runtime().read_all([&](const groups::GroupShard& shard) {
    for (const auto& [id, group] : shard.store.groups()) count(GroupType::classic, to_string(group.state()));
    shard.store.for_each_table([&](GroupType type, const auto& table) {
      for (const auto& entry : table.groups()) count(type, entry.second.state_name());
    });
  });
  return counts;
}

CoordinatorStatus View::group_coordinator_status() const {
  return status_of_shards(broker_.groups().runtime());
}

std::vector<transactions::TransactionView> View::transactions_if(
    const std::function<bool(const transactions::Transaction&)>& is_wanted) const {
  return broker_.transactions().view_if(is_wanted);
}

std::optional<transactions::TransactionView> View::transaction(std::string_view transactional_id) const {
  auto found = broker_.transactions().view(transactional_id);
  return found ? std::optional(*std::move(found)) : std::nullopt;
}

transactions::TransactionCounts View::transaction_counts() const {
  return broker_.transactions().counts();
}

CoordinatorStatus View::transaction_coordinator_status() const {
  return status_of_shards(broker_.transactions().shards());
}

IsrChanges View::isr_changes() const {
  if (!role().has_followers()) return {};
  const IsrManager::Counters counters = broker_.isr_manager().counters();
  return {counters.shrinks, counters.expands, counters.failed_updates};
}

FollowerTotals View::follower_totals() const {
  return role().has_followers() ? broker_.replica_fetchers().totals() : FollowerTotals();
}

std::vector<FollowerStatus> View::followers() const {
  return role().has_followers() ? broker_.replica_fetchers().status().partitions : std::vector<FollowerStatus>();
}

QuorumStatus View::quorum() const {
  metadata::MetadataSource& source = broker_.metadata_source();
  auto* observer = dynamic_cast<metadata::MetadataObserver*>(&source);
  if (observer == nullptr) {
    return {.leader = config().node_id, .epoch = source.epoch(), .applied_offset = image()->next_offset.value - 1};
  }
  auto [leader, address, problem] = observer->active_controller().status();
  return {leader, std::move(address), source.epoch(), std::move(problem), observer->applied_offset(), observer->applied_timestamp()};
}

RepairStatus View::repair_status() const {
  const ReplicaHealer* const healer = broker_.partitions().healer();
  RepairStatus status = healer != nullptr ? healer->status() : RepairStatus();
  const storage::HeldLogs::LoneFaults lone = broker_.logs().held_logs().lone_faults();
  status.losses += lone.losses;
  for (const auto& [partition, wait] : lone.waits) {
    status.replicas[partition] = {ReplicaCondition::needs_operator, wait.since, "its log has lost records", wait.problem};
  }
  return status;
}

storage::ScrubStatus View::scrub_status() const { return broker_.logs().scrubber().status(); }

std::optional<storage::CleanerStatus> View::cleaner_status(const TopicPartition& partition) const {
  return broker_.logs().cleaner().status(partition);
}

std::optional<Offset> View::cleaned_to(const TopicPartition& partition) const {
  const std::optional<Uuid> holder = broker_.logs().directory_of(partition);
  if (!holder) return {};
  const std::vector<storage::LogDirectory> all = directories();
  const auto at = std::ranges::find(all, *holder, &storage::LogDirectory::id);
  if (at == all.end()) return {};
  return broker_.logs().cleaner().checkpoint(static_cast<std::size_t>(at - all.begin()), partition);
}

std::vector<std::pair<std::string_view, std::uint64_t>> View::requests() const {
  std::vector<std::pair<std::string_view, std::uint64_t>> counts;
  for (const ApiEntry& api : api_table()) {
    if (const std::uint64_t count = broker_.requests_of(api.key); count > 0) counts.emplace_back(api.name, count);
  }
  return counts;
}

const metrics::Registry& View::metrics_registry() const { return broker_.metrics_registry(); }

}  // namespace cordwood::broker
