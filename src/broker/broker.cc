#include "broker/broker.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/cpus.h"
#include "base/io_pool.h"
#include "base/metrics/registry.h"
#include "broker/api/request_limiter.h"
#include "broker/api/request_limits.h"
#include "broker/api/request_worker.h"
#include "broker/cluster/cluster_member.h"
#include "broker/common/advertised_address.h"
#include "broker/common/service_environment.h"
#include "broker/common/worker_executor.h"
#include "broker/configs/tiering/remote_store_settings.h"
#include "broker/configs/topic_configs.h"
#include "broker/fetch/service.h"
#include "broker/groups/coordinator.h"
#include "broker/lifecycle/failure_monitor.h"
#include "broker/lifecycle/memory_settings.h"
#include "broker/lifecycle/single_node.h"
#include "broker/lifecycle/start_settings.h"
#include "broker/pipeline/request_pipeline.h"
#include "broker/preflight/preflight.h"
#include "broker/produce/context.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/fetch_session.h"
#include "broker/replication/local_marker_channel.h"
#include "broker/replication/partition_flusher.h"
#include "broker/replication/partition_locator.h"
#include "broker/role/topic_creator.h"
#include "broker/security/security.h"
#include "broker/share_fetch/dependencies.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_state/coordinator.h"
#include "broker/telemetry/client_metrics.h"
#include "broker/tiering/metadata/metadata_topic.h"
#include "broker/tiering/remote_log_manager.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/in_doubt/resolver.h"
#include "broker/transactions/producer_ids.h"
#include "protocol/header.h"
#include "remote_log/settings/open_store.h"

