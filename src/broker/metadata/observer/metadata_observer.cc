#include "broker/metadata/observer/metadata_observer.h"

#include <fmt/format.h>

#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "broker/metadata/observer/active_controller.h"
#include "broker/metadata/observer/controller_check.h"
#include "broker/metadata/observer/metadata_replica.h"
#include "broker/metadata/observer/quorum_fetcher.h"

namespace cordwood::broker::metadata {
namespace {

constexpr DurationMs kObserverMaintenanceInterval{60'000};

MetadataReplicaOptions replica_options(const Config& config, const ObserverOptions& observer) {
  MetadataReplicaOptions options{.metadata_dir = observer.metadata_dir,
                                 .log = {config.metadata_log_segment_bytes,
                                         config.metadata_log_segment_ms,
                                         {config.metadata_max_retention_bytes, config.metadata_max_retention_ms}},
                                 .snapshot_after_bytes = config.metadata_log_max_record_bytes_between_snapshots,
                                 .snapshot_after_ms = config.metadata_log_max_snapshot_interval_ms,
                                 .on_local_copy_applied = observer.on_local_copy_applied};
  for (const ControllerAddress& controller : config.controllers) {
    if (controller.id) options.static_voters.push_back(*controller.id);
  }
  return options;
}

}  // namespace

// Connects the QuorumFetcher on the control loop with the MetadataReplica on the metadata thread.
class MetadataObserver::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(storage::LogEnvironment environment, const Config& config, protocol::ClientLoop& loop, ObserverOptions options)
      : environment_(std::move(environment)),
        options_(std::move(options)),
        replica_options_(replica_options(config, options_)),
        member_{.node_id = config.node_id, .metadata_dir = options_.metadata_dir, .log_dirs = config.log_dirs},
        loop_(loop),
        fetcher_(*environment_.clock, *environment_.logger, loop, controller_,
                 {.node_id = config.node_id,
                  .cluster_id = options_.cluster_id,
                  .directory_id = options_.metadata_directory_id,
                  .controllers = config.controllers,
                  .request_timeout = config.controller_quorum_request_timeout_ms,
                  .retry_backoff = config.controller_quorum_retry_backoff_ms,
                  .fetch_max_bytes = config.controller_quorum_fetch_max_bytes,
                  .snapshot_max_bytes = config.controller_quorum_fetch_snapshot_max_bytes,
                  .sink =
                      [this](FetchedMetadata fetched) {
                        post([this, fetched = std::move(fetched)] { return store(fetched); });
                      },
                  .on_fatal = [this](const Error& error) { on_fetcher_failure(error); }}),
        own_thread_(options_.executor != nullptr ? nullptr
                                                 : std::make_unique<ThreadExecutor>(*environment_.clock, "metadata")),
        executor_(own_thread_ ? *own_thread_ : *options_.executor) {}

  void find_controller() {
    loop_.post([this] { fetcher_.start(); });
  }

  void start(std::optional<std::int64_t> broker_epoch) {
    if (!started_.exchange(true)) post([this, broker_epoch] { return begin(broker_epoch); });
  }

  // Returns the replica, which the metadata thread does not use any more. It is null if it is not open.
  std::unique_ptr<MetadataReplica> stop() {
    stopped_ = true;
    if (own_thread_) own_thread_->stop();
    const MutexLock lock(task_mu_);
    return std::move(replica_);
  }

  // Runs `task` on the metadata thread. An error stops the observer.
  void post(std::function<Result<void>()> task) { executor_.post(guarded(std::move(task))); }

  std::shared_ptr<const Image> image() const {
    const MutexLock lock(mu_);
    return published_;
  }
  std::shared_ptr<const storage::PartitionLog> log() const {
    const MutexLock lock(mu_);
    return log_;
  }
  void add_listener(ChangeListener listener) {
    const MutexLock lock(mu_);
    listeners_.push_back(std::move(listener));
  }
  std::int64_t applied_offset() const { return applied_offset_; }
  TimestampMs applied_timestamp() const { return applied_timestamp_; }
  bool has_found_older_controller() const { return has_found_older_controller_; }
  const ObserverOptions& options() const { return options_; }
  ActiveController& controller() { return controller_; }

