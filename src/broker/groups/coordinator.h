// The group coordinator: classic, consumer, share and streams groups, their members and their committed offsets.
//
// It routes each request to the shard of the group's __consumer_offsets partition (group_shard.h). A response is sent
// once the group's records are as durable as flush.messages requires and below the high watermark
// (coordinator/runtime.h). offsets/transactional_commit.h serves TxnOffsetCommit.
// Thread safety: safe for all threads. Only the methods that say so wait for the disk; an event loop may call all
// others. A `done` callback runs once, with no lock held, either before the method returns or later on any thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "broker/groups/caller.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/offsets_topic.h"
#include "broker/groups/streams/topology/internal_topic_creator.h"
#include "broker/metadata/image_delta.h"
#include "protocol/error_code.h"
#include "protocol/messages/delete_groups.h"
#include "protocol/messages/describe_groups.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/leave_group.h"
#include "protocol/messages/list_groups.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/offset_delete.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/sync_group.h"

namespace cordwood::broker {
class Broker;
class PartitionFlusher;
class PartitionTable;
class Partition;
struct CommittedView;
struct GroupPositions;
struct GroupView;
struct TxnMarker;
namespace share_state {
class Coordinator;
}
namespace coordinator {
template <class Machine>
class CoordinatorRuntime;
class Shard;
}
}

namespace cordwood::broker::groups {

class DeletedTopics;
class GroupShard;
struct GroupEnvironment;
namespace share {
struct AdminDependencies;
}
using GroupRuntime = coordinator::CoordinatorRuntime<GroupShard>;

class Coordinator {
 public:
  Coordinator(const ServiceEnvironment& env, ClusterRole& role, const PartitionTable& partitions,
              PartitionFlusher& flusher, share_state::Coordinator& share_coordinator);
  // For released programs (compat/).
  explicit Coordinator(Broker& broker);
  ~Coordinator();

  // These four methods may wait for the disk. In a cluster they never wait for a replay or for another broker.
  // Loads every group from the partitions of __consumer_offsets that are here. Errors: io.
  Result<void> start();
  // Disables the timers and appends the records that are still queued. Requests that wait then get NOT_COORDINATOR.
  void stop();
  // Starts to load the groups of a partition whose log has finished recovering. On the controller's thread, as apply().
  void partition_loaded(const metadata::Image& image);
  // Loads and unloads shards as leadership changes, and deletes the offsets of deleted topics.
  void apply(const metadata::ImageChange& change);
  // For released programs (compat/).
  void on_image(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after);

  // `done` runs once: now, or when the rebalance comes to it, on whatever thread that is.
  void join(const protocol::JoinGroupRequest& request, const Caller& caller,
            std::function<void(protocol::JoinGroupResponse)> done);
  void sync(const protocol::SyncGroupRequest& request, const Caller& caller,
            std::function<void(protocol::SyncGroupResponse)> done);
  protocol::HeartbeatResponse heartbeat(const protocol::HeartbeatRequest& request);
  void async_leave(const protocol::LeaveGroupRequest& request, const Caller& caller,
                   std::function<void(protocol::LeaveGroupResponse)> done);

  void async_commit(const protocol::OffsetCommitRequest& request, const Caller& caller,
                    std::function<void(protocol::OffsetCommitResponse)> done);
  protocol::OffsetFetchResponse fetch(const protocol::OffsetFetchRequest& request, const Caller& caller);
  void async_delete_offsets(const protocol::OffsetDeleteRequest& request,
                            std::function<void(protocol::OffsetDeleteResponse)> done,
                            const TopicFilter& may_use_topic = nullptr);
  // Appends a transaction marker to a partition of __consumer_offsets, and applies or drops the producer's pending offsets.
  // The error codes are those of coordinator/operation.h, and COORDINATOR_LOAD_IN_PROGRESS.
  void complete_transaction(PartitionId partition, const TxnMarker& marker, std::function<void(protocol::ErrorCode)> done);

  protocol::ListGroupsResponse list(const protocol::ListGroupsRequest& request);
  protocol::DescribeGroupsResponse describe(const protocol::DescribeGroupsRequest& request, const Caller& caller);
  void async_delete_groups(const protocol::DeleteGroupsRequest& request,
                           std::function<void(protocol::DeleteGroupsResponse)> done);

  // The blocking forms of the async_ methods. They wait for the disk, including a due fsync, so commit() leaves
  // `waits_for` unchanged.
  protocol::LeaveGroupResponse leave(const protocol::LeaveGroupRequest& request, const Caller& caller);
  protocol::OffsetCommitResponse commit(const protocol::OffsetCommitRequest& request, const Caller& caller,
                                        std::shared_ptr<Partition>* waits_for = nullptr);
  protocol::OffsetDeleteResponse delete_offsets(const protocol::OffsetDeleteRequest& request);
  protocol::DeleteGroupsResponse delete_groups(const protocol::DeleteGroupsRequest& request);

  // Drops offsets past their retention and groups without members and offsets. Runs by itself every
  // offsets.retention.check.interval.ms; returns how many offsets went. A direct call waits for the disk.
  std::size_t expire();

  // --- for whoever only looks (broker/view.h); a shard is held for a few groups at a time ---
  std::vector<GroupView> view_all() const;  // without members
  std::optional<GroupView> view(const std::string& id) const;
  std::vector<CommittedView> view_committed(const TopicPartition& partition) const;
  void visit_positions(const std::function<void(const GroupPositions&)>& visit) const;
  std::size_t count() const;

  // The partition of __consumer_offsets that stores a group, or that will store it once the topic exists.
  PartitionId partition_for(std::string_view group_id) const;

  FeatureGate& features() { return features_; }
  streams::InternalTopicCreator& streams_topic_creator() { return streams_topic_creator_; }
  RaisableFeatures& raisable_features() { return features_.raisable(); }
  // For the functions of share/offset_changes.h and share/offset_reader.h.
  const share::AdminDependencies& share_admin() const { return *share_admin_; }

  // For operations and reads that have no method here.
  GroupRuntime& runtime() { return *shards_; }
  const GroupRuntime& runtime() const { return *shards_; }

 private:
  // Visits only the groups that the changes concern. `after` is the image that has them.
  // For a cluster member. Returns the shards that were there before and still are.
  std::vector<std::shared_ptr<coordinator::Shard>> follow_leadership(const metadata::Image& image);

  const ServiceEnvironment& env_;
  const ClusterRole& role_;
  FeatureGate features_;
  streams::InternalTopicCreator streams_topic_creator_;
  std::shared_ptr<GroupEnvironment> environment_;
  std::shared_ptr<DeletedTopics> deleted_topics_;
  std::shared_ptr<GroupRuntime> shards_;  // the expiry timer holds it weakly
  std::unique_ptr<const share::AdminDependencies> share_admin_;
};

}  // namespace cordwood::broker::groups
