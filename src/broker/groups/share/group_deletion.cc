#include "broker/groups/share/group_deletion.h"

#include <utility>

#include "broker/coordinator/runtime.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/share/admin_dependencies.h"
#include "broker/groups/share/decisions.h"
#include "broker/groups/share/state_requests.h"
#include "broker/share_state/coordinator.h"

namespace cordwood::broker::groups::share {
namespace {

using protocol::ErrorCode;

struct GroupDeletionPlan {
  ErrorCode error = ErrorCode::NONE;
  PartitionsByTopic topics = {};
};

GroupDeletionPlan begin_group_deletion(GroupShard& shard, const Scope& scope) {
  const Group* group = shard.store.share_groups().find(scope.group_id);
  if (group == nullptr) return {};
  if (!group->is_empty()) return {ErrorCode::NON_EMPTY_GROUP};

  PartitionsByTopic topics = find_partitions_with_state(group->state_partitions(), scope.image);
  StatePartitions state;
  for (const auto& [id, topic] : topics) state.deleting[id] = topic.topic_name;
  if (group->has_state_partitions_record()) shard.share.state_tracker().write(scope, std::move(state));
  return {ErrorCode::NONE, std::move(topics)};
}

// The share coordinator deletes the state of a deleted topic by itself, and rejects requests for it.
ErrorCode first_removal_error(const StateRequests& results, const metadata::Image& image) {
  for (const StateRequest& result : results) {
    if (!result.status.is_ok() && image.topic(result.topic_id)) return result.status.error;
  }
  return ErrorCode::NONE;
}

}  // namespace

void delete_persisted_state(const AdminDependencies& deps, const std::string& group_id,
                            const std::function<void(ErrorCode)>& done) {
  deps.groups.execute(
      group_id,
      [&](GroupShard& shard, coordinator::Operation& operation) {
        return begin_group_deletion(shard, {group_id, *deps.env.image(), operation});
      },
      [&deps, group_id, done](const GroupDeletionPlan& plan, ErrorCode error) {
        if (error != ErrorCode::NONE) return done(error);
        if (plan.topics.empty()) return done(plan.error);
        remove_states(
            deps.share_coordinator.persister(), group_id, to_state_requests(plan.topics),
            [&deps, done](const StateRequests& results) { done(first_removal_error(results, *deps.env.image())); });
      });
}

}  // namespace cordwood::broker::groups::share