 private:
  // An executor that was passed in may outlive the observer.
  std::function<void()> guarded(std::function<Result<void>()> task) {
    return [weak = weak_from_this(), task = std::move(task)] {
      const std::shared_ptr<Impl> self = weak.lock();
      if (!self) return;
      const MutexLock lock(self->task_mu_);
      if (self->stopped_) return;
      if (const Result<void> done = task(); !done) self->fail(done.error());
    };
  }

  Result<void> begin(std::optional<std::int64_t> broker_epoch) {
    ControllerCheck::Member member = member_;
    member.broker_epoch = broker_epoch;
    check_ = TRY(ControllerCheck::open(environment_, std::move(member)));
    const std::optional<ReplicaPosition> earlier = check_->position_to_verify();
    if (!earlier) return open_replica();
    loop_.post([this, position = *earlier] { fetcher_.resume(position); });
    return {};
  }

  Error found_older_controller(const Error& error) {
    has_found_older_controller_ = true;
    return error;
  }

  // The fetcher's only Errc::corrupt is a quorum whose epoch is lower than ours.
  void on_fetcher_failure(const Error& error) {
    if (error.code != Errc::corrupt) return report_fatal(error);
    report_fatal(found_older_controller(
        {error.code, fmt::format("{}. {}", error.what, older_controller_remedy(options_.metadata_dir))}));
  }

  Result<void> open_replica() {
    replica_ = TRY(MetadataReplica::open(environment_, replica_options_));
    {
      const MutexLock lock(mu_);
      log_ = replica_->log().log();
    }
    loop_.post([this, position = replica_->position(), image = replica_->image()] {
      fetcher_.set_voters(image->voters);
      fetcher_.restart(position);
    });
    schedule_maintenance();
    return {};
  }

  Result<void> store(const FetchedMetadata& fetched) {
    if (!replica_) {
      const Result<void> verified = check_->verify(fetched);
      return verified ? open_replica() : Result<void>(found_older_controller(verified.error()));
    }
    const MetadataReplica::Outcome outcome = TRY(replica_->handle(fetched));
    // The next fetch overlaps with the listeners.
    loop_.post([this, outcome, position = replica_->position()] {
      outcome == MetadataReplica::Outcome::accepted ? fetcher_.resume(position) : fetcher_.resume_later(position);
    });
    if (replica_->has_caught_up()) TRY(publish());
    return replica_->write_snapshot_if_due();
  }

  Result<void> publish() {
    const std::shared_ptr<const Image> after = replica_->image();
    const std::shared_ptr<const Image> before = image();
    if (after != before) {
      TRY(check_cluster_features(*after));
      if (before->metadata_version() == 0 && !TRY(may_publish_first(*after))) return {};
      TRY(check_->remember(*after, replica_->last_applied_batch()));
      const std::shared_ptr<const ImageDelta> delta = replica_->delta_since(before);
      if (delta->voters) loop_.post([this, voters = *delta->voters] { fetcher_.set_voters(voters); });
      std::vector<ChangeListener> listeners;
      {
        const MutexLock lock(mu_);
        published_ = after;
        listeners = listeners_;
      }
      for (const ChangeListener& listener : listeners) listener({*before, after, *delta});
    }
    applied_offset_ = replica_->applied_end().value - 1;
    applied_timestamp_ = replica_->applied_timestamp();
    if (after != before && options_.on_published) options_.on_published();
    return {};
  }

  Result<bool> may_publish_first(const Image& image) {
    const Result<ControllerCheck::Verdict> verdict = check_->check_first_image(image);
    if (!verdict) return found_older_controller(verdict.error());
    if (*verdict == ControllerCheck::Verdict::go_on || !options_.skip_producer_ids) return true;
    options_.skip_producer_ids();
    return false;
  }

  void schedule_maintenance() {
    executor_.schedule(environment_.clock->monotonic() + to_ns(kObserverMaintenanceInterval), guarded([this] {
                         schedule_maintenance();
                         return replica_->maintain();
                       }));
  }

  void fail(const Error& error) {
    stopped_ = true;
    if (replica_) std::exchange(replica_, nullptr)->log().close_abruptly();
    const char* advice = error.code == Errc::unsupported ? ". Upgrade Cordwood to a release that supports it" : "";
    report_fatal({error.code, fmt::format("cannot follow the cluster's metadata: {}{}", error.message(), advice)});
  }