namespace cordwood::broker {
namespace {

// The default of Kafka's num.io.threads.
constexpr std::size_t kMaxIoThreads = 8;

// Returns null if remote storage is off.
Result<std::unique_ptr<remote_log::SegmentStore>> open_remote_store(const storage::LogEnvironment& environment,
                                                                    const Config& config,
                                                                    const metadata::Image* stored_image,
                                                                    const Broker::StartOptions& options) {
  if (!config.remote_log.is_enabled) return std::unique_ptr<remote_log::SegmentStore>();
  // The stored image of a cluster member may be outdated.
  if (stored_image != nullptr && !config.is_cluster_member) TRY(tiering::check_metadata_topic(config, *stored_image));
  const std::optional<remote_log::StoreSettings> settings = TRY(configs::remote_store_settings(config));
  if (!settings) return std::unique_ptr<remote_log::SegmentStore>();
  return remote_log::open_segment_store(
      *settings,
      {environment.fs, environment.clock, environment.random, environment.logger, environment.memory->remote_uploads()},
      remote_log::StoreAccess::read_write, options.object_store);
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
  TRY(check_start_settings(config));
  if (!environment.memory) environment.memory = TRY(memory_budget_for(config));
  std::shared_ptr<const metadata::Image> stored_image = TRY(preflight::examine_for_start(environment, config)).image;
  std::unique_ptr<Broker> broker(new Broker(environment, std::move(config)));
  broker->metrics_registry_ = std::make_unique<metrics::Registry>();
  broker->failures_ = std::make_unique<FailureMonitor>();
  broker->start_executors(options);
  // Before the logs, so that an unusable key store leaves the directories untouched.
  TRY(broker->open_security(options, stored_image.get()));
  auto remote_store = TRY(open_remote_store(environment, broker->config_, stored_image.get(), options));
  stored_image.reset();
  TRY(broker->open_role(options));
  broker->create_partitions();
  if (remote_store) broker->create_remote_logs(std::move(remote_store), options);
  broker->create_services();
  if (!options.resolves_transactions) broker->transactions_->resolver().disable();
  TRY(broker->role_->start(std::move(options)));
  return broker;
}

Result<void> Broker::open_security(const StartOptions& options, const metadata::Image* stored_image) {
  security_ = TRY(Security::open(config_, {*environment_.fs, clock(), logger()}, *metrics_registry_, *io_pool_,
                                 {stored_image, options.serves_clients, options.authorizer, options.throttle}));
  pipeline_ = std::make_unique<RequestPipeline>(clock(), *metrics_registry_, security_->authorizer(), security_->throttle());
  if (options.faults) pipeline_->enable_faults(*this, options.faults);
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
  request_worker_ = std::make_unique<RequestWorker>(clock(), shared_executor_ != nullptr ? background_ : nullptr);
}

// The only place that chooses between the roles.
Result<void> Broker::open_role(const StartOptions& options) {
  const bool is_member = is_cluster_member();
  storage::LogManagerOptions log_options = log_manager_options(config_);
  if (options.max_open_segments) log_options.max_open_segments = *options.max_open_segments;
  log_options.uses_threads = options.background_executor == nullptr;
  log_options.defers_directories = is_member;
  logs_ = TRY(storage::LogManager::open(environment_, std::move(log_options)));
  if (!is_member) {
    std::unique_ptr<SingleNode> node = TRY(SingleNode::open(*this));
    single_node_ = node.get();
    cluster_role_ = &node->cluster_role();
    role_ = std::move(node);
  } else if (options.network == nullptr) {
    return Error{Errc::invalid, "a broker with process.roles=broker needs a network to reach its cluster"};
  } else {
    std::unique_ptr<ClusterMember> member = TRY(ClusterMember::open(*this, *options.network));
    member_ = member.get();
    cluster_role_ = &member->cluster_role();
    role_ = std::move(member);
  }
  metadata_source_ = &role_->metadata_source();
  service_environment_ = std::make_unique<ServiceEnvironment>(ServiceEnvironment{
      config_, clock(), random(), logger(), memory(), *metrics_registry_, *timers_, *io_pool_, *metadata_source_});
  return {};
}

void Broker::create_partitions() {
  using Deployment = PartitionTable::Deployment;
  partitions_ = std::make_unique<PartitionTable>(
      config_.node_id, *logs_,
      [this](const metadata::Image& image, const std::string& topic) {
        return configs::make_log_config(config_, image, topic);
      },
      logger(), cluster_role_->repairs_replicas() ? Deployment::cluster_member : Deployment::single_node);
  locator_ = std::make_unique<PartitionLocator>(*service_environment_, *cluster_role_, *partitions_, *logs_);
  log_failures_ = std::make_unique<LogFailures>(*logs_, [this] { notice_failed_directories(); });
  group_commit_ = shared_executor_ != nullptr ? std::make_unique<storage::GroupCommit>(*background_)
                                              : std::make_unique<storage::GroupCommit>();
  flusher_ = std::make_unique<PartitionFlusher>(*group_commit_, *log_failures_);
  log_mover_ = role_->make_log_mover();
  topic_creator_ = std::make_unique<TopicCreator>(*service_environment_, *cluster_role_);
}

void Broker::create_remote_logs(std::unique_ptr<remote_log::SegmentStore> store, const StartOptions& options) {
  const auto mark = remote_log::SharedStoreMark::read(*environment_.fs, config_.log_dirs, environment_.clock->now());
  remote_logs_ = std::make_unique<tiering::RemoteLogManager>(
      tiering::RemoteLogManager::Dependencies{*service_environment_, *cluster_role_, *partitions_, *logs_, *flusher_,
                                              *log_failures_, *topic_creator_, mark},
      tiering::RemoteLogManager::Runners{shared_executor_ != nullptr ? shared_executor_ : options.io_executor,
                                         options.remote_executor},
      std::move(store));
}

// Each service gets only parts that were created before it.
void Broker::create_services() {
  const ServiceEnvironment& env = *service_environment_;
  ClusterRole& role = *cluster_role_;
  tiering::RemoteReads* const remote_reads = remote_logs_ ? &remote_logs_->reads() : nullptr;
  fetch_sessions_ = std::make_unique<FetchSessionCache>(
      static_cast<std::size_t>(std::max(0, config_.max_incremental_fetch_session_cache_slots)), random(), clock());
  fetch_sessions_->limit_memory({memory().sessions().value / 8 * 3});
  request_limiter_ = std::make_unique<RequestLimiter>(env);
  delayed_operations_ = std::make_unique<DelayedOperations>();
  fetches_ = std::make_unique<FetchService>(FetchDependencies{env, role, *locator_, *log_failures_, *delayed_operations_,
                                                              *fetch_sessions_, security_->quotas(), *request_worker_,
                                                              remote_reads});
  producer_ids_ = std::make_unique<ProducerIdAllocator>(
      [this](std::function<void(Result<ProducerIdAllocator::Block>)> done) { role_->allocate_producer_ids(std::move(done)); });
  client_metrics_ = std::make_shared<telemetry::ClientMetrics>(env);
  share_coordinator_ =
      std::make_shared<share_state::Coordinator>(env, role, *partitions_, *flusher_, *log_failures_, *topic_creator_);
  share_partitions_ = std::make_shared<share_fetch::Manager>(share_fetch::Dependencies{
      env, role, *partitions_, *log_failures_, *share_coordinator_, *delayed_operations_, security_->quotas(), *locator_,
      *request_worker_, remote_reads});
  groups_ = std::make_unique<groups::Coordinator>(env, role, *partitions_, *flusher_, *share_coordinator_);
  marker_channel_ = std::make_shared<LocalMarkerChannel>(
      env, *partitions_, *flusher_, *log_failures_,
      std::bind_front(&groups::Coordinator::complete_transaction, groups_.get()));
  transactions_ =
      std::make_shared<transactions::Coordinator>(env, role, *partitions_, *flusher_, *marker_channel_, *producer_ids_);
  const int loops = config_.num_network_threads > 0 ? config_.num_network_threads : available_cpus();
  produce_context_ =
      std::make_unique<ProduceContext>(env, role, *locator_, *log_failures_, *flusher_, *delayed_operations_, *transactions_,
                                       *request_worker_, max_whole_batch_on_loop(memory().total(), loops));
  if (remote_logs_) produce_context_->remote_tier = &remote_logs_->remote_tier();
}

bool Broker::verifies_transactions() const { return transactions_->is_enabled(); }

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
  if (remote_logs_) remote_logs_->stop();
  if (security_) security_->stop();
  if (request_worker_) request_worker_->stop();
  if (timer_thread_) timer_thread_->stop();
  if (io_pool_) io_pool_->stop();
  if (log_mover_) log_mover_->stop();
  if (group_commit_) group_commit_->stop();
  if (logs_) logs_->stop_loading();
}

Result<void> Broker::shut_down() {
  if (shut_down_.exchange(true)) return {};
  pipeline_->stop_faults();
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

void Broker::disconnected(const protocol::Peer& peer) {
  delayed_operations_->disconnect(peer.connection_id);
  share_partitions_->disconnected(peer.connection_id);
  client_metrics_->disconnected(peer.connection_id);
}

std::pair<std::string, std::int32_t> Broker::advertised_for(const protocol::Peer& peer) const {
  return advertised_address(config_, peer);
}

storage::LogConfig Broker::log_config(const std::string& topic) const {
  return configs::make_log_config(config_, *image(), topic);
}

void Broker::log_failed(const storage::PartitionLog& log, const Error& error) { log_failures_->report(log, error); }

void Broker::when_flushed(std::shared_ptr<Partition> partition, Executor& loop,
                          std::function<void(const Result<void>&)> then) {
  flusher_->when_flushed(std::move(partition), loop, std::move(then));
}

void Broker::when_flushed(std::shared_ptr<Partition> partition, std::function<void(const Result<void>&)> then) {
  flusher_->when_flushed(std::move(partition), std::move(then));
}

void Broker::on_fatal(std::function<void(const std::string& why)> stop) { failures_->on_fatal(stop); }

void Broker::notice_failed_directories() { failures_->notice_failed_directories(*this, *role_); }

}  // namespace cordwood::broker
