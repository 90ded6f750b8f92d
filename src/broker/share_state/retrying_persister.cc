#include "broker/share_state/retrying_persister.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace cordwood::broker::share_state {
namespace {

using protocol::ErrorCode;

constexpr DurationMs kPersisterWarningInterval{60'000};

std::string_view persister_call_name(Action action) {
  switch (action) {
    case Action::initialize:
      return "initialize state";
    case Action::read:
      return "read state";
    case Action::write:
      return "write state";
    case Action::read_summary:
      return "read state summary";
    case Action::remove:
      return "delete state";
  }
  std::unreachable();
}

}  // namespace

void RetryingPersister::initialize(const Key& key, std::int32_t state_epoch, Offset start_offset, Done done) {
  Command command{Action::initialize, key, {.state_epoch = state_epoch, .start_offset = start_offset}};
  attempt(std::make_shared<Call>(Call{std::move(command), std::move(done), nullptr}));
}

void RetryingPersister::read(const Key& key, std::int32_t leader_epoch, ReadDone done) {
  attempt(std::make_shared<Call>(Call{{Action::read, key, {.leader_epoch = leader_epoch}}, nullptr, std::move(done)}));
}

void RetryingPersister::write(const Key& key, PartitionState change, Done done) {
  attempt(std::make_shared<Call>(Call{{Action::write, key, std::move(change)}, std::move(done), nullptr}));
}

void RetryingPersister::read_summary(const Key& key, ReadDone done) {
  attempt(std::make_shared<Call>(Call{{Action::read_summary, key, {.leader_epoch = 0}}, nullptr, std::move(done)}));
}

void RetryingPersister::remove(const Key& key, Done done) {
  attempt(std::make_shared<Call>(Call{{Action::remove, key, {}}, std::move(done), nullptr}));
}

void RetryingPersister::Call::finish(Reply reply) const {
  if (read_done) return read_done(reply.status, std::move(reply.state));
  if (done) done(reply.status);
}

void RetryingPersister::attempt(std::shared_ptr<Call> call) {
  call->wake_ups_seen = wake_ups_.load();
  const Command& command = call->command;
  environment_.attempt(command,
                       [this, call = std::move(call)](Reply reply) { finish_or_retry(call, std::move(reply)); });
}

bool RetryingPersister::is_retriable(const Command& command, ErrorCode error) const {
  switch (error) {
    case ErrorCode::NOT_COORDINATOR:
    case ErrorCode::COORDINATOR_NOT_AVAILABLE:
    case ErrorCode::COORDINATOR_LOAD_IN_PROGRESS:
    case ErrorCode::NETWORK_EXCEPTION:
      return true;
    case ErrorCode::UNKNOWN_TOPIC_OR_PARTITION:
      return environment_.partition_exists(command.key);
    default:
      return false;
  }
}

void RetryingPersister::finish_or_retry(const std::shared_ptr<Call>& call, Reply reply) {
  if (is_retriable(call->command, reply.status.error)) {
    if (schedule_retry(call)) return;
    warn(call->command, reply.status);
    reply.status.message = fmt::format("Exhausted max retries to complete {} RPC without success.",
                                       persister_call_name(call->command.action));
  } else if (reply.status.error == ErrorCode::CLUSTER_AUTHORIZATION_FAILED) {
    warn(call->command, reply.status);
  }
  call->finish(std::move(reply));
}

bool RetryingPersister::schedule_retry(const std::shared_ptr<Call>& call) {
  const MonotonicNs now = environment_.clock.monotonic();
  if (!call->give_up_at) call->give_up_at = now + to_ns(kRetryTimeout);
  const MutexLock lock(mu_);
  if (is_stopped_ || now >= *call->give_up_at || waiting_.size() >= kMaxWaitingCommands) return false;
  // A retry_now() during the attempt has missed this call.
  const MonotonicNs due = call->wake_ups_seen == wake_ups_.load() ? now + to_ns(call->backoff) : now;
  call->backoff = std::min(call->backoff + call->backoff, kMaxBackoff);
  const std::uint64_t id = ++last_id_;
  const TimerId timer = environment_.timers.schedule(due, [weak = weak_from_this(), id] {
    if (const std::shared_ptr<RetryingPersister> self = weak.lock()) self->retry(id);
  });
  waiting_.emplace(id, Waiting{call, timer});
  return true;
}

void RetryingPersister::retry(std::uint64_t id) {
  std::shared_ptr<Call> call;
  {
    const MutexLock lock(mu_);
    const auto entry = waiting_.extract(id);
    if (entry.empty()) return;
    call = std::move(entry.mapped().call);
  }
  attempt(std::move(call));
}

std::map<std::uint64_t, RetryingPersister::Waiting> RetryingPersister::take_waiting() {
  const MutexLock lock(mu_);
  for (const auto& [id, waiting] : waiting_) environment_.timers.cancel(waiting.timer);
  return std::exchange(waiting_, {});
}

void RetryingPersister::retry_now() {
  ++wake_ups_;
  for (auto& [id, waiting] : take_waiting()) attempt(std::move(waiting.call));
}

void RetryingPersister::stop() {
  {
    const MutexLock lock(mu_);
    is_stopped_ = true;
  }
  for (const auto& [id, waiting] : take_waiting()) {
    waiting.call->finish({.status = {ErrorCode::COORDINATOR_NOT_AVAILABLE, "Share coordinator is not available."}});
  }
}

void RetryingPersister::warn(const Command& command, const Status& status) {
  const MonotonicNs now = environment_.clock.monotonic();
  {
    const MutexLock lock(mu_);
    if (is_stopped_ || now < next_warning_) return;
    next_warning_ = now + to_ns(kPersisterWarningInterval);
  }
  const std::string_view advice = status.error == ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                                      ? "Allow ClusterAction on the cluster for the principal of this broker"
                                      : "Check that __share_group_state has leaders and enough in-sync replicas";
  environment_.logger.warn("Cannot {} of share partition {:?}: {}. {}", persister_call_name(command.action),
                           command.key.to_string(), protocol::name_of(status.error), advice);
}

}  // namespace cordwood::broker::share_state
