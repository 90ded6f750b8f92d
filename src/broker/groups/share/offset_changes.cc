#include "broker/groups/share/offset_changes.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/runtime.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/share/admin_dependencies.h"
#include "broker/groups/share/admission.h"
#include "broker/groups/share/decisions.h"
#include "broker/groups/share/state_requests.h"
#include "broker/share_state/coordinator.h"
#include "protocol/error_text.h"

namespace cordwood::broker::groups::share {
namespace {

using coordinator::Operation;
using protocol::ErrorCode;
using DeletedTopic = DeleteResponse::DeleteShareGroupOffsetsResponseTopic;

// The result of the first step.
template <class Response>
struct OffsetChangePlan {
  Response response;
  PartitionsByTopic topics = {};
  StateRequests requests = {};
};

template <class Response>
Response failed_change(ErrorCode error, const std::string& message = {}) {
  return {.error_code = error,
          .error_message = message.empty() ? std::string(protocol::default_message(error)) : message};
}

OffsetChangePlan<AlterResponse> begin_altering(GroupShard& shard, const Scope& scope, const AlterRequest& request) {
  if (is_other_type(shard.store, scope.group_id)) {
    return {failed_change<AlterResponse>(ErrorCode::GROUP_ID_NOT_FOUND, missing_group(scope.group_id, true).message)};
  }
  const Group& group = shard.store.share_groups().find_or_blank(scope.group_id);
  if (!group.is_empty()) return {failed_change<AlterResponse>(ErrorCode::NON_EMPTY_GROUP)};

  OffsetChangePlan<AlterResponse> plan;
  std::map<std::pair<Uuid, std::int32_t>, Offset> start_offsets;  // the last one of a repeated partition counts
  for (const auto& [name, partitions] : request.topics) {
    const auto topic = scope.image.topic(name);
    auto& result = plan.response.responses.emplace_back();
    result.topic_name = name;
    if (topic) {
      result.topic_id = topic->id;
      plan.topics[topic->id].topic_name = name;
    }
    for (const auto& [index, start_offset] : partitions) {
      if (topic && topic->partitions.contains(PartitionId{index})) {
        result.partitions.push_back({.partition_index = index});
        plan.topics[topic->id].partitions.insert(index);
        start_offsets[{topic->id, index}] = Offset{start_offset};
      } else {
        const ErrorCode unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        result.partitions.push_back({index, unknown, std::string(protocol::default_message(unknown))});
      }
    }
  }
  for (const auto& [key, start_offset] : start_offsets) {
    plan.requests.push_back({key.first, key.second, {.state_epoch = group.epoch(), .start_offset = start_offset}});
  }
  if (plan.topics.empty()) return plan;
  StatePartitions state = group.state_partitions();
  state.begin_initializing(plan.topics);
  shard.share.state_tracker().write(scope, std::move(state));
  return plan;
}

// The response waits for this record. Without it, a heartbeat would initialize a new partition again.
void finish_altering(const AdminDependencies& deps, const std::string& group_id, OffsetChangePlan<AlterResponse> plan,
                     const StateRequests& results, const std::function<void(AlterResponse)>& done) {
  PartitionsByTopic altered;
  std::map<std::pair<Uuid, std::int32_t>, share_state::Status> failures;
  for (const StateRequest& result : results) {
    if (result.status.is_ok()) {
      altered[result.topic_id].topic_name = plan.topics.at(result.topic_id).topic_name;
      altered[result.topic_id].partitions.insert(result.partition);
    } else {
      failures[{result.topic_id, result.partition}] = result.status;
    }
  }
  for (auto& topic : plan.response.responses) {
    for (auto& partition : topic.partitions) {
      const auto failure = failures.find({topic.topic_id, partition.partition_index});
      if (failure == failures.end()) continue;
      partition.error_code = failure->second.error;
      partition.error_message = failure->second.message;
    }
  }
  if (altered.empty()) return done(std::move(plan.response));
  deps.groups.execute(
      group_id,
      [&](GroupShard& shard, Operation& operation) {
        shard.share.state_tracker().finish_initializing({group_id, *deps.env.image(), operation}, std::move(altered));
        return std::move(plan.response);
      },
      [done](AlterResponse response, ErrorCode error) {
        done(error == ErrorCode::NONE ? std::move(response) : failed_change<AlterResponse>(error));
      });
}

// Returns a plan that changes nothing. Its response has an error unless the group's offsets can be deleted.
OffsetChangePlan<DeleteResponse> check_deletable(GroupShard& shard, const Scope& scope,
                                                 const DeleteRequest& /*request*/) {
  const Group* group = shard.store.share_groups().find(scope.group_id);
  if (group == nullptr) {
    const Rejection missing = missing_group(scope.group_id, is_other_type(shard.store, scope.group_id));
    return {failed_change<DeleteResponse>(missing.code, missing.message)};
  }
  if (!group->is_empty()) return {failed_change<DeleteResponse>(ErrorCode::NON_EMPTY_GROUP)};
  return {};
}

OffsetChangePlan<DeleteResponse> begin_deleting(GroupShard& shard, const Scope& scope, const DeleteRequest& request) {
  OffsetChangePlan<DeleteResponse> plan = check_deletable(shard, scope, request);
  if (plan.response.error_code != ErrorCode::NONE) return plan;
  const Group* group = shard.store.share_groups().find(scope.group_id);
  if (!group->has_state_partitions_record()) return plan;
  StatePartitions state = group->state_partitions();
  const ErrorCode unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
  for (const auto& [name] : request.topics) {
    const auto topic = scope.image.topic(name);
    if (!topic) {
      plan.response.responses.push_back({name, {}, unknown, std::string(protocol::default_message(unknown))});
    } else if (plan.topics.contains(topic->id)) {
      continue;
    } else if (auto initialized = state.initialized.extract(topic->id)) {
      plan.topics[topic->id] = std::move(initialized.mapped());
      state.deleting[topic->id] = name;
    } else if (state.deleting.contains(topic->id)) {
      plan.topics[topic->id] = all_partitions_of(*topic);
    } else {
      plan.response.responses.push_back({name, {}, unknown, "There is no offset information to delete."});
    }
  }
  plan.requests = to_state_requests(plan.topics);
  shard.share.state_tracker().write(scope, std::move(state));
  return plan;
}

// The deleted topics come first in the response.
void finish_deleting(const AdminDependencies& deps, const std::string& group_id, OffsetChangePlan<DeleteResponse> plan,
                     const StateRequests& results, const std::function<void(DeleteResponse)>& done) {
  auto& responses = plan.response.responses;
  for (const StateRequest& result : results) {
    if (result.status.is_ok()) continue;
    const auto failed = plan.topics.extract(result.topic_id);
    if (!failed) continue;
    responses.push_back({failed.mapped().topic_name, result.topic_id, result.status.error,
                         std::string(protocol::default_message(result.status.error))});
  }
  if (plan.topics.empty()) return done(std::move(plan.response));
  std::vector<DeletedTopic> deleted;
  for (const auto& [id, topic] : plan.topics) deleted.push_back({.topic_name = topic.topic_name, .topic_id = id});
  responses.insert(responses.begin(), deleted.begin(), deleted.end());

  deps.groups.execute(
      group_id,
      [&](GroupShard& shard, Operation& operation) {
        const StatePartitions& before = shard.store.share_groups().find_or_blank(group_id).state_partitions();
        StatePartitions state = before;
        for (const auto& [id, topic] : plan.topics) state.deleting.erase(id);
        if (state != before)
          shard.share.state_tracker().write({group_id, *deps.env.image(), operation}, std::move(state));
        return std::move(plan.response);
      },
      [done](DeleteResponse response, ErrorCode error) {
        done(error == ErrorCode::NONE ? std::move(response) : failed_change<DeleteResponse>(error));
      });
}

// Runs the three steps. `send` is one of the functions of state_requests.h.
template <class Request, class Response>
void change_offsets(const AdminDependencies& deps, const Request& request, auto begin, auto send, auto finish,
                    const std::function<void(Response)>& done) {
  if (request.group_id.empty()) return done(failed_change<Response>(ErrorCode::INVALID_GROUP_ID));
  deps.groups.execute(
      request.group_id,
      [&](GroupShard& shard, Operation& operation) {
        return begin(shard, Scope{request.group_id, *deps.env.image(), operation}, request);
      },
      [&deps, group_id = request.group_id, send, finish, done](OffsetChangePlan<Response> plan, ErrorCode error) {
        if (error != ErrorCode::NONE) return done(failed_change<Response>(error));
        StateRequests requests = std::move(plan.requests);
        send(deps.share_coordinator.persister(), group_id, std::move(requests),
             [&deps, group_id, plan = std::move(plan), finish, done](const StateRequests& results) mutable {
               finish(deps, group_id, std::move(plan), results, done);
             });
      });
}

}  // namespace

void alter_start_offsets(const AdminDependencies& deps, const AlterRequest& request,
                         const std::function<void(AlterResponse)>& done) {
  change_offsets(deps, request, begin_altering, initialize_states, finish_altering, done);
}

void delete_start_offsets(const AdminDependencies& deps, const DeleteRequest& request,
                          const std::function<void(DeleteResponse)>& done) {
  change_offsets(deps, request, begin_deleting, remove_states, finish_deleting, done);
}

void check_start_offset_deletion(const AdminDependencies& deps, const DeleteRequest& request,
                                 const std::function<void(DeleteResponse)>& done) {
  change_offsets(deps, request, check_deletable, remove_states, finish_deleting, done);
}

}  // namespace cordwood::broker::groups::share
