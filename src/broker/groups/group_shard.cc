#include "broker/groups/group_shard.h"

#include <utility>
#include <variant>

#include "broker/common/service_environment.h"
#include "broker/groups/classic/responses.h"
#include "broker/groups/offsets/offset_commit.h"
#include "broker/role/cluster_role.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

std::shared_ptr<GroupEnvironment> make_shard_environment(const ServiceEnvironment& env, const ClusterRole& role,
                                                         share_state::Persister& persister) {
  const ClassicSettings classic{env.config.group_initial_rebalance_delay_ms,
                                static_cast<std::size_t>(env.config.group_max_size)};
  std::shared_ptr<GroupEnvironment> environment(new GroupEnvironment{
      .clock = env.clock,
      .random = env.random,
      .logger = env.logger,
      .classic = classic,
      .consumer = consumer::Environment::create(env),
      .is_cluster_member = role.can_fail_over(),
      .share = share::Environment::create(env, role, persister),
      .streams = streams::Environment::create(env),
  });
  return environment;
}

GroupShard::GroupShard(std::shared_ptr<const GroupEnvironment> environment)
    : environment_(std::move(environment)),
      classic(store, environment_->classic, environment_->clock, environment_->random, environment_->logger),
      consumer(store, classic, environment_->consumer),
      share(store, environment_->share),
      streams(store, environment_->streams) {}

Result<void> GroupShard::replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) {
  return store.replay(key, value, journal);
}

void GroupShard::end_transaction(std::int64_t producer_id, TxnResult result, coordinator::Journal& journal) {
  store.end_transaction(producer_id, result, journal);
}

void GroupShard::on_loaded(Operation& operation) {
  store.finish_replay(environment_->clock.now());
  if (environment_->is_cluster_member) {
    store.hide_uncommitted_changes();
    store.set_aside_unserved_groups();
  }
  classic.start_sessions(operation);
  consumer.start_sessions(operation);
  share.start_sessions(operation);
  streams.start_sessions(operation);
  if (environment_->is_cluster_member) {
    if (!store.set_aside().empty()) environment_->logger.warn("{}", set_aside_groups_warning(store.set_aside()));
  } else if (const UnservedGroups unserved = store.preserved().all(); !unserved.empty() && environment_->has_started) {
    environment_->logger.warn("{}", unserved_groups_warning(unserved));
  }
}

bool GroupShard::rejects_unserved_group(const std::string& id) {
  if (!store.set_aside().contains(id)) return false;
  if (logged_rejections_.insert(id).second) {
    environment_->logger.warn("Requests for group {} are rejected, because only a newer Kafka can read its records",
                              id);
  }
  return true;
}

void GroupShard::on_unloaded(Operation& operation) {
  stop_waiting(operation);
}

void GroupShard::stop_waiting(Operation& operation) {
  for (auto& [id, group] : store.groups()) fail_waiting_members(group, ErrorCode::NOT_COORDINATOR, operation);
}

void GroupShard::on_rolled_back(const std::string& group_id, ErrorCode error, Operation& operation) {
  // Members may have joined these groups while their first write was waiting.
  for (Group& undone : store.take_undone_groups()) fail_waiting_members(undone, error, operation);
  const std::optional<GroupType> type = store.type_of(group_id);
  if (!type) return operation.cancel_timers(group_id);
  switch (*type) {
    case GroupType::classic:
      return classic.after_rollback(group_id, operation);
    case GroupType::consumer:
      return consumer.after_rollback(group_id, operation);
    case GroupType::share:
      return share.after_rollback(group_id, operation);
    case GroupType::streams:
      return streams.after_rollback(group_id, operation);
  }
}

void GroupShard::join(const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done,
                      Operation& operation) {
  if (rejects_unserved_group(request.group_id)) {
    return respond_to_join(std::move(done), join_error(ErrorCode::INCONSISTENT_GROUP_PROTOCOL), operation);
  }
  // An empty consumer group becomes a classic group instead.
  if (!store.consumer_groups().find_or_blank(request.group_id).is_empty()) {
    return respond_to_join(std::move(done), consumer.classic_join(request, caller, operation), operation);
  }
  classic.join(request, caller, std::move(done), operation);
}

void GroupShard::sync(const protocol::SyncGroupRequest& request, SyncDone done, Operation& operation) {
  if (is_consumer_group(request.group_id)) {
    return respond_to_sync(std::move(done), consumer.classic_sync(request, operation), operation);
  }
  classic.sync(request, std::move(done), operation);
}

void GroupShard::leave(const protocol::LeaveGroupRequest& request, const Caller& caller, LeaveDone done,
                       Operation& operation) {
  if (is_consumer_group(request.group_id)) {
    return operation.respond(
        [done = std::move(done), left = consumer.classic_leave(request, caller, operation)](ErrorCode error) mutable {
          done(error == ErrorCode::NONE ? std::move(left) : protocol::LeaveGroupResponse{.error_code = error});
        });
  }
  protocol::LeaveGroupResponse response = classic.leave(request, caller, operation);
  // The members of a classic group have left even if the write fails.
  operation.respond(
      [done = std::move(done), response = std::move(response)](ErrorCode) mutable { done(std::move(response)); });
}

ErrorCode GroupShard::heartbeat(const protocol::HeartbeatRequest& request, Operation& operation) {
  if (is_consumer_group(request.group_id)) return consumer.classic_heartbeat(request, operation);
  return classic.heartbeat(request, operation);
}

ErrorCode GroupShard::commit_offsets(const OffsetCommit& commit, Operation& operation) {
  if (rejects_unserved_group(commit.group_id)) return ErrorCode::GROUP_ID_NOT_FOUND;
  if (const ErrorCode error = check_committer(store, commit); error != ErrorCode::NONE) return error;
  if (!commit.is_transactional) classic.keep_alive(commit.group_id, commit.member_id, operation);
  operation.write_all(store, commit.records);
  if (environment_->offset_commits != nullptr) environment_->offset_commits->add(0, commit.records.size());
  return ErrorCode::NONE;
}

void GroupShard::write_tombstones(const std::vector<StoreRecord>& tombstones, Operation& operation) {
  for (const StoreRecord& tombstone : tombstones) {
    operation.write(store, tombstone);
    if (!std::holds_alternative<OffsetRecord>(tombstone)) operation.cancel_timers(GroupStore::key_of(tombstone));
  }
}

}  // namespace cordwood::broker::groups
