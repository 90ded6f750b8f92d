#include "broker/groups/coordinator.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <map>
#include <set>
#include <span>
#include <utility>
#include <variant>

#include "broker/common/service_environment.h"
#include "broker/coordinator/runtime.h"
#include "broker/coordinator/topic_compression.h"
#include "broker/groups/classic/responses.h"
#include "broker/groups/consumer/regex_resolver.h"
#include "broker/groups/descriptions.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/offsets/deletion.h"
#include "broker/groups/offsets/offset_commit.h"
#include "broker/groups/offsets/offset_fetch.h"
#include "broker/groups/share/admin_dependencies.h"
#include "broker/groups/share/group_deletion.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

namespace {

using ShardOperation = coordinator::Operation;

std::shared_ptr<GroupRuntime> make_group_runtime(const ServiceEnvironment& env, const PartitionTable& partitions,
                                                 PartitionFlusher& flusher,
                                                 std::shared_ptr<const GroupEnvironment> environment) {
  coordinator::RuntimeOptions options{
      .topic = kOffsetsTopic,
      .contents = "groups",
      .shard = {.write_timeout = env.config.offsets_commit_timeout_ms,
                .compression = coordinator::topic_compression(env, "offsets.topic.compression.codec"),
                .base_sequence = 0}};
  return std::make_shared<GroupRuntime>(env, partitions, flusher, std::move(options),
                                        [environment = std::move(environment)](PartitionId, LeaderEpoch) {
                                          return std::make_unique<GroupShard>(environment);
                                        });
}

// Calls `start(done)` and blocks until `done(response)` is called. The request may write to the shards of `groups`.
template <class Response, class Start>
Response wait_for_response(const GroupRuntime& shards, std::span<const std::string> groups, Start start) {
  Response result;
  const auto responded = std::make_shared<std::promise<void>>();
  const std::future<void> response_arrived = responded->get_future();
  start([&result, responded](Response response) {
    result = std::move(response);
    responded->set_value();
  });
  for (const std::string& group : groups) {
    if (const GroupRuntime::Route route = shards.find(group); route.shard) route.shard->append_queued();
  }
  response_arrived.wait();
  return result;
}

// A deletion that the broker makes by itself, across all groups of a shard. The string is the name of the shard.
using GroupCleanup = std::function<void(GroupShard&, ShardOperation&, const std::string&)>;

// Cleans the active shards, and blocks until their writes have ended or timed out.
void run_cleanup(const std::vector<std::shared_ptr<coordinator::Shard>>& shards, const GroupCleanup& cleanup) {
  std::vector<std::future<void>> writes;
  for (const std::shared_ptr<coordinator::Shard>& shard : shards) {
    shard->run<GroupShard>(std::nullopt, [&](GroupShard& groups, ShardOperation& operation) {
      cleanup(groups, operation, shard->name());
      const auto written = std::make_shared<std::promise<void>>();
      writes.push_back(written->get_future());
      operation.respond([written](ErrorCode) { written->set_value(); });
    });
    shard->append_queued();
  }
  for (const std::future<void>& write : writes) write.wait();
}

// `expired` counts the offsets that were removed.
GroupCleanup expiry_cleanup(const ServiceEnvironment& env, std::shared_ptr<std::atomic<std::size_t>> expired) {
  const DurationMs retention{env.config.offsets_retention_minutes * 60'000};
  return [&env, retention, expired = std::move(expired)](GroupShard& groups, ShardOperation& operation,
                                                         const std::string& shard) {
    std::vector<StoreRecord> records = decide_expiry(groups.store, env.clock.now(), retention);
    operation.allow_several_batches();
    groups.write_tombstones(records, operation);
    operation.when_done([&env, expired, shard, records = std::move(records)](ErrorCode error, ShardOperation&) {
      Logger& logger = env.logger;
      if (error != ErrorCode::NONE)
        return logger.warn("removing expired offsets from {} failed with {}", shard, protocol::name_of(error));
      for (const StoreRecord& record : records) {
        const auto* offset = std::get_if<OffsetRecord>(&record);
        if (offset == nullptr) continue;
        logger.info("removed the expired offset of group {} for {}", offset->group, offset->partition.to_string());
        ++*expired;
      }
    });
  };
}

constexpr coordinator::TimerName kDeletionRetryTimer{.key = "", .member = "offsets of deleted topics"};
constexpr DurationMs kDeletionRetryBackoff{5'000};

// The image is read under the shard's lock, so it is at least as new as that of any commit in the shard.
std::vector<StoreRecord> missed_deletions(const ServiceEnvironment& env, const GroupShard& groups,
                                          const DeletedTopics& deleted) {
  return decide_missed_topic_deletions(groups.store, deleted, *env.image());
}

// Writes the tombstones, and tries again until the write succeeds or the shard is unloaded.
void delete_offsets_of_topics(const ServiceEnvironment& env, GroupShard& groups,
                              const std::vector<StoreRecord>& tombstones,
                              const std::shared_ptr<const DeletedTopics>& deleted, ShardOperation& operation) {
  operation.allow_several_batches();
  groups.write_tombstones(tombstones, operation);
  operation.when_done([&env, &groups, deleted](ErrorCode error, ShardOperation& later) {
    if (error == ErrorCode::NONE) return;
    const MonotonicNs deadline = env.clock.monotonic() + to_ns(kDeletionRetryBackoff);
    later.set_timer(kDeletionRetryTimer, deadline, [&env, &groups, deleted](ShardOperation& retry) {
      delete_offsets_of_topics(env, groups, missed_deletions(env, groups, *deleted), deleted, retry);
    });
  });
}

void warn_if_offsets_stay(Logger& logger, const std::string& shard, ShardOperation& operation) {
  operation.when_done([&logger, shard](ErrorCode error, ShardOperation&) {
    if (error == ErrorCode::NONE) return;
    logger.warn("removing the offsets of deleted topics from {} failed with {}", shard, protocol::name_of(error));
  });
}

// `topics` are those that `image` has just deleted, with their ids.
GroupCleanup topic_deletion_cleanup(const ServiceEnvironment& env, std::map<std::string, Uuid> topics,
                                    std::shared_ptr<const metadata::Image> image,
                                    std::shared_ptr<const DeletedTopics> deleted) {
  std::set<std::string> names;
  for (const auto& [name, id] : topics) names.insert(name);
  return [&env, topics = std::move(topics), names = std::move(names), image = std::move(image),
          deleted = std::move(deleted)](GroupShard& groups, ShardOperation& operation, const std::string& shard) {
    // If the write fails, only the id tells these offsets from those of a new topic of the same name.
    groups.store.assume_topic_ids(topics);
    delete_offsets_of_topics(env, groups, decide_topic_deletion(groups.store, names, *image), deleted, operation);
    warn_if_offsets_stay(env.logger, shard, operation);
  };
}

GroupCleanup missed_deletion_cleanup(const ServiceEnvironment& env, std::shared_ptr<const DeletedTopics> deleted) {
  return [&env, deleted = std::move(deleted)](GroupShard& groups, ShardOperation& operation, const std::string& shard) {
    delete_offsets_of_topics(env, groups, missed_deletions(env, groups, *deleted), deleted, operation);
    warn_if_offsets_stay(env.logger, shard, operation);
  };
}

// Starts the cleanup, now or when the shard has loaded, and does not wait for its write.
void start_cleanup(coordinator::Shard& shard, const GroupCleanup& cleanup) {
  shard.run_when_loaded([cleanup, name = shard.name()](coordinator::StateMachine& groups, ShardOperation& operation) {
    cleanup(static_cast<GroupShard&>(groups), operation, name);
  });
}

// A topic id is never reused, so this is safe in any shard and at any time.
void forget_topics_in_share_groups(const GroupRuntime& shards, std::set<Uuid> topic_ids) {
  if (topic_ids.empty()) return;
  const GroupCleanup cleanup = [ids = std::move(topic_ids)](GroupShard& groups, ShardOperation& operation,
                                                            const std::string& /*shard*/) {
    groups.share.on_topics_deleted(ids, operation);
  };
  for (const std::shared_ptr<coordinator::Shard>& shard : shards.all_shards()) start_cleanup(*shard, cleanup);
}

// Writes the tombstones of one group and its offsets, and passes the group's result to `done`.
void delete_group_records(GroupRuntime& shards, Logger& logger, const std::string& id,
                          std::function<void(ErrorCode)> done) {
  const auto decide = [&](GroupShard& groups, ShardOperation& operation) {
    if (groups.store.preserved().contains(id)) {
      logger.warn("group {} was not deleted: Cordwood cannot read all its records; use Kafka to delete it", id);
    }
    const GroupDeletion deletion = decide_group_deletion(groups.store, id);
    groups.write_tombstones(deletion.records, operation);
    return deletion.error;
  };
  shards.execute(id, decide, [done = std::move(done)](ErrorCode rejection, ErrorCode write_error) {
    done(write_error != ErrorCode::NONE ? write_error : rejection);
  });
}

// A share group first deletes its state in the share coordinator, because nothing would refer to that state afterwards.
void delete_group(const share::AdminDependencies& deps, const std::shared_ptr<GroupRuntime>& shards,
                  const std::string& id, std::function<void(ErrorCode)> done) {
  bool is_share_group = false;
  const ErrorCode error = shards->read(id, [&](const GroupShard& groups) {
    is_share_group = groups.store.type_of(id) == GroupType::share && !groups.store.preserved().contains(id);
  });
  if (error != ErrorCode::NONE) return done(error);
  if (!is_share_group) return delete_group_records(*shards, deps.env.logger, id, std::move(done));
  share::delete_persisted_state(
      deps, id,
      [&logger = deps.env.logger, weak = std::weak_ptr(shards), id, done = std::move(done)](ErrorCode result) {
        if (result != ErrorCode::NONE) return done(result);
        const std::shared_ptr<GroupRuntime> runtime = weak.lock();
        if (!runtime) return done(ErrorCode::NOT_COORDINATOR);
        delete_group_records(*runtime, logger, id, done);
      });
}

// The timer only starts the writes, so a slow disk does not delay other timers.
void schedule_offset_expiry(const ServiceEnvironment& env, const std::shared_ptr<GroupRuntime>& runtime,
                            const std::shared_ptr<const DeletedTopics>& deleted) {
  const MonotonicNs deadline = env.clock.monotonic() + to_ns(env.config.offsets_retention_check_interval_ms);
  env.timers.schedule(deadline, [&env, weak = std::weak_ptr(runtime), deleted] {
    const std::shared_ptr<GroupRuntime> shards = weak.lock();
    if (!shards || shards->is_stopped()) return;
    const GroupCleanup expiry = expiry_cleanup(env, std::make_shared<std::atomic<std::size_t>>());
    for (const auto& shard : shards->active_shards()) {
      start_cleanup(*shard, missed_deletion_cleanup(env, deleted));
      start_cleanup(*shard, expiry);
    }
    schedule_offset_expiry(env, shards, deleted);
  });
}

// Returns the id that follows `last` among the groups of all types, or the first one.
std::optional<std::string> next_group_id(const GroupStore& store, const std::optional<std::string>& last) {
  std::optional<std::string> next;
  const auto consider = [&](const auto& groups) {
    const auto found = last ? groups.upper_bound(*last) : groups.begin();
    if (found != groups.end() && (!next || found->first < *next)) next = found->first;
  };
  consider(store.groups());
  store.for_each_table([&](GroupType, const auto& table) { consider(table.groups()); });
  return next;
}

// Calls `visit` for every group id. A shard's lock is released after every few groups, so that requests barely wait.
void visit_all_groups(const GroupRuntime& shards,
                      const std::function<void(const GroupStore&, const std::string&)>& visit) {
  constexpr std::size_t kGroupsPerLock = 16;
  for (const std::shared_ptr<coordinator::Shard>& shard : shards.active_shards()) {
    std::optional<std::string> id;
    const auto visit_some = [&](const GroupShard& groups) {
      for (std::size_t i = 0; i < kGroupsPerLock; ++i) {
        id = next_group_id(groups.store, id);
        if (!id) return false;
        visit(groups.store, *id);
      }
      return true;
    };
    for (bool has_more = true; has_more;) has_more = shard->read<GroupShard>(visit_some);
  }
}

std::optional<GroupView> view_with_current_offsets(const GroupStore& store, const std::string& id,
                                                   WithMembers with_members, const metadata::Image& image) {
  std::optional<GroupView> view = view_group(store, id, with_members);
  if (!view) return view;
  std::erase_if(view->offsets, [&](const auto& shown) {
    return is_outdated(*store.offsets().find(id, shown.partition), image.topic(shown.partition.topic).get());
  });
  return view;
}

}  // namespace

Coordinator::Coordinator(const ServiceEnvironment& env, ClusterRole& role, const PartitionTable& partitions,
                         PartitionFlusher& flusher, share_state::Coordinator& share_coordinator)
    : env_(env),
      role_(role),
      features_(env, role),
      environment_(make_shard_environment(env, role, share_coordinator.persister())),
      deleted_topics_(std::make_shared<DeletedTopics>()),
      shards_(make_group_runtime(env, partitions, flusher, environment_)),
      share_admin_(new share::AdminDependencies{env, role, partitions, *shards_, share_coordinator}) {
  metrics::Registry& registry = env.metrics;
  environment_->classic.rebalances = &registry.add_counter(
      {"cordwood_classic_group_rebalances_total", "Completed join phases of classic groups.", {}});
  environment_->offset_commits = &registry.add_counter(
      {"cordwood_group_offset_commits_total", "Offsets accepted by OffsetCommit and TxnOffsetCommit.", {}});
}

Coordinator::~Coordinator() {
  stop();
}

Result<void> Coordinator::start() {
  features_.reload();
  environment_->consumer.regex_resolver->note_new_topics(*env_.image());
  if (role_.has_followers()) {
    follow_leadership(*env_.image());
    schedule_offset_expiry(env_, shards_, deleted_topics_);
    return {};
  }
  shards_->start(*env_.image());
  environment_->has_started = true;
  UnservedGroups unserved;
  shards_->read_all([&](const GroupShard& groups) { unserved.merge(groups.store.preserved().all()); });
  if (!unserved.empty()) env_.logger.warn("{}", unserved_groups_warning(unserved));
  schedule_offset_expiry(env_, shards_, deleted_topics_);
  return {};
}

void Coordinator::stop() {
  shards_->stop();
  shards_->run_on_all([](GroupShard& groups, ShardOperation& operation) { groups.stop_waiting(operation); });
}

void Coordinator::partition_loaded(const metadata::Image& image) {
  if (role_.can_fail_over()) {
    follow_leadership(image);
  } else {
    shards_->follow(image);
  }
}

std::vector<std::shared_ptr<coordinator::Shard>> Coordinator::follow_leadership(const metadata::Image& image) {
  const std::vector<std::shared_ptr<coordinator::Shard>> before = shards_->all_shards();
  shards_->follow(image);
  std::vector<std::shared_ptr<coordinator::Shard>> kept;
  for (const std::shared_ptr<coordinator::Shard>& shard : shards_->all_shards()) {
    if (std::ranges::find(before, shard) != before.end()) {
      kept.push_back(shard);
    } else {
      start_cleanup(*shard, missed_deletion_cleanup(env_, deleted_topics_));
    }
  }
  return kept;
}

void Coordinator::apply(const metadata::ImageChange& change) {
  const std::shared_ptr<const metadata::Image>& after = change.after;
  features_.raisable().on_image(change.before, *after);
  if (!change.delta.created_topics.empty()) environment_->consumer.regex_resolver->note_new_topics(*after);
  std::set<Uuid> deleted_ids;
  for (const auto& [name, id] : change.delta.deleted_topics) {
    deleted_ids.insert(id);
    deleted_topics_->add(name, id);
  }
  const bool has_deletions = !change.delta.deleted_topics.empty();
  const GroupCleanup cleanup = topic_deletion_cleanup(env_, change.delta.deleted_topics, after, deleted_topics_);
  if (role_.has_followers()) {
    // The writes wait for followers, which may need this broker's next image, so the metadata thread must not wait.
    // A new shard is left out: its previous coordinator may have accepted commits for a new topic of the same name.
    for (const std::shared_ptr<coordinator::Shard>& shard : follow_leadership(*after)) {
      if (has_deletions) start_cleanup(*shard, cleanup);
    }
    return forget_topics_in_share_groups(*shards_, std::move(deleted_ids));
  }
  shards_->follow(*after);
  if (!has_deletions) return;
  forget_topics_in_share_groups(*shards_, std::move(deleted_ids));
  std::vector<std::shared_ptr<coordinator::Shard>> active;
  for (const std::shared_ptr<coordinator::Shard>& shard : shards_->all_shards()) {
    if (shard->status() == coordinator::Shard::Status::active) {
      active.push_back(shard);
    } else {
      start_cleanup(*shard, cleanup);
    }
  }
  // The controller waits for this, so that a new topic of the same name cannot inherit the offsets after a crash.
  run_cleanup(active, cleanup);
}

std::size_t Coordinator::expire() {
  const auto expired = std::make_shared<std::atomic<std::size_t>>();
  run_cleanup(shards_->active_shards(), expiry_cleanup(env_, expired));
  return *expired;
}

void Coordinator::join(const protocol::JoinGroupRequest& request, const Caller& caller, JoinDone done) {
  if (request.group_id.empty()) return done(join_error(ErrorCode::INVALID_GROUP_ID, request.member_id));
  if (request.session_timeout_ms < env_.config.group_min_session_timeout_ms.value ||
      request.session_timeout_ms > env_.config.group_max_session_timeout_ms.value) {
    return done(join_error(ErrorCode::INVALID_SESSION_TIMEOUT, request.member_id));
  }
  const ErrorCode error = shards_->run(request.group_id, [&](GroupShard& groups, ShardOperation& operation) {
    groups.join(request, caller, std::exchange(done, nullptr), operation);
  });
  if (error != ErrorCode::NONE) done(join_error(error));
}

void Coordinator::sync(const protocol::SyncGroupRequest& request, const Caller& caller, SyncDone done) {
  if (caller.version >= 5 && (!request.protocol_type || !request.protocol_name)) {
    return done(sync_error(ErrorCode::INCONSISTENT_GROUP_PROTOCOL));
  }
  if (request.group_id.empty()) return done(sync_error(ErrorCode::INVALID_GROUP_ID));
  const ErrorCode error = shards_->run(request.group_id, [&](GroupShard& groups, ShardOperation& operation) {
    groups.sync(request, std::exchange(done, nullptr), operation);
  });
  if (error != ErrorCode::NONE) done(sync_error(error));
}

protocol::HeartbeatResponse Coordinator::heartbeat(const protocol::HeartbeatRequest& request) {
  if (request.group_id.empty()) return {.error_code = ErrorCode::INVALID_GROUP_ID};
  protocol::HeartbeatResponse response;
  const ErrorCode error = shards_->run(request.group_id, [&](GroupShard& groups, ShardOperation& operation) {
    response.error_code = groups.heartbeat(request, operation);
  });
  // A member must not leave its group just because the group is still loading.
  if (error == ErrorCode::NOT_COORDINATOR) response.error_code = error;
  return response;
}

void Coordinator::async_leave(const protocol::LeaveGroupRequest& request, const Caller& caller,
                              std::function<void(protocol::LeaveGroupResponse)> done) {
  if (request.group_id.empty()) return done({.error_code = ErrorCode::INVALID_GROUP_ID});
  const ErrorCode error = shards_->run(request.group_id, [&](GroupShard& groups, ShardOperation& operation) {
    groups.leave(request, caller, std::exchange(done, nullptr), operation);
  });
  if (error != ErrorCode::NONE) done({.error_code = error});
}

void Coordinator::async_commit(const protocol::OffsetCommitRequest& request, const Caller& caller,
                               std::function<void(protocol::OffsetCommitResponse)> done) {
  auto decision = decide_committed_partitions(request, caller, *env_.image(), env_.config.offset_metadata_max_bytes,
                                              env_.clock.now());
  if (!decision.commit) return done(std::move(decision.response));
  shards_->execute(
      request.group_id,
      [&](GroupShard& groups, ShardOperation& operation) { return groups.commit_offsets(*decision.commit, operation); },
      [done = std::move(done), response = std::move(decision.response)](ErrorCode rejection,
                                                                        ErrorCode write_error) mutable {
        fail_valid_partitions(response, write_error != ErrorCode::NONE ? write_error : rejection);
        done(std::move(response));
      });
}

void Coordinator::complete_transaction(PartitionId partition, const TxnMarker& marker,
                                       std::function<void(ErrorCode)> done) {
  const GroupRuntime::Route route = shards_->find(partition);
  if (!route.shard) return done(route.error);
  route.shard->end_transaction(marker, std::move(done));
}

void Coordinator::async_delete_offsets(const protocol::OffsetDeleteRequest& request,
                                       std::function<void(protocol::OffsetDeleteResponse)> done,
                                       const TopicFilter& may_use_topic) {
  const auto image = env_.image();
  shards_->execute(
      request.group_id,
      [&](GroupShard& groups, ShardOperation& operation) {
        OffsetDeletion deletion = decide_offset_deletion(groups.store, request, may_use_topic, *image);
        groups.write_tombstones(deletion.records, operation);
        return std::move(deletion.response);
      },
      [done = std::move(done)](protocol::OffsetDeleteResponse response, ErrorCode error) {
        done(error == ErrorCode::NONE ? std::move(response) : protocol::OffsetDeleteResponse{.error_code = error});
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
    ++gathered->unfinished;
    delete_group(*share_admin_, shards_, result.group_id, [gathered, &result](ErrorCode error) {
      result.error_code = error;
      gathered->finish_one();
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
  const auto image = env_.image();
  protocol::OffsetFetchResponse response;
  if (caller.version < 8) {
    const ErrorCode error = shards_->read(request.group_id, [&](const GroupShard& groups) {
      response = fetch_single_group(groups.store, request, caller, *image);
    });
    if (error != ErrorCode::NONE) return single_group_error(request, caller.version, error);
    return response;
  }
  for (const auto& group : request.groups) {
    const ErrorCode error = shards_->read(group.group_id, [&](const GroupShard& groups) {
      response.groups.push_back(fetch_listed_group(groups.store, request, group, caller, *image));
    });
    if (error != ErrorCode::NONE) response.groups.push_back({.group_id = group.group_id, .error_code = error});
  }
  return response;
}

protocol::ListGroupsResponse Coordinator::list(const protocol::ListGroupsRequest& request) {
  if (shards_->is_loading(*env_.image())) return {.error_code = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS};
  protocol::ListGroupsResponse response;
  shards_->read_all([&](const GroupShard& groups) { list_groups(groups.store, request, response); });
  return response;
}

protocol::DescribeGroupsResponse Coordinator::describe(const protocol::DescribeGroupsRequest& request,
                                                       const Caller& caller) {
  constexpr std::int32_t kAllGroupOperations = 3400;  // as returned by Kafka 4.4.0 without an authorizer
  protocol::DescribeGroupsResponse response;
  for (const std::string& id : request.groups) {
    auto& entry = response.groups.emplace_back();
    entry.group_id = id;
    const ErrorCode error =
        shards_->read(id, [&](const GroupShard& groups) { describe_group(groups.store, caller.version, entry); });
    if (error != ErrorCode::NONE) entry.error_code = error;
    if (request.include_authorized_operations && entry.error_code == ErrorCode::NONE) {
      entry.authorized_operations = kAllGroupOperations;
    }
  }
  return response;
}

std::vector<GroupView> Coordinator::view_all() const {
  const auto image = env_.image();
  std::vector<GroupView> views;
  visit_all_groups(*shards_, [&](const GroupStore& store, const std::string& id) {
    views.push_back(*view_with_current_offsets(store, id, WithMembers::no, *image));
  });
  return views;
}

std::optional<GroupView> Coordinator::view(const std::string& id) const {
  const GroupRuntime::Route route = shards_->find(id);
  if (!route.shard) return std::nullopt;
  const auto image = env_.image();
  return route.shard->read<GroupShard>(
      [&](const GroupShard& groups) { return view_with_current_offsets(groups.store, id, WithMembers::yes, *image); });
}

std::vector<CommittedView> Coordinator::view_committed(const TopicPartition& partition) const {
  const auto topic = env_.image()->topic(partition.topic);
  std::vector<CommittedView> committed;
  visit_all_groups(*shards_, [&](const GroupStore& store, const std::string& id) {
    const CommittedOffset* offset = store.offsets().find(id, partition);
    if (offset != nullptr && !is_outdated(*offset, topic.get())) {
      committed.push_back({id, offset->offset, offset->committed_at});
    }
  });
  return committed;
}

void Coordinator::visit_positions(const std::function<void(const GroupPositions&)>& visit) const {
  const auto image = env_.image();
  std::vector<std::pair<PartitionId, Offset>> positions;
  visit_all_groups(*shards_, [&](const GroupStore& store, const std::string& id) {
    const OffsetStore::GroupOffsets& offsets = store.offsets().of_group(id);
    const bool has_members = store.has_members(id);
    for (auto entry = offsets.begin(); entry != offsets.end();) {
      const std::string& name = entry->first.topic;
      const auto topic = image->topic(name);
      positions.clear();
      for (; entry != offsets.end() && entry->first.topic == name; ++entry) {
        const auto& [partition, committed] = *entry;
        if (!topic || !topic->partitions.contains(partition.partition) || is_outdated(committed, topic.get())) continue;
        if (committed.offset >= Offset{0}) positions.emplace_back(partition.partition, committed.offset);
      }
      if (!positions.empty()) visit({id, name, has_members, positions});
    }
  });
}

PartitionId Coordinator::partition_for(std::string_view group_id) const {
  const std::int32_t partitions = shards_->partition_count();
  return partition_of(group_id, partitions > 0 ? partitions : env_.config.offsets_topic_num_partitions);
}

std::size_t Coordinator::count() const {
  std::size_t count = 0;
  shards_->read_all([&](const GroupShard& groups) { count += groups.store.group_count(); });
  return count;
}

}  // namespace cordwood::broker::groups
