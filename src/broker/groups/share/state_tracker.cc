#include "broker/groups/share/state_tracker.h"

#include <utility>

#include "broker/configs/groups/share_group_settings.h"
#include "broker/coordinator/operation.h"
#include "broker/groups/group_store.h"
#include "broker/groups/share/decisions.h"

namespace cordwood::broker::groups::share {

using coordinator::Operation;
using protocol::ErrorCode;

namespace {

coordinator::TimerName retry_timer_of(const Scope& scope) {
  return {scope.group_id, static_cast<int>(Timer::initialize_retry)};
}

}  // namespace

bool StateTracker::initialize_subscribed(const Scope& scope) {
  const Group& group = store_.share_groups().find_or_blank(scope.group_id);
  PartitionsByTopic missing = find_uninitialized(group, scope.image, Initializing::retry);
  if (missing.empty()) return true;
  if (requests_under_way_.contains(scope.group_id) || scope.operation.timer_deadline(retry_timer_of(scope))) {
    missing = find_uninitialized(group, scope.image, Initializing::wait);
    if (missing.empty()) return false;
  }

  StatePartitions state = group.state_partitions();
  StateRequests requests = to_state_requests(missing);
  for (StateRequest& request : requests) {
    request.state.state_epoch = group.epoch();
    request.state.start_offset = initial_start_offset(state, request.topic_id);
  }
  state.begin_initializing(missing);
  write(scope, std::move(state));
  send_after_commit(scope, std::move(missing), std::move(requests));
  return false;
}

void StateTracker::finish_initializing(const Scope& scope, PartitionsByTopic topics) {
  if (store_.share_groups().find(scope.group_id) == nullptr) return;
  StatePartitions state = state_of(scope.group_id);
  state.abandon_initializing(topics);
  std::erase_if(topics, [&](const auto& topic) { return scope.image.topic(topic.first) == nullptr; });
  state.finish_initializing(topics);
  if (state != state_of(scope.group_id)) write(scope, std::move(state));
}

void StateTracker::write(const Scope& scope, StatePartitions state) {
  if (!state.initializing.empty()) delay_retry(scope);
  scope.operation.write(store_, Record{scope.group_id, StatePartitionsChange{std::move(state)}});
}

void StateTracker::forget_topics(const std::set<Uuid>& topic_ids, Operation& operation) {
  const GroupTable& table = store_.share_groups();
  std::map<std::string, StatePartitions> remaining;
  for (const Uuid topic_id : topic_ids) {
    for (const std::string& group_id : table.groups_with_state(topic_id)) {
      remaining.try_emplace(group_id, state_of(group_id)).first->second.forget(topic_id);
    }
  }
  if (remaining.empty()) return;
  operation.allow_several_batches();
  for (auto& [group_id, state] : remaining) {
    operation.write(store_, Record{group_id, StatePartitionsChange{std::move(state)}});
  }
}

void StateTracker::after_load(const Scope& scope) {
  // In a cluster, a request of the previous coordinator may still arrive.
  if (environment_.is_cluster_member && !state_of(scope.group_id).initializing.empty()) delay_retry(scope);
}

const StatePartitions& StateTracker::state_of(const std::string& group_id) const {
  return store_.share_groups().find_or_blank(group_id).state_partitions();
}

// The timer does nothing. A heartbeat retries once it is not set any more.
void StateTracker::delay_retry(const Scope& scope) {
  const auto settings = configs::share_group_settings(environment_.config, scope.image, scope.group_id);
  const MonotonicNs deadline = environment_.clock.monotonic() + to_ns(settings.initialize_retry_interval_ms);
  scope.operation.set_timer(retry_timer_of(scope), deadline, [](Operation&) {});
}

void StateTracker::send_after_commit(const Scope& scope, PartitionsByTopic topics, StateRequests requests) {
  ++requests_under_way_[scope.group_id];
  const StateRequestsDone done = [this, shard = scope.operation.shard(), group_id = scope.group_id,
                                  topics = std::move(topics)](const StateRequests& results) {
    shard.run(group_id, [&](Operation& operation) {
      const auto image = environment_.image();
      on_initialized({group_id, *image, operation}, topics, results);
    });
  };
  scope.operation.when_done(
      [this, group_id = scope.group_id, requests = std::move(requests), done](ErrorCode error, Operation& operation) {
        if (error != ErrorCode::NONE) return end_request(group_id);
        operation.after_unlock([&persister = environment_.persister(), group_id, requests, done] {
          initialize_states(persister, group_id, requests, done);
        });
      });
}

void StateTracker::on_initialized(const Scope& scope, const PartitionsByTopic& topics, const StateRequests& results) {
  end_request(scope.group_id);
  const StateRequest* failure = find_failure(results);
  if (failure == nullptr) return finish_initializing(scope, topics);

  environment_.logger.warn(
      "share group {}: the share coordinator could not initialize {}-{}: {}{}; the next heartbeat tries again",
      scope.group_id, topics.at(failure->topic_id).topic_name, failure->partition,
      protocol::name_of(failure->status.error), failure->status.message ? " (" + *failure->status.message + ")" : "");
  StatePartitions state = state_of(scope.group_id);
  state.abandon_initializing(topics);
  if (state != state_of(scope.group_id)) write(scope, std::move(state));
}

void StateTracker::end_request(const std::string& group_id) {
  if (--requests_under_way_[group_id] == 0) requests_under_way_.erase(group_id);
}

}  // namespace cordwood::broker::groups::share
