// Keeps the state partitions (state_partitions.h) of a shard's share groups in step with the share coordinator.
//
// A duplicate request that arrives late would reset the progress of a partition. So an initializing partition is not
// retried while a request of this shard is under way, nor within group.share.initialize.retry.interval.ms of the last
// record or of a load in a cluster, where a request of the previous coordinator may still arrive.
//
// A topic that is new to the group, or was recreated, is initialized with start offset -1, so the leader applies
// share.auto.offset.reset. Partitions that are added to a known topic start at 0, so that no record is skipped. As in
// Kafka, a topic also counts as known after a coordinator has stopped during its initialization. A cluster member
// forgets a topic only if it sees the deletion happen, because its metadata may lag behind the group's record.
//
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "base/uuid.h"
#include "broker/groups/environments.h"
#include "broker/groups/share/scope.h"
#include "broker/groups/share/state_partitions.h"
#include "broker/groups/share/state_requests.h"

namespace cordwood::broker::groups {
class GroupStore;
}

namespace cordwood::broker::groups::share {

class StateTracker {
 public:
  // Both must outlive it.
  StateTracker(GroupStore& store, const Environment& environment) : store_(store), environment_(environment) {}

  // Records the subscribed partitions without state as initializing, and asks the share coordinator to create their
  // state once the record is committed. After a failure, the next call tries again. Returns true if all subscribed
  // partitions are initialized already.
  bool initialize_subscribed(const Scope& scope);
  // Records that the share coordinator has created the state. It skips deleted topics and deleted groups.
  void finish_initializing(const Scope& scope, PartitionsByTopic topics);
  // Replaces the group's record, and creates the group if necessary.
  void write(const Scope& scope, StatePartitions state);

  // Removes the topics from all groups. The share coordinator deletes their state by itself.
  void forget_topics(const std::set<Uuid>& topic_ids, coordinator::Operation& operation);
  // Call it for each group after the store was loaded. As in Kafka, it keeps the topics that the image lacks.
  void after_load(const Scope& scope);

 private:
  const StatePartitions& state_of(const std::string& group_id) const;
  void delay_retry(const Scope& scope);
  // Sends the requests once the operation's write is committed.
  void send_after_commit(const Scope& scope, PartitionsByTopic topics, StateRequests requests);
  void on_initialized(const Scope& scope, const PartitionsByTopic& topics, const StateRequests& results);
  void end_request(const std::string& group_id);

  GroupStore& store_;
  const Environment& environment_;
  std::map<std::string, std::size_t> requests_under_way_;  // by group
};

}  // namespace cordwood::broker::groups::share
