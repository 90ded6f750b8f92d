#include "broker/groups/coordinator.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <set>
#include <span>
#include <utility>
#include <variant>

#include "broker/broker.h"
#include "broker/groups/classic/responses.h"
#include "broker/groups/descriptions.h"
#include "broker/groups/offsets/deletion.h"
#include "broker/groups/offsets/offset_commit.h"
#include "broker/groups/offsets/offset_fetch.h"
#include "broker/groups/shard/local_shard_log.h"
#include "broker/groups/shard/shard_table.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

namespace {

std::shared_ptr<Shard> make_local_shard(Broker& broker, std::shared_ptr<Partition> partition) {
  const ShardEnvironment environment{broker.clock(), broker.random(), broker.logger(), broker.timers(),
                                     broker.io_pool()};
  const ClassicSettings settings{broker.config().group_initial_rebalance_delay_ms,
                                 static_cast<std::size_t>(broker.config().group_max_size)};
  return std::make_shared<Shard>(std::make_unique<LocalShardLog>(broker, std::move(partition)), environment, settings);
}

// Calls `start(done)` and blocks until `done(response)` is called. The request may write to the shards of `groups`.
template <class Response, class Start>
Response wait_for_response(const ShardTable& shards, std::span<const std::string> groups, Start start) {
  Response result;
  const auto responded = std::make_shared<std::promise<void>>();
  const std::future<void> response_arrived = responded->get_future();
  start([&result, responded](Response response) {
    result = std::move(response);
    responded->set_value();
  });
  for (const std::string& group : groups) {
    if (const ShardTable::Route route = shards.find(group); route.shard) route.shard->append_queued();
  }
  response_arrived.wait();
  return result;
}

// A deletion that the broker makes by itself, across all groups of a shard.
struct Cleanup {
  std::function<std::vector<GroupRecord>(const GroupStore&)> decide;
  // Runs under the shard's lock when the write is done, unless there was nothing to delete.
  std::function<void(const std::string& shard, const std::vector<GroupRecord>&, ErrorCode)> report;
};

void start_cleanup(Shard& shard, const Cleanup& cleanup, TimestampMs now, PendingResponse done) {
  shard.run_on_all_groups([&](ShardState& state, Effects& effects) {
    if (done) effects.responses.push_back(std::move(done));
    std::vector<GroupRecord> records = cleanup.decide(state.store);
    if (records.empty()) return;
    Write write = state.store.apply(std::move(records), now);
    write.done = [report = cleanup.report, name = shard.name()](const std::vector<GroupRecord>& written,
                                                                ErrorCode error,
                                                                Effects&) { report(name, written, error); };
    effects.writes.push_back(std::move(write));
  });
}

// Cleans all shards and blocks until their writes are done.
void run_cleanup(const ShardTable& shards, const Cleanup& cleanup, TimestampMs now) {
  for (const std::shared_ptr<Shard>& shard : shards.active_shards()) {
    const auto written = std::make_shared<std::promise<void>>();
    const std::future<void> write_done = written->get_future();
    start_cleanup(*shard, cleanup, now, [written](ErrorCode) { written->set_value(); });
    shard->append_queued();
    write_done.wait();
  }
}

// `expired`, if given, counts the offsets that were removed.
Cleanup expiry_cleanup(const Broker& broker, std::size_t* expired) {
  const DurationMs retention{broker.config().offsets_retention_minutes * 60'000};
  Cleanup cleanup;
  cleanup.decide = [now = broker.clock().now(), retention](const GroupStore& store) {
    return decide_expiry(store, now, retention);
  };
  cleanup.report = [&logger = broker.logger(), expired](const std::string& shard,
                                                        const std::vector<GroupRecord>& records, ErrorCode error) {
    if (error != ErrorCode::NONE) return logger.warn("expired offsets of {} stay: {}", shard, protocol::name_of(error));
    for (const GroupRecord& record : records) {
      const auto* offset = std::get_if<OffsetRecord>(&record);
      if (offset == nullptr) continue;
      logger.info("offset of group {} for {} expired and was removed", offset->group, offset->partition.to_string());
      if (expired != nullptr) ++*expired;
    }
  };
  return cleanup;
}

// The timer only starts the writes, so a slow disk does not delay other timers.
void schedule_offset_expiry(Broker& broker, const std::shared_ptr<ShardTable>& table) {
  const MonotonicNs deadline = broker.clock().monotonic() + to_ns(broker.config().offsets_retention_check_interval_ms);
  broker.timers().schedule(deadline, [&broker, weak = std::weak_ptr(table)] {
    const std::shared_ptr<ShardTable> shards = weak.lock();
    if (!shards || shards->is_stopped()) return;
    const Cleanup expiry = expiry_cleanup(broker, nullptr);
    for (const auto& shard : shards->active_shards()) start_cleanup(*shard, expiry, broker.clock().now(), nullptr);
    schedule_offset_expiry(broker, shards);
  });
}

// Calls `visit` for every group. A shard's lock is released after every few groups, so that requests barely wait.
void visit_all_groups(const ShardTable& shards, const std::function<void(const GroupStore&, const Group&)>& visit) {
  constexpr std::size_t kGroupsPerLock = 16;
  for (const std::shared_ptr<Shard>& shard : shards.active_shards()) {
    std::optional<std::string> last_id;
    const auto visit_some = [&](const GroupStore& store) {
      auto next = last_id ? store.groups().upper_bound(*last_id) : store.groups().begin();
      for (std::size_t i = 0; i < kGroupsPerLock && next != store.groups().end(); ++i, ++next) {
        visit(store, next->second);
        last_id = next->first;
      }
      return next != store.groups().end();
    };
    for (bool has_more = true; has_more;) has_more = shard->read(visit_some);
  }
}

}  // namespace

Coordinator::Coordinator(Broker& broker)
    : broker_(broker),
      shards_(std::make_shared<ShardTable>(
          broker.partitions(),
          [&broker](std::shared_ptr<Partition> partition) { return make_local_shard(broker, std::move(partition)); },
          broker.logger())) {}

Coordinator::~Coordinator() {
  stop();
}

Result<void> Coordinator::start() {
  shards_->follow(*broker_.image());
  schedule_offset_expiry(broker_, shards_);
  return {};
}

void Coordinator::stop() {
  shards_->stop();
}

void Coordinator::partition_loaded(const metadata::Image& image) {
  shards_->follow(image);
}

void Coordinator::on_image(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) {
  shards_->follow(*after);
  std::set<std::string> deleted_topics;
  for (const auto& [name, topic] : before.topics) {
    if (!after->topics.contains(name)) deleted_topics.insert(name);
  }
  if (deleted_topics.empty()) return;
  Cleanup cleanup;
  cleanup.decide = [&](const GroupStore& store) { return decide_topic_deletion(store, deleted_topics); };
  cleanup.report = [this](const std::string& shard, const std::vector<GroupRecord>&, ErrorCode error) {
    if (error == ErrorCode::NONE) return;
    broker_.logger().warn("offsets of deleted topics stay in {}: {}", shard, protocol::name_of(error));
  };
  // The controller waits for this, so that a new topic of the same name cannot inherit the offsets after a crash.
  run_cleanup(*shards_, cleanup, broker_.clock().now());
}

std::size_t Coordinator::expire() {
  std::size_t expired = 0;
  run_cleanup(*shards_, expiry_cleanup(broker_, &expired), broker_.clock().now());
  return expired;
}

void Coordinator::join(const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done) {
  if (request.group_id.empty()) return done(join_error(ErrorCode::INVALID_GROUP_ID));
  if (request.session_timeout_ms < broker_.config().group_min_session_timeout_ms.value ||
      request.session_timeout_ms > broker_.config().group_max_session_timeout_ms.value) {
    return done(join_error(ErrorCode::INVALID_SESSION_TIMEOUT));
  }
  const ShardTable::Route route = shards_->find(request.group_id);
  if (!route.shard) return done(join_error(route.error));
  route.shard->run(request.group_id, [&](ShardState& state, Effects& effects) {
    state.classic.join(request, caller, std::move(done), effects);
  });
}

void Coordinator::sync(const protocol::SyncGroupRequest& request, const Caller& caller, SyncDone done) {
  if (caller.version >= 5 && (!request.protocol_type || !request.protocol_name)) {
    return done(sync_error(ErrorCode::INCONSISTENT_GROUP_PROTOCOL));
  }
  if (request.group_id.empty()) return done(sync_error(ErrorCode::INVALID_GROUP_ID));
  const ShardTable::Route route = shards_->find(request.group_id);
  if (!route.shard) return done(sync_error(route.error));
  route.shard->run(request.group_id,
                   [&](ShardState& state, Effects& effects) { state.classic.sync(request, std::move(done), effects); });
}

protocol::HeartbeatResponse Coordinator::heartbeat(const protocol::HeartbeatRequest& request) {
  if (request.group_id.empty()) return {.error_code = ErrorCode::INVALID_GROUP_ID};
  const ShardTable::Route route = shards_->find(request.group_id);
  // A member must not leave its group just because the group is still loading.
  if (route.error == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS) return {};
  if (!route.shard) return {.error_code = route.error};
  protocol::HeartbeatResponse response;
  route.shard->run(request.group_id, [&](ShardState& state, Effects& effects) {
    response.error_code = state.classic.heartbeat(request, effects);
  });
  return response;
}

void Coordinator::async_leave(const protocol::LeaveGroupRequest& request, const Caller& caller,
                              std::function<void(protocol::LeaveGroupResponse)> done) {
  if (request.group_id.empty()) return done({.error_code = ErrorCode::INVALID_GROUP_ID});
  const ShardTable::Route route = shards_->find(request.group_id);
  if (!route.shard) return done({.error_code = route.error});
  route.shard->run(request.group_id, [&](ShardState& state, Effects& effects) {
    protocol::LeaveGroupResponse response = state.classic.leave(request, caller, effects);
    // The members have left even if the write fails.
    effects.responses.emplace_back(
        [done = std::move(done), response = std::move(response)](ErrorCode) mutable { done(std::move(response)); });
  });
}

void Coordinator::async_commit(const protocol::OffsetCommitRequest& request, const Caller& caller,
                               std::function<void(protocol::OffsetCommitResponse)> done) {
  const TimestampMs now = broker_.clock().now();
  CommitDecision decision = decide_committed_partitions(request, caller.version, *broker_.image(),
                                                        broker_.config().offset_metadata_max_bytes, now);
  const ShardTable::Route route = shards_->find(request.group_id);
  if (!route.shard) {
    fail_all_partitions(decision.response, route.error);
    return done(std::move(decision.response));
  }
  route.shard->run(request.group_id, [&](ShardState& state, Effects& effects) {
    if (const ErrorCode error = check_committer(state.store, request, caller.version); error != ErrorCode::NONE) {
      fail_all_partitions(decision.response, error);
    } else {
      state.classic.keep_alive(request.group_id, request.member_id, effects);
      if (!decision.records.empty()) effects.writes.push_back(state.store.apply(std::move(decision.records), now));
    }
    effects.responses.emplace_back(
        [done = std::move(done), response = std::move(decision.response)](ErrorCode write_error) mutable {
          if (write_error != ErrorCode::NONE) fail_accepted_partitions(response, write_error);
          done(std::move(response));
        });
  });
}

void Coordinator::async_delete_offsets(const protocol::OffsetDeleteRequest& request,
                                       std::function<void(protocol::OffsetDeleteResponse)> done) {
  const auto image = broker_.image();
  const ShardTable::Route route = shards_->find(request.group_id);
  if (!route.shard) return done({.error_code = route.error});
  route.shard->run(request.group_id, [&](ShardState& state, Effects& effects) {
    OffsetDeletion deletion = decide_offset_deletion(state.store, request, *image);
    if (!deletion.records.empty()) {
      effects.writes.push_back(state.store.apply(std::move(deletion.records), broker_.clock().now()));
    }
    effects.responses.emplace_back(
        [done = std::move(done), response = std::move(deletion.response)](ErrorCode write_error) mutable {
          if (write_error != ErrorCode::NONE) response.error_code = write_error;
          done(std::move(response));
        });
  });
}

void Coordinator::async_delete_groups(const protocol::DeleteGroupsRequest& request,
                                      std::function<void(protocol::DeleteGroupsResponse)> done) {
  // Each shard fills in its own results, possibly on another thread, and the last one to finish responds.
  struct Gathered {
    protocol::DeleteGroupsResponse response;
    std::function<void(protocol::DeleteGroupsResponse)> done;
    std::atomic<std::size_t> unfinished = 1;  // the 1 stands for the loop that starts the deletions

    void finish_one() {
      if (--unfinished == 0) done(std::move(response));
    }
  };
  const auto gathered = std::make_shared<Gathered>();
  gathered->done = std::move(done);
  std::set<std::string_view> seen;
  for (const std::string& id : request.groups_names) {
    if (seen.insert(id).second) gathered->response.results.emplace_back().group_id = id;
  }
  for (auto& result : gathered->response.results) {
    const ShardTable::Route route = shards_->find(result.group_id);
    result.error_code = route.error;
    if (!route.shard) continue;
    ++gathered->unfinished;
    route.shard->run(result.group_id, [&](ShardState& state, Effects& effects) {
      if (const std::optional<UnservedType> type = state.store.preserved().unserved_type(result.group_id)) {
        broker_.logger().warn("group {} was not deleted: Cordwood does not serve {} groups; delete it under Kafka",
                              result.group_id, to_string(*type));
      }
      GroupDeletion deletion = decide_group_deletion(state.store, result.group_id);
      result.error_code = deletion.error;
      if (!deletion.records.empty()) {
        effects.writes.push_back(state.store.apply(std::move(deletion.records), broker_.clock().now()));
      }
      effects.responses.emplace_back([gathered, &result](ErrorCode write_error) {
        if (write_error != ErrorCode::NONE) result.error_code = write_error;
        gathered->finish_one();
      });
    });
  }
  gathered->finish_one();
}

protocol::LeaveGroupResponse Coordinator::leave(const protocol::LeaveGroupRequest& request, const Caller& caller) {
  return wait_for_response<protocol::LeaveGroupResponse>(
      *shards_, {&request.group_id, 1}, [&](auto done) { async_leave(request, caller, std::move(done)); });
}

protocol::OffsetCommitResponse Coordinator::commit(const protocol::OffsetCommitRequest& request, const Caller& caller,
                                                   std::shared_ptr<Partition>* /*waits_for*/) {
  return wait_for_response<protocol::OffsetCommitResponse>(
      *shards_, {&request.group_id, 1}, [&](auto done) { async_commit(request, caller, std::move(done)); });
}

protocol::OffsetDeleteResponse Coordinator::delete_offsets(const protocol::OffsetDeleteRequest& request) {
  return wait_for_response<protocol::OffsetDeleteResponse>(
      *shards_, {&request.group_id, 1}, [&](auto done) { async_delete_offsets(request, std::move(done)); });
}

protocol::DeleteGroupsResponse Coordinator::delete_groups(const protocol::DeleteGroupsRequest& request) {
  return wait_for_response<protocol::DeleteGroupsResponse>(
      *shards_, request.groups_names, [&](auto done) { async_delete_groups(request, std::move(done)); });
}

protocol::OffsetFetchResponse Coordinator::fetch(const protocol::OffsetFetchRequest& request, const Caller& caller) {
  if (caller.version < 8) {
    const ShardTable::Route route = shards_->find(request.group_id);
    if (!route.shard) return single_group_error(request, caller.version, route.error);
    return route.shard->read([&](const GroupStore& store) { return fetch_single_group(store.offsets(), request); });
  }
  const auto image = broker_.image();
  protocol::OffsetFetchResponse response;
  for (const auto& group : request.groups) {
    const ShardTable::Route route = shards_->find(group.group_id);
    if (!route.shard) {
      response.groups.push_back({.group_id = group.group_id, .error_code = route.error});
      continue;
    }
    response.groups.push_back(route.shard->read(
        [&](const GroupStore& store) { return fetch_listed_group(store.offsets(), group, caller.version, *image); }));
  }
  return response;
}

protocol::ListGroupsResponse Coordinator::list(const protocol::ListGroupsRequest& request) {
  if (!matches_list_filter(request.types_filter, "classic")) return {};
  if (shards_->is_loading(*broker_.image())) return {.error_code = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS};
  protocol::ListGroupsResponse response;
  for (const std::shared_ptr<Shard>& shard : shards_->active_shards()) {
    shard->read([&](const GroupStore& store) { list_groups(store, request.states_filter, response); });
  }
  return response;
}

protocol::DescribeGroupsResponse Coordinator::describe(const protocol::DescribeGroupsRequest& request,
                                                       const Caller& caller) {
  constexpr std::int32_t kAllGroupOperations = 3400;  // as returned by Kafka 4.4.0 without an authorizer
  protocol::DescribeGroupsResponse response;
  for (const std::string& id : request.groups) {
    auto& entry = response.groups.emplace_back();
    entry.group_id = id;
    if (request.include_authorized_operations) entry.authorized_operations = kAllGroupOperations;
    const ShardTable::Route route = shards_->find(id);
    entry.error_code = route.error;
    if (route.shard) route.shard->read([&](const GroupStore& store) { describe_group(store, caller.version, entry); });
  }
  return response;
}

std::vector<GroupView> Coordinator::view_all() const {
  std::vector<GroupView> views;
  visit_all_groups(*shards_, [&](const GroupStore& store, const Group& group) {
    views.push_back(view_group(store, group, WithMembers::no));
  });
  return views;
}

std::optional<GroupView> Coordinator::view(const std::string& id) const {
  const ShardTable::Route route = shards_->find(id);
  if (!route.shard) return std::nullopt;
  return route.shard->read([&](const GroupStore& store) -> std::optional<GroupView> {
    const Group* group = store.find(id);
    if (group == nullptr) return std::nullopt;
    return view_group(store, *group, WithMembers::yes);
  });
}

std::vector<CommittedView> Coordinator::view_committed(const TopicPartition& partition) const {
  std::vector<CommittedView> committed;
  visit_all_groups(*shards_, [&](const GroupStore& store, const Group& group) {
    if (const CommittedOffset* offset = store.offsets().find(group.id(), partition)) {
      committed.push_back({group.id(), offset->offset, offset->committed_at});
    }
  });
  return committed;
}

std::size_t Coordinator::count() const {
  std::size_t count = 0;
  for (const std::shared_ptr<Shard>& shard : shards_->active_shards()) {
    count += shard->read([](const GroupStore& store) { return store.groups().size(); });
  }
  return count;
}

}  // namespace cordwood::broker::groups
