#include "broker/broker.h"

#include <algorithm>
#include <utility>

#include "base/cpus.h"
#include "base/io_pool.h"
#include "base/metrics/registry.h"
#include "broker/cluster/cluster_member.h"
#include "broker/configs/cleaner_options.h"
#include "broker/configs/cluster_settings.h"
#include "broker/lifecycle/memory_settings.h"
#include "broker/configs/topic_configs.h"
#include "broker/replication/fetch_session.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/request_limits.h"
#include "broker/handlers/scratch.h"
#include "broker/lifecycle/failure_monitor.h"
#include "broker/lifecycle/single_node.h"
#include "broker/lifecycle/worker_executor.h"
#include "broker/pipeline/request_pipeline.h"
#include "broker/preflight/preflight.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_state/coordinator.h"
#include "broker/telemetry/client_metrics.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/producer_ids.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/local_marker_channel.h"
#include "broker/security/security.h"
#include "broker/storage_errors.h"
#include "protocol/header.h"

namespace cordwood::broker {
namespace {

// The default of Kafka's num.io.threads.
constexpr std::size_t kMaxIoThreads = 8;

storage::LogManagerOptions log_manager_options(const Config& config) {
  storage::LogManagerOptions options;
  options.log_dirs = config.log_dirs;
  options.recovery_threads_per_dir = config.num_recovery_threads_per_data_dir;
  options.recovery_point_checkpoint_interval = config.log_flush_offset_checkpoint_interval_ms;
  options.log_start_checkpoint_interval = config.log_flush_start_offset_checkpoint_interval_ms;
  options.high_watermark_checkpoint_interval = config.replica_high_watermark_checkpoint_interval_ms;
  options.producer_expiration_check_interval = config.producer_id_expiration_check_interval_ms;
  options.flush_scheduler_interval = config.log_flush_scheduler_interval_ms;
  options.retention_check_interval = config.log_retention_check_interval_ms;
  options.initial_task_delay = config.log_initial_task_delay_ms;
  options.min_free = config.min_free_bytes;
  options.scrub_bytes_per_second = config.scrub_bytes_per_second;
  options.producer.expiration_ms = config.producer_id_expiration_ms;
  options.cleaner = configs::make_cleaner_options(config, metadata::Image{});
  return options;
}

// A program may have filled in the listeners itself.
Result<void> check_security_protocols(const Config& config) {
  std::vector<ListenerAddress> listeners = config.advertised_listeners.value_or(std::vector<ListenerAddress>());
  listeners.insert(listeners.end(), config.listeners.begin(), config.listeners.end());
  listeners.push_back(config.controller_listener);
  for (const ListenerAddress& listener : listeners) {
    if (listener.protocol.empty() || protocol::parse_security_protocol(listener.protocol)) continue;
    return Error{Errc::invalid, "listener " + listener.name + " has the unknown security protocol " + listener.protocol};
  }
  return {};
}

}  // namespace

Broker::Broker(storage::LogEnvironment environment, Config config)
    : environment_(environment), config_(std::move(config)) {}

Broker::~Broker() {
  // Threads first: each calls into what is destroyed after it.
  stop_disk_work();
  if (logs_) logs_->cleaner().stop();
  if (background_worker_) background_worker_->stop();
  if (marker_channel_) marker_channel_->stop();
  if (transactions_) transactions_->stop();
  if (share_partitions_) share_partitions_->stop();
  if (groups_) groups_->stop();
  if (share_coordinator_) share_coordinator_->stop();
  if (role_) role_->abandon();
}

Result<std::unique_ptr<Broker>> Broker::start(storage::LogEnvironment environment, Config config,
                                              StartOptions options) {
  if (config.log_dirs.empty()) return Error{Errc::invalid, "log.dirs is empty; set it to at least one directory"};
  TRY(check_security_protocols(config));
  if (!environment.memory) environment.memory = TRY(memory_budget_for(config));
  std::shared_ptr<const metadata::Image> stored_image = TRY(preflight::examine_for_start(environment, config)).image;
  std::unique_ptr<Broker> broker(new Broker(environment, std::move(config)));
  broker->metrics_registry_ = std::make_unique<metrics::Registry>();
  broker->failures_ = std::make_unique<FailureMonitor>();
  broker->start_executors(options);
  // Before the logs, so that an unusable key store leaves the directories untouched.
  TRY(broker->open_security(options, stored_image.get()));
  stored_image.reset();
  TRY(broker->open_logs(options));
  TRY(broker->open_role(options));
  broker->create_services();
  TRY(broker->role_->start(std::move(options)));
  return broker;
}

Result<void> Broker::open_security(const StartOptions& options, const metadata::Image* stored_image) {
  security_ = TRY(Security::open(config_, {*environment_.fs, clock(), logger()}, *metrics_registry_, *io_pool_,
                                 {stored_image, options.serves_clients, options.authorizer, options.throttle}));
  pipeline_ = std::make_unique<RequestPipeline>(clock(), *metrics_registry_, security_->authorizer(), security_->throttle());
  return {};
}

Result<void> Broker::open_logs(const StartOptions& options) {
  storage::LogManagerOptions log_options = log_manager_options(config_);
  if (options.max_open_segments) log_options.max_open_segments = *options.max_open_segments;
  log_options.uses_threads = options.background_executor == nullptr;
  log_options.defers_directories = config_.is_cluster_member;
  logs_ = TRY(storage::LogManager::open(environment_, std::move(log_options)));
  return {};
}

void Broker::start_executors(const StartOptions& options) {
  shared_executor_ = options.background_executor;
  background_worker_ = std::make_unique<WorkerExecutor>(clock(), "background", shared_executor_);
  background_ = background_worker_.get();
  if (options.timer_executor == nullptr) timer_thread_ = std::make_unique<ThreadExecutor>(clock(), "timers");
  timers_ = timer_thread_ ? timer_thread_.get() : options.timer_executor;
  io_pool_ = options.io_executor != nullptr ? std::make_unique<IoPool>(*timers_, *options.io_executor)
                                            : std::make_unique<IoPool>(*timers_, kMaxIoThreads);
}

Result<void> Broker::open_role(const StartOptions& options) {
  if (!config_.is_cluster_member) {
    std::unique_ptr<SingleNode> node = TRY(SingleNode::open(*this));
    single_node_ = node.get();
    role_ = std::move(node);
  } else if (options.network == nullptr) {
    return Error{Errc::invalid, "a broker with process.roles=broker needs a network to reach its cluster"};
  } else {
    std::unique_ptr<ClusterMember> member = TRY(ClusterMember::open(*this, *options.network));
    member_ = member.get();
    role_ = std::move(member);
  }
  metadata_source_ = &role_->metadata_source();
  return {};
}

void Broker::create_services() {
  fetch_sessions_ = std::make_unique<FetchSessionCache>(
      static_cast<std::size_t>(std::max(0, config_.max_incremental_fetch_session_cache_slots)), random(), clock());
  fetch_sessions_->limit_memory({memory().sessions().value / 8 * 3});
  delayed_operations_ = std::make_unique<DelayedOperations>();
  scratch_ = std::make_unique<HandlerScratch>(*io_pool_, memory());
  scratch_->max_whole_batch = max_whole_batch_on_loop(
      memory().total(), config_.num_network_threads > 0 ? config_.num_network_threads : available_cpus());
  if (shared_executor_ != nullptr) scratch_->worker.use_executor(*background_);
  group_commit_ = shared_executor_ != nullptr ? std::make_unique<storage::GroupCommit>(*background_)
                                              : std::make_unique<storage::GroupCommit>();
  log_mover_ = role_->make_log_mover();
  partitions_ = std::make_unique<PartitionTable>(
      config_.node_id, *logs_,
      [this](const metadata::Image& image, const std::string& topic) {
        return configs::make_log_config(config_, image, topic);
      },
      logger(), is_cluster_member() ? PartitionTable::Deployment::cluster_member : PartitionTable::Deployment::single_node);
  producer_ids_ = std::make_unique<ProducerIdAllocator>(
      [this](std::function<void(Result<ProducerIdAllocator::Block>)> done) { role_->allocate_producer_ids(std::move(done)); });
  share_coordinator_ = std::make_shared<share_state::Coordinator>(*this);
  share_partitions_ = std::make_shared<share_fetch::Manager>(*this);
  client_metrics_ = std::make_shared<telemetry::ClientMetrics>(*this);
  groups_ = std::make_unique<groups::Coordinator>(*this);
  marker_channel_ = std::make_shared<LocalMarkerChannel>(
      *this, [this](PartitionId partition, const TxnMarker& marker, LocalMarkerChannel::PartitionDone done) {
        groups_->complete_transaction(partition, marker, std::move(done));
      });
  transactions_ = std::make_shared<transactions::Coordinator>(*this);
}

transactions::VerificationChannel& Broker::verification_channel() { return *transactions_; }

MarkerChannel& Broker::marker_channel() { return *marker_channel_; }

metadata::Controller& Broker::controller() {
  CHECK(single_node_ != nullptr, "a cluster member has no controller of its own");
  return single_node_->controller();
}

ClusterMember& Broker::member() {
  CHECK(member_ != nullptr, "a single node is no member of a cluster");
  return *member_;
}

metadata::ControllerChannel& Broker::controller_channel() { return member().controller_channel(); }

protocol::ClientLoop& Broker::control_loop() { return member().control_loop(); }

protocol::Network& Broker::network() { return member().network(); }

IsrManager& Broker::isr_manager() { return member().isr_manager(); }

ReplicaFetchers& Broker::replica_fetchers() { return member().replica_fetchers(); }

ReplicationQuotas& Broker::replication_quotas() { return member().replication_quotas(); }

std::int64_t Broker::broker_epoch() const { return role_->broker_epoch(); }

void Broker::when_ready(std::function<void(Result<void>)> done) { role_->when_ready(std::move(done)); }

void Broker::hand_over(std::function<void()> done) { role_->hand_over(std::move(done)); }

// Disk work that has begun ends first, so that its requests get their results rather than an error.
void Broker::stop_disk_work() {
  if (role_) role_->stop();
  if (security_) security_->stop();
  if (scratch_) scratch_->worker.stop();
  if (timer_thread_) timer_thread_->stop();
  if (io_pool_) io_pool_->stop();
  if (log_mover_) log_mover_->stop();
  if (group_commit_) group_commit_->stop();
  if (logs_) logs_->stop_loading();
}

Result<void> Broker::shut_down() {
  if (shut_down_.exchange(true)) return {};
  stop_disk_work();
  delayed_operations_->shut_down();
  marker_channel_->stop();
  transactions_->stop();
  share_partitions_->stop();
  groups_->stop();
  share_coordinator_->stop();
  return role_->shut_down();
}

void Broker::handle(protocol::Request request) { pipeline_->handle(*this, std::move(request)); }

std::uint64_t Broker::requests_of(std::int16_t api_key) const { return pipeline_->received(api_key); }

bool Broker::joins(const protocol::Peer& peer, BytesView frame) {
  if (frame.size() < 2 || load_be<std::int16_t>(frame, 0) != protocol::ProduceRequest::kApiKey) return false;
  return may_be_joined(peer);
}

bool Broker::may_be_joined(const protocol::Peer& peer) { return scratch_->produce_turns.is_last_staged(peer); }

void Broker::disconnected(const protocol::Peer& peer) {
  delayed_operations_->disconnect(peer.connection_id);
  share_partitions_->disconnected(peer.connection_id);
  client_metrics_->disconnected(peer.connection_id);
}

std::pair<std::string, std::int32_t> Broker::advertised_for(const protocol::Peer& peer) const {
  if (config_.advertised_listeners) {
    for (const ListenerAddress& listener : *config_.advertised_listeners) {
      if (listener.name != peer.listener_name) continue;
      return {configs::is_wildcard_host(listener.host) ? peer.local_host : listener.host, listener.port};
    }
  }
  // As in Kafka, a listener's host is advertised as it is written.
  for (const ListenerAddress& listener : config_.listeners) {
    if (listener.name == peer.listener_name && !configs::is_wildcard_host(listener.host)) return {listener.host, peer.local_port};
  }
  // Where it reached us once it reaches us again.
  return {peer.local_host, peer.local_port};
}

storage::LogConfig Broker::log_config(const std::string& topic) const {
  return configs::make_log_config(config_, *image(), topic);
}

void Broker::log_failed(const storage::PartitionLog& log, const Error& error) {
  if (takes_directory_offline(error.code)) {
    logs_->mark_offline(io::Path(io::parent_of(log.directory())), error);
  } else if (error.code != Errc::closed) {
    return;
  }
  notice_failed_directories();
}

void Broker::when_flushed(std::shared_ptr<Partition> partition, Executor& loop,
                          std::function<void(const Result<void>&)> then) {
  when_flushed(std::move(partition), [&loop, then = std::move(then)](const Result<void>& flushed) mutable {
    loop.post([then = std::move(then), flushed] { then(flushed); });
  });
}

void Broker::when_flushed(std::shared_ptr<Partition> partition, std::function<void(const Result<void>&)> then) {
  std::shared_ptr<storage::PartitionLog> log = partition->log();
  group_commit_->when_flushed(
      log, [this, partition = std::move(partition), then = std::move(then)](const Result<void>& flushed) {
        if (flushed) {
          partition->on_flushed();
        } else {
          log_failed(*partition->log(), flushed.error());
        }
        then(flushed);
      });
}

void Broker::on_fatal(std::function<void(const std::string& why)> stop) { failures_->on_fatal(stop); }

void Broker::notice_failed_directories() { failures_->notice_failed_directories(*this, *role_); }

}  // namespace cordwood::broker
