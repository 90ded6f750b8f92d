#include "broker/cluster/cluster_member.h"

#include <fmt/format.h>

#include <utility>

#include "broker/cluster/fetcher_setup.h"
#include "broker/cluster/sole_leaderships.h"
#include "broker/configs/cluster_settings.h"
#include "broker/configs/topic_configs.h"
#include "broker/fetch/service.h"
#include "broker/metadata/observer/metadata_observer.h"
#include "broker/metadata/observer/remote_controller_channel.h"
#include "broker/replication/follower/replica_fetchers.h"
#include "broker/replication/leader/isr_manager.h"
#include "broker/replication/leader/replication_quotas.h"
#include "broker/replication/repair/replica_healer.h"
#include "broker/role/member_role.h"
#include "broker/security/security.h"
#include "broker/security/tls/listener_tls.h"
#include "protocol/messages/allocate_producer_ids.h"

namespace cordwood::broker {
namespace {

Result<void> require_advertised_addresses(const Config& config) {
  for (const ListenerAddress& listener : configs::effective_advertised_listeners(config)) {
    if (!configs::is_wildcard_host(listener.host) && listener.port != 0) continue;
    return Error{Errc::invalid, fmt::format("listener {} has no address to give to clients and other brokers; set its "
                                            "host and port in advertised.listeners",
                                            listener.name)};
  }
  return {};
}

}  // namespace

ClusterMember::ClusterMember(Broker& broker, protocol::Network& network)
    : Role(broker),
      network_(network),
      incarnation_(Uuid::random(broker.random())),
      metadata_thread_(broker.clock(), "metadata", shared_executor()),
      sole_leaderships_(std::make_unique<SoleLeaderships>(broker.config().node_id)),
      assigner_(broker),
      cluster_watch_(broker.environment(), broker.config()) {}

ClusterMember::~ClusterMember() {
  stop();
}

Result<std::unique_ptr<ClusterMember>> ClusterMember::open(Broker& broker, protocol::Network& network) {
  const Config& config = broker.config();
  if (config.controllers.empty()) return Error{Errc::invalid, "a cluster member needs the address of a controller"};
  TRY(require_advertised_addresses(config));
  std::unique_ptr<ClusterMember> member(new ClusterMember(broker, network));
  ClusterMember& self = *member;
  self.directories_ = TRY(MemberDirectories::identify(broker.environment(), config, broker.logs()));
  self.control_loop_ = TRY(network.start_loop("control"));

  metadata::ObserverOptions options;
  options.cluster_id = self.directories_->cluster_id();
  options.metadata_dir = self.directories_->metadata_dir();
  options.metadata_directory_id = self.directories_->metadata_directory_id();
  options.executor = &self.metadata_thread_;
  options.on_fatal = [&self](const Error& why) { self.fail(why); };
  options.skip_producer_ids = [&self] { self.allocate_producer_ids([](const auto& /*block*/) {}); };
  options.on_local_copy_applied = [&self](const metadata::Image& image) {
    self.sole_leaderships_->read_local_copy(image);
  };
  // After the listeners, so that the heartbeat which this may trigger reports the new offset.
  options.on_published = [&self] {
    self.control_loop_->post([&self, image = self.observer_->image()] {
      if (!self.has_failed_) self.session_->on_image(*image);
    });
  };
  self.observer_ =
      TRY(metadata::MetadataObserver::open(broker.environment(), config, *self.control_loop_, std::move(options)));
  self.channel_ = std::make_unique<metadata::RemoteControllerChannel>(
      broker.clock(), *self.control_loop_, self.observer_->active_controller(), config.node_id);
  self.cluster_role_ = std::make_unique<MemberRole>(config, broker.clock(), *self.observer_, *self.control_loop_,
                                                    *self.channel_, self.broker_epoch_);
  self.quotas_ = std::make_unique<ReplicationQuotas>(config, broker.clock());
  return member;
}

ClusterRole& ClusterMember::cluster_role() {
  return *cluster_role_;
}

Result<void> ClusterMember::start(Broker::StartOptions options) {
  options_ = std::move(options);
  isr_manager_ = std::make_unique<IsrManager>(broker().service_environment(), *cluster_role_, broker().partitions());
  broker().fetches().serve_followers(*isr_manager_, quotas_->leader());
  fetchers_ = std::make_unique<ReplicaFetchers>(fetcher_context_of(broker()));
  create_healer();
  session_ = std::make_unique<ControllerSession>(
      broker(), *directories_, incarnation_,
      ControllerSession::Callbacks{.applied_offset = [this] { return observer_->applied_offset(); },
                                   .on_registered = [this](std::int64_t epoch) { on_registered(epoch); },
                                   .on_unfenced = [this] { end_start({}); },
                                   .on_fatal = [this](const Error& why) { fail(why); }});
  observer_->add_change_listener([this](const metadata::ImageChange& change) { apply(change); });
  control_loop_->post([this] {
    if (!has_failed_) session_->start();
  });
  return {};
}

void ClusterMember::create_healer() {
  const Config& config = broker().config();
  RepairContext context{
      config,
      broker().environment(),
      broker().logs(),
      network_,
      [this] { return observer_->image(); },
      [&config](const metadata::Image& image, const std::string& topic) {
        return configs::make_log_config(config, image, topic);
      },
      remote_tier_of(broker()),
      quotas_.get(),
      [this](const TopicPartition& partition) { return sole_leaderships_->contains(*observer_->image(), partition); }};
  ReplicaHealer::Hooks hooks;
  hooks.post = [this](std::function<void(const metadata::Image&)> task) {
    observer_->run_between_changes([this, task = std::move(task)](const metadata::Image& image) {
      if (!has_failed_ && !is_stopping_) task(image);
    });
  };
  hooks.on_changed = [this](const TopicPartition& partition, const metadata::Image& image) {
    offer_log_to_coordinators(partition, image);
    offer_log_to_tiering(partition);
    // An only replica is never reported as lost, but it may have restarted in another directory.
    if (const metadata::PartitionState* state = image.partition(partition); state && state->replicas.size() == 1) {
      control_loop_->post([this, partition] { assigner_.check(partition); });
    }
    // Thousands of replicas may change at once, and the report costs as much as they are many.
    if (std::exchange(is_replication_update_due_, true)) return;
    observer_->run_between_changes([this](const metadata::Image&) {
      is_replication_update_due_ = false;
      if (!has_failed_ && !is_stopping_) update_replication(observer_->image());
    });
  };
  hooks.report_again = [this](Uuid topic_id, PartitionId partition) {
    control_loop_->post([this, topic_id, partition] { assigner_.repeat(topic_id, partition); });
  };
  healer_ = std::make_unique<ReplicaHealer>(std::move(context), broker().partitions(), metadata_thread_,
                                            std::move(hooks), directories_->clean_shutdown_epoch() >= 0);
  broker().partitions().set_healer(healer_.get());
}

void ClusterMember::on_registered(std::int64_t broker_epoch) {
  const bool is_first = broker_epoch_.exchange(broker_epoch) < 0;
  if (is_first) metadata_thread_.post([this] { take_directories(); });
}

void ClusterMember::take_directories() {
  if (has_failed_) return;
  if (const Result<void> taken = directories_->take(); !taken) return fail(taken.error());
  disk_state_ = DiskState::locked;
  observer_->start(broker_epoch_);
}

void ClusterMember::apply(const metadata::ImageChange& change) {
  const std::shared_ptr<const metadata::Image>& after = change.after;
  cluster_role_->on_image(after);
  if (has_failed_ || is_stopping_) return;
  const NodeId us = broker().config().node_id;
  const auto registration = after->brokers.find(us);
  const bool is_ours = registration != after->brokers.end() && registration->second.incarnation == incarnation_;
  if (disk_state_ != DiskState::loaded) {
    // A delayed request of our killed predecessor can replace a registration that has had no heartbeat yet. The next
    // heartbeat is then rejected, and the session registers again.
    if (!is_ours) return;
    if (const Result<void> recovered = recover(after); !recovered) fail(recovered.error());
    return;
  }
  // From here on, the leaderships of our node id belong to a process with other logs. Until the start has ended, a
  // fenced registration may still be our predecessor's.
  const auto has_started = [this] {
    const MutexLock lock(mu_);
    return start_outcome_.has_value();
  };
  if (!is_ours && registration != after->brokers.end() && registration->second.epoch > broker_epoch_ &&
      (!registration->second.fenced || has_started())) {
    return fail({Errc::invalid, fmt::format("another broker has registered with node.id={} while this one was out of "
                                            "touch with the controller. Give each broker its own node.id",
                                            us)});
  }
  if (const Result<void> safe = cluster_watch_.check_image_change(change); !safe) return fail(safe.error());
  broker().security().apply(change);
  apply_dynamic_settings(change.before, *change.after);
  quotas_->apply(change);
  sole_leaderships_->apply(change.delta);
  apply_to_partitions(change);
  isr_manager_->apply(change);
  fetchers_->apply(change);
  control_loop_->post([this, image = after, delta = change.delta, withheld = broker().partitions().withheld()] {
    assigner_.apply(image, delta, withheld);
  });
  apply_to_coordinators(change);
  unfence_when_recovered();
}

// It blocks the metadata thread, which delays no other broker because this one is fenced.
Result<void> ClusterMember::recover(const std::shared_ptr<const metadata::Image>& image) {
  TRY(cluster_watch_.check_first(*image));
  // Before the logs load, because loading drops the producers that have expired.
  apply_dynamic_settings(metadata::Image{}, *image);
  broker().security().on_image(image);
  broker().security().tls().finish_reload();
  quotas_->on_image(*image);
  sole_leaderships_->confirm(*image);

  storage::LogManager::LoadCallbacks callbacks = load_callbacks(image, options_);
  callbacks.stop_requested = [this] { return is_stopping_.load(); };
  callbacks.loaded_late = [this](const TopicPartition& partition) { log_loaded_late(partition); };
  callbacks.replicated_epoch = [image](const TopicPartition& partition) -> std::optional<LeaderEpoch> {
    const metadata::PartitionState* state = image->partition(partition);
    if (state == nullptr || state->replicas.size() == 1) return std::nullopt;
    return LeaderEpoch{state->leader_epoch};
  };
  disk_state_ = DiskState::loading;
  TRY(broker().logs().load(std::move(callbacks)));
  disk_state_ = DiskState::loaded;

  broker().partitions().begin_with(image);
  isr_manager_->start();
  isr_manager_->on_image(image);
  update_replication(image);
  TRY(start_coordinators());
  // Before the first heartbeat that asks to be unfenced, so that it names the directories that failed while loading.
  notice_failed_directories();
  start_log_upkeep();
  unfence_when_recovered();
  return {};
}

// For the first image, and whenever the replicas on disk have changed under the same image.
void ClusterMember::update_replication(const std::shared_ptr<const metadata::Image>& image) {
  fetchers_->on_image(image);
  control_loop_->post(
      [this, image, withheld = broker().partitions().withheld()] { assigner_.on_image(image, withheld); });
}

// A log that lacked disk space or file descriptors has been tried again.
void ClusterMember::log_loaded_late(const TopicPartition& partition) {
  broker().log_mover().log_loaded(partition);
  observer_->run_between_changes([this, partition](const metadata::Image& image) {
    if (has_failed_) return;
    broker().partitions().log_loaded(partition, image);
    offer_log_to_coordinators(partition, image);
    offer_log_to_tiering(partition);
    notice_failed_directories();
    update_replication(observer_->image());
    control_loop_->post([this, partition] { assigner_.check(partition); });
    unfence_when_recovered();
  });
}

void ClusterMember::unfence_when_recovered() {
  if (is_recovered_ || has_failed_ || broker().partitions().loading() > 0) return;
  is_recovered_ = true;
  if (options_.on_recovered) options_.on_recovered();
  // Unfencing elects this broker only for replicas whose recorded directory is online, and is not repeated later.
  control_loop_->post([this] { assigner_.when_idle([this] { session_->allow_unfencing(); }); });
}

void ClusterMember::when_ready(std::function<void(Result<void>)> done) {
  std::optional<Result<void>> outcome;
  {
    const MutexLock lock(mu_);
    if (!start_outcome_) return start_waiters_.push_back(std::move(done));
    outcome = start_outcome_;
  }
  done(*outcome);
}

bool ClusterMember::end_start(const Result<void>& outcome) {
  std::vector<std::function<void(Result<void>)>> waiters;
  {
    const MutexLock lock(mu_);
    if (start_outcome_) return false;
    start_outcome_ = outcome;
    waiters.swap(start_waiters_);
  }
  for (const auto& done : waiters) done(outcome);
  return true;
}

void ClusterMember::fail(const Error& why) {
  if (is_stopping_ || has_failed_.exchange(true)) return;
  // A broker that has stopped following the metadata must not keep its leaderships.
  // Before the first registration it has none, and the session may not exist yet.
  if (broker_epoch_ >= 0) control_loop_->post([this] { session_->hand_over([] {}); });
  if (!end_start(why)) Role::fail(why);
}

void ClusterMember::hand_over(std::function<void()> done) {
  if (is_stopping_ || has_failed_ || !broker().config().controlled_shutdown_enable) return done();
  control_loop_->post([this, done = std::move(done)] { session_->hand_over(done); });
}

void ClusterMember::stop() {
  if (is_stopping_.exchange(true)) return;
  metadata_thread_.stop();
  if (healer_) healer_->stop();
  if (fetchers_) fetchers_->stop();
  if (isr_manager_) isr_manager_->stop();
  if (control_loop_) control_loop_->stop();
}

Result<void> ClusterMember::shut_down() {
  end_start(Error{Errc::closed, "stopped before the broker had joined its cluster"});
  const Result<void> metadata_closed = observer_->close();
  Result<void> logs_closed;
  switch (disk_state_) {
    case DiskState::untouched:
      broker().logs().release_directories();
      break;
    case DiskState::locked:
      // The right controller knows the broker by its previous epoch.
      logs_closed = directories_->release_unused(
          observer_->has_found_older_controller() ? directories_->clean_shutdown_epoch() : broker_epoch_.load());
      break;
    case DiskState::loading:
      broker().logs().abandon();
      break;
    case DiskState::loaded:
      logs_closed = close_logs(broker_epoch_);
      break;
  }
  directories_->unlock_metadata_dir();
  return logs_closed ? metadata_closed : logs_closed;
}

metadata::MetadataSource& ClusterMember::metadata_source() {
  return *observer_;
}

void ClusterMember::allocate_producer_ids(std::function<void(Result<ProducerIdAllocator::Block>)> done) {
  using Reply = protocol::Reply<protocol::AllocateProducerIdsResponse>;
  const auto on_reply = [done = std::move(done)](Result<Reply> reply) {
    if (!reply) return done(reply.error());
    const protocol::AllocateProducerIdsResponse& block = reply->message;
    if (block.error_code != protocol::ErrorCode::NONE) {
      return done(Error{Errc::io, fmt::format("AllocateProducerIds failed with {}", name_of(block.error_code))});
    }
    if (block.producer_id_len <= 0 || block.producer_id_start < 0 ||
        block.producer_id_start > INT64_MAX - block.producer_id_len) {
      return done(Error{Errc::corrupt, "the controller sent an invalid block of producer ids"});
    }
    done(ProducerIdAllocator::Block{block.producer_id_start, block.producer_id_len});
  };
  protocol::AllocateProducerIdsRequest request;
  request.broker_id = broker().config().node_id.value;
  request.broker_epoch = broker_epoch_;
  metadata::call_controller<protocol::AllocateProducerIdsResponse>(
      *channel_, metadata::ControllerLane::forwarding, request, broker().config().request_timeout_ms, on_reply);
}

std::unique_ptr<storage::LogMover> ClusterMember::make_log_mover() {
  const auto check = [this](const TopicPartition& partition) {
    control_loop_->post([this, partition] { assigner_.check(partition); });
  };
  storage::LogMover::Options options;
  options.announce = [this](const TopicPartition& partition, Uuid directory, const std::function<void()>& proceed) {
    control_loop_->post(
        [this, partition, directory, proceed] { assigner_.announce_move(partition, directory, proceed); });
  };
  options.abandoned = check;
  if (shared_executor() != nullptr) options.executor = &broker().background();
  return std::make_unique<storage::LogMover>(
      broker().environment(), broker().logs(), [check](const TopicPartition& partition, Uuid) { check(partition); },
      std::move(options));
}

void ClusterMember::directory_failed(Uuid directory) {
  control_loop_->post([this, directory] {
    // A directory that could not be read at the start has no id, and was never registered.
    if (!directory.is_zero()) session_->directory_failed(directory);
    assigner_.check_all();
  });
}

}  // namespace cordwood::broker