  void report_fatal(const Error& error) {
    if (!reported_fatal_.exchange(true) && options_.on_fatal) options_.on_fatal(error);
  }

  const storage::LogEnvironment environment_;
  const ObserverOptions options_;
  const MetadataReplicaOptions replica_options_;
  const ControllerCheck::Member member_;
  protocol::ClientLoop& loop_;
  ActiveController controller_;
  QuorumFetcher fetcher_;

  std::atomic<bool> started_ = false;
  std::atomic<bool> stopped_ = false;
  std::atomic<bool> reported_fatal_ = false;
  std::atomic<bool> has_found_older_controller_ = false;
  std::atomic<std::int64_t> applied_offset_ = -1;
  std::atomic<TimestampMs> applied_timestamp_ = TimestampMs{0};

  // The metadata thread holds it while it runs a task, so that stop() can wait for that task. It protects the two
  // fields after it.
  Mutex task_mu_;
  std::optional<ControllerCheck> check_;
  std::unique_ptr<MetadataReplica> replica_;  // null until check_ has verified the controller

  mutable Mutex mu_;
  std::shared_ptr<const Image> published_ GUARDED_BY(mu_) = std::make_shared<const Image>();
  std::shared_ptr<const storage::PartitionLog> log_ GUARDED_BY(mu_);
  std::vector<ChangeListener> listeners_ GUARDED_BY(mu_);

  std::unique_ptr<ThreadExecutor> own_thread_;
  Executor& executor_;
};

Result<std::unique_ptr<MetadataObserver>> MetadataObserver::open(storage::LogEnvironment environment,
                                                                 const Config& config,
                                                                 protocol::ClientLoop& control_loop,
                                                                 ObserverOptions options) {
  if (config.controllers.empty()) {
    return Error{Errc::invalid,
                 "a cluster member needs controller.quorum.bootstrap.servers or controller.quorum.voters"};
  }
  auto impl = std::make_shared<Impl>(std::move(environment), config, control_loop, std::move(options));
  impl->find_controller();
  return std::unique_ptr<MetadataObserver>(new MetadataObserver(std::move(impl)));
}

MetadataObserver::MetadataObserver(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

MetadataObserver::~MetadataObserver() {
  if (const std::unique_ptr<MetadataReplica> replica = impl_->stop()) replica->log().close_abruptly();
}

void MetadataObserver::start() {
  impl_->start(std::nullopt);
}

void MetadataObserver::start(std::int64_t broker_epoch) {
  impl_->start(broker_epoch);
}

bool MetadataObserver::has_found_older_controller() const {
  return impl_->has_found_older_controller();
}

Result<void> MetadataObserver::close() {
  const std::unique_ptr<MetadataReplica> replica = impl_->stop();
  return replica ? replica->log().close_cleanly() : Result<void>();
}

TimestampMs MetadataObserver::applied_timestamp() const {
  return impl_->applied_timestamp();
}

std::int64_t MetadataObserver::applied_offset() const {
  return impl_->applied_offset();
}
ActiveController& MetadataObserver::active_controller() {
  return impl_->controller();
}
std::shared_ptr<const Image> MetadataObserver::image() const {
  return impl_->image();
}
const std::string& MetadataObserver::cluster_id() const {
  return impl_->options().cluster_id;
}
std::int32_t MetadataObserver::epoch() const {
  return impl_->controller().epoch();
}
const std::string& MetadataObserver::metadata_dir() const {
  return impl_->options().metadata_dir;
}
std::shared_ptr<const storage::PartitionLog> MetadataObserver::metadata_log() const {
  return impl_->log();
}

void MetadataObserver::add_listener(Listener listener) {
  add_change_listener(
      [listener = std::move(listener)](const ImageChange& change) { listener(change.before, change.after); });
}

void MetadataObserver::add_change_listener(ChangeListener listener) {
  impl_->add_listener(std::move(listener));
}

void MetadataObserver::run_between_changes(std::function<void(const Image&)> task) {
  impl_->post([impl = impl_.get(), task = std::move(task)] {
    task(*impl->image());
    return Result<void>();
  });
}

}  // namespace cordwood::broker::metadata
