#include "broker/share_fetch/partition/share_partition.h"

#include <algorithm>
#include <iterator>

#include "base/log.h"
#include "broker/share_fetch/partition/acknowledgement.h"
#include "broker/share_fetch/partition/window.h"
#include "protocol/error_text.h"

namespace cordwood::broker::share_fetch {
namespace {

constexpr DurationMs kStateWriteRetryDelay{1'000};

// Translates an error of the share coordinator into the one that Kafka's partition leader returns to its client.
Status client_status_of(const Status& status, std::string_view operation) {
  using enum protocol::ErrorCode;
  if (status.is_ok()) return {};
  const std::string message = fmt::format(
      "Error in {} state RPC. {}", operation,
      status.message && !status.message->empty() ? *status.message : protocol::default_message(status.error));
  switch (status.error) {
    case GROUP_ID_NOT_FOUND:
    case UNKNOWN_TOPIC_OR_PARTITION:
      return {status.error, message};
    case NOT_COORDINATOR:
    case COORDINATOR_NOT_AVAILABLE:
    case COORDINATOR_LOAD_IN_PROGRESS:
      return {COORDINATOR_NOT_AVAILABLE, message};
    case FENCED_LEADER_EPOCH:
    case FENCED_STATE_EPOCH:
      return {NOT_LEADER_OR_FOLLOWER, message};
    case SASL_AUTHENTICATION_FAILED:
    case UNSUPPORTED_VERSION:
      return {UNKNOWN_SERVER_ERROR, "Unable to complete operation due to server error."};
    default:
      return {UNKNOWN_SERVER_ERROR, message};
  }
}

// Whether no later write of this share partition can succeed either.
bool is_fencing_status(const Status& client_status) {
  using enum protocol::ErrorCode;
  const protocol::ErrorCode error = client_status.error;
  return error == NOT_LEADER_OR_FOLLOWER || error == GROUP_ID_NOT_FOUND || error == UNKNOWN_TOPIC_OR_PARTITION;
}

Status share_partition_is_fenced() {
  return {protocol::ErrorCode::NOT_LEADER_OR_FOLLOWER, "The share partition is fenced."};
}

}  // namespace

// The calls that a method collects under the lock, and makes after releasing it.
struct SharePartition::Effects {
  std::vector<Done> completed;
  Status status;  // for `completed`
  std::vector<std::pair<WaiterId, BoundFunction>> waiters;
  std::optional<share_state::PartitionState> write;
  std::vector<DeadLetters> dead_letters;
};

SharePartition::SharePartition(Environment environment, Identity identity, Settings settings)
    : environment_(std::move(environment)), identity_(std::move(identity)), settings_(settings) {}

SharePartition::~SharePartition() = default;

std::shared_ptr<SharePartition> SharePartition::open(Environment environment, Identity identity, Settings settings) {
  auto self = std::make_shared<SharePartition>(std::move(environment), std::move(identity), settings);
  self->environment_.persister->read(self->identity_.key, self->identity_.leader_epoch,
                                     [self](const Status& status, share_state::PartitionState state) {
                                       self->on_state_read(status, std::move(state));
                                     });
  return self;
}

std::string SharePartition::name() const {
  const share_state::Key& key = identity_.key;
  return fmt::format("{}-{}:{}-{}", key.group, key.topic_id.to_string(), identity_.topic, key.partition);
}

void SharePartition::on_state_read(const Status& status, share_state::PartitionState state) {
  if (!status.is_ok() || state.start_offset != share_state::kUninitializedOffset) {
    return finish_load(client_status_of(status, "read"), std::move(state));
  }
  configs::ShareOffsetReset reset;
  {
    const MutexLock lock(mu_);
    if (phase_ == Phase::fenced) return;
    reset = settings_.auto_offset_reset;
  }
  environment_.find_start_offset(
      reset, [self = shared_from_this(), state = std::move(state)](const Status& found, Offset offset) mutable {
        state.start_offset = offset;
        self->finish_load(found, std::move(state));
      });
}

void SharePartition::finish_load(const Status& status, share_state::PartitionState state) {
  Effects effects;
  std::optional<Error> corruption;
  {
    const MutexLock lock(mu_);
    if (phase_ == Phase::fenced) return;
    load_error_ = status;
    if (status.is_ok()) {
      if (auto window = Window::load(state.start_offset, std::move(state.batches), settings_.limits)) {
        window_ = std::make_unique<Window>(std::move(*window));
      } else {
        corruption = window.error();
        load_error_ = {protocol::ErrorCode::UNKNOWN_SERVER_ERROR, "Failed to initialize the share partition " + name()};
      }
    }
    state_epoch_ = state.state_epoch;
    phase_ = window_ ? Phase::active : Phase::fenced;
    effects.waiters.swap(waiters_);
    collect(effects);
  }
  if (corruption) environment_.logger->error("Cannot load the share partition {}: {}", name(), corruption->what);
  run(effects);
}

SharePartition::Phase SharePartition::phase() const {
  const MutexLock lock(mu_);
  return phase_;
}

Status SharePartition::load_error() const {
  const MutexLock lock(mu_);
  return load_error_;
}

bool SharePartition::is_read_committed() const {
  const MutexLock lock(mu_);
  return settings_.is_read_committed;
}

void SharePartition::set_settings(const Settings& settings) {
  Effects effects;
  {
    const MutexLock lock(mu_);
    // Fetches that wait for the last stable offset may be able to read further.
    if (settings.is_read_committed != settings_.is_read_committed) effects.waiters.swap(waiters_);
    settings_ = settings;
    if (window_) window_->set_limits(settings.limits);
    collect(effects);
  }
  run(effects);
}

std::optional<Offset> SharePartition::next_fetch_offset() {
  const auto position = fetch_position();
  return position ? std::optional(position->offset) : std::nullopt;
}

std::optional<FetchPosition> SharePartition::fetch_position() {
  Effects effects;
  std::optional<FetchPosition> position;
  {
    const MutexLock lock(mu_);
    if (phase_ != Phase::active) return std::nullopt;
    if (const auto offset = window_->next_fetch_offset()) {
      const WindowState& state = window_->state();
      position = {*offset, state.end(),
                  std::max<std::int64_t>(settings_.limits.max_record_locks - state.in_flight(), 0)};
    }
    collect(effects);
  }
  run(effects);
  return position;
}

Acquired SharePartition::acquire(const AcquireRequest& request) {
  Effects effects;
  Acquired acquired;
  {
    const MutexLock lock(mu_);
    if (phase_ != Phase::active) return {};
    acquired = window_->acquire(request, environment_.clock->monotonic());
    collect(effects);
  }
  run(effects);
  return acquired;
}

void SharePartition::move_log_start(Offset log_start_offset) {
  Effects effects;
  {
    const MutexLock lock(mu_);
    if (window_) window_->move_log_start(log_start_offset);
    collect(effects);
  }
  run(effects);
}

bool SharePartition::acknowledge(std::string_view member_id, std::span<const Acknowledgement> batches, Done done) {
  Effects effects;
  Window::Outcome outcome;
  {
    const MutexLock lock(mu_);
    if (phase_ == Phase::active) {
      outcome = window_->acknowledge(member_id, batches, environment_.clock->monotonic());
    } else if (!batches.empty()) {
      outcome.status = phase_ == Phase::fenced ? share_partition_is_fenced() : offsets_not_in_flight();
    }
    (outcome.needs_write ? queued_ : effects.completed).push_back(std::move(done));
    effects.status = std::move(outcome.status);
    collect(effects);
  }
  run(effects);
  return outcome.needs_write;
}

void SharePartition::release(std::string_view member_id, Done done) {
  Effects effects;
  {
    const MutexLock lock(mu_);
    const bool is_active = phase_ == Phase::active;
    if (is_active) window_->release(member_id);
    if (is_active && window_->has_unwritten_changes()) {
      queued_.push_back(std::move(done));
    } else {
      (is_active && is_writing_ ? writing_ : effects.completed).push_back(std::move(done));
    }
    collect(effects);
  }
  run(effects);
}

void SharePartition::on_written(const Status& status) {
  Effects effects;
  effects.status = client_status_of(status, "write");
  bool should_log = false;
  {
    const MutexLock lock(mu_);
    is_writing_ = false;
    effects.completed.swap(writing_);
    if (window_) {
      should_log = !status.is_ok() && !retry_at_ && phase_ == Phase::active;  // once for a series of failures
      window_->finish_write(status.is_ok() ? Window::WriteResult::stored : Window::WriteResult::failed);
      retry_at_.reset();
      if (!status.is_ok()) retry_at_ = environment_.clock->monotonic() + to_ns(kStateWriteRetryDelay);
      if (is_fencing_status(effects.status)) fence_with(effects.status, effects);
      if (phase_ == Phase::fenced && !status.is_ok()) window_.reset();
      collect(effects);
    }
  }
  if (should_log) {
    environment_.logger->warn("Cannot write the state of the share partition {}: {} {}", name(),
                              protocol::name_of(status.error), status.message.value_or(""));
  }
  run(effects);
}

void SharePartition::on_dead_letters_sent(const std::vector<DeadLetters>& letters) {
  Effects effects;
  {
    const MutexLock lock(mu_);
    if (window_) window_->finish_dead_letters(letters);
    collect(effects);
  }
  run(effects);
}

void SharePartition::on_timer(MonotonicNs deadline) {
  Effects effects;
  std::int64_t timed_out = 0;
  {
    const MutexLock lock(mu_);
    if (timer_deadline_ != deadline) return;  // cancelled too late
    timer_deadline_.reset();
    timed_out = window_->expire_locks(environment_.clock->monotonic());
    collect(effects);
  }
  if (timed_out > 0 && environment_.count_lock_timeouts) environment_.count_lock_timeouts(timed_out);
  run(effects);
}

void SharePartition::fence() {
  Effects effects;
  {
    const MutexLock lock(mu_);
    fence_with(share_partition_is_fenced(), effects);
  }
  run(effects);
}

void SharePartition::fence_with(const Status& status, Effects& effects) {
  phase_ = Phase::fenced;
  // A queued write could reach the share coordinator after a successor's read, and confirm what that one delivers
  // again.
  if (window_) window_->cancel_queued_changes();
  if (timer_deadline_) environment_.timers->cancel(timer_);
  timer_deadline_.reset();
  effects.status = status;
  std::ranges::move(std::exchange(queued_, {}), std::back_inserter(effects.completed));
  effects.waiters.swap(waiters_);
}

// Finds out what the window's last change calls for.
void SharePartition::collect(Effects& effects) {
  if (!window_) return;
  if (window_->take_wakeup() && !waiters_.empty()) effects.waiters.swap(waiters_);
  effects.dead_letters = window_->take_dead_letters();
  if (const auto deadline = window_->lock_deadline()) arm_timer(*deadline);

  if (is_writing_ || is_calling_persister_ || (queued_.empty() && !window_->has_unwritten_changes())) return;
  if (queued_.empty() && retry_at_ && environment_.clock->monotonic() < *retry_at_) return arm_timer(*retry_at_);
  is_writing_ = is_calling_persister_ = true;
  writing_.swap(queued_);
  effects.write = window_->take_write();
  effects.write->state_epoch = state_epoch_;
  effects.write->leader_epoch = identity_.leader_epoch;
}

// The timer is left alone when locks end early. Under load it therefore fires once per lock duration and finds nothing.
void SharePartition::arm_timer(MonotonicNs deadline) {
  if (phase_ == Phase::fenced || (timer_deadline_ && *timer_deadline_ <= deadline)) return;
  if (timer_deadline_) environment_.timers->cancel(timer_);
  timer_deadline_ = deadline;
  timer_ = environment_.timers->schedule(deadline, [weak = weak_from_this(), deadline] {
    if (const auto self = weak.lock()) self->on_timer(deadline);
  });
}

void SharePartition::run(Effects& effects) {
  // A callback may drop the last other reference.
  const auto self = effects.write || !effects.dead_letters.empty() ? shared_from_this() : nullptr;
  while (true) {
    for (const Done& done : effects.completed) done(effects.status);
    for (auto& [id, wake] : effects.waiters) wake();
    if (!effects.dead_letters.empty()) {
      environment_.send_dead_letters(effects.dead_letters,
                                     [self, letters = effects.dead_letters] { self->on_dead_letters_sent(letters); });
    }
    if (!effects.write) return;
    environment_.persister->write(identity_.key, std::move(*effects.write),
                                  [self](const Status& status) { self->on_written(status); });
    effects = {};
    const MutexLock lock(mu_);
    is_calling_persister_ = false;
    collect(effects);
  }
}

SharePartition::WaiterId SharePartition::add_waiter(BoundFunction wake) {
  const MutexLock lock(mu_);
  waiters_.emplace_back(++last_waiter_, std::move(wake));
  return last_waiter_;
}

void SharePartition::remove_waiter(WaiterId id) {
  BoundFunction removed;  // destroyed without the lock
  const MutexLock lock(mu_);
  const auto it = std::ranges::find(waiters_, id, &std::pair<WaiterId, BoundFunction>::first);
  if (it == waiters_.end()) return;
  removed = std::move(it->second);
  waiters_.erase(it);
}

std::optional<WindowSnapshot> SharePartition::snapshot() const {
  const MutexLock lock(mu_);
  return phase_ == Phase::active ? std::optional(window_->snapshot()) : std::nullopt;
}

SharePartition::InFlight SharePartition::in_flight() const {
  const MutexLock lock(mu_);
  if (phase_ != Phase::active) return {};
  const WindowState& state = window_->state();
  return {state.in_flight(), std::ranges::count_if(state.ranges, [](const auto& entry) {
            return entry.first == entry.second.batch_first;
          })};
}

}  // namespace cordwood::broker::share_fetch
