// The state machine of one __consumer_offsets partition: its groups, and the protocol of each type of group.
//
// A request of the classic protocol may be meant for a consumer group, so those requests enter here.
//
// A request for a group of another type follows the rules of Kafka 4.4.0. A converted group keeps its offsets.
//   - JoinGroup joins a consumer group, and converts an empty consumer or streams group. Otherwise it gets
//     INCONSISTENT_GROUP_PROTOCOL.
//   - ConsumerGroupHeartbeat converts a classic group, and StreamsGroupHeartbeat an empty classic group. Any other
//     heartbeat gets GROUP_ID_NOT_FOUND.
//   - A share group has no offsets. OffsetCommit, TxnOffsetCommit and OffsetDelete get GROUP_ID_NOT_FOUND.
//
// Thread safety: none; see coordinator/state_machine.h.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "broker/coordinator/operation.h"
#include "broker/coordinator/state_machine.h"
#include "broker/groups/caller.h"
#include "broker/groups/classic/membership.h"
#include "broker/groups/consumer/membership.h"
#include "broker/groups/environments.h"
#include "broker/groups/group_store.h"
#include "broker/groups/share/membership.h"
#include "broker/groups/streams/membership.h"

namespace cordwood::broker {
class Broker;
}

namespace cordwood::broker::groups {

struct OffsetCommit;

// What all shards of a broker share. Everything referenced here must outlive the shards.
struct GroupEnvironment {
  const Clock& clock;
  Random& random;
  Logger& logger;
  ClassicSettings classic;
  consumer::Environment consumer;
  // Until the broker has started, its coordinator reports the unserved groups of all shards in one warning.
  std::atomic<bool> has_started = false;
  // ClusterRole::can_fail_over(). Uncommitted changes are then hidden, and unreadable groups are left to Kafka.
  bool is_cluster_member = false;
  metrics::Counter* offset_commits = nullptr;  // counts one per partition, if set
  // The defaults suit a shard without a broker. It has no share coordinator, so it can only replay share groups.
  share::Environment share{consumer.config, clock, logger, consumer.image, nullptr, consumer.rebalances};
  streams::Environment streams{consumer.config, clock, logger, consumer.image, consumer.rebalances};
};
std::shared_ptr<GroupEnvironment> make_shard_environment(const ServiceEnvironment& env, const ClusterRole& role,
                                                         share_state::Persister& persister);
// For released programs (compat/).
std::shared_ptr<GroupEnvironment> make_group_environment(Broker& broker);

class GroupShard final : public coordinator::StateMachine {
  // It is declared first, because the members below refer to it.
  const std::shared_ptr<const GroupEnvironment> environment_;

 public:
  using Operation = coordinator::Operation;
  using LeaveDone = std::function<void(protocol::LeaveGroupResponse)>;

  explicit GroupShard(std::shared_ptr<const GroupEnvironment> environment);

  Result<void> replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) override;
  void end_transaction(std::int64_t producer_id, TxnResult result, coordinator::Journal& journal) override;
  void on_loaded(Operation& operation) override;
  void on_unloaded(Operation& operation) override;
  void on_rolled_back(const std::string& group_id, protocol::ErrorCode error, Operation& operation) override;
  // Responds with NOT_COORDINATOR to every JoinGroup and SyncGroup that waits for other members.
  void stop_waiting(Operation& operation);

  // `done` is called once, through this operation or through a later one.
  void join(const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done, Operation& operation);
  void sync(const protocol::SyncGroupRequest& request, SyncDone done, Operation& operation);
  void leave(const protocol::LeaveGroupRequest& request, const Caller& caller, LeaveDone done, Operation& operation);
  // It writes nothing, and its response waits for no write.
  protocol::ErrorCode heartbeat(const protocol::HeartbeatRequest& request, Operation& operation);

  // Writes the offsets and returns NONE, or returns why the sender may not commit them.
  protocol::ErrorCode commit_offsets(const OffsetCommit& commit, Operation& operation);
  // Writes the records of offsets/deletion.h, and cancels the timers of the groups that they delete.
  void write_tombstones(const std::vector<StoreRecord>& tombstones, Operation& operation);

  GroupStore store;
  ClassicMembership classic;
  consumer::Membership consumer;
  share::Membership share;
  streams::Membership streams;

 private:
  bool is_consumer_group(const std::string& id) const { return store.consumer_groups().find(id) != nullptr; }
  // Whether the group is left to Kafka (GroupStore::set_aside()). Logs the first rejected request of each group.
  bool rejects_unserved_group(const std::string& id);

  std::set<std::string> logged_rejections_;
};

}  // namespace cordwood::broker::groups
