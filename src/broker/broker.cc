#include "broker/broker.h"

#include <algorithm>
#include <future>
#include <utility>

#include "base/io_pool.h"
#include "base/metrics/registry.h"
#include "broker/configs/cleaner_options.h"
#include "broker/configs/topic_configs.h"
#include "broker/directory_claim.h"
#include "broker/dynamic_settings.h"
#include "broker/replication/fetch_session.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/scratch.h"
#include "broker/metadata/log/start_reserve.h"
#include "broker/metadata/topic_name.h"
#include "broker/pipeline/request_pipeline.h"
#include "broker/preflight/preflight.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/producer_ids.h"
#include "broker/transactions/producer_ids_in_use.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/local_marker_channel.h"
#include "broker/storage_errors.h"
#include "protocol/header.h"

namespace cordwood::broker {
namespace {

constexpr DurationMs kReserveInterval{60'000};
// The default of Kafka's num.io.threads.
constexpr std::size_t kMaxIoThreads = 8;

std::int16_t security_protocol_number(const std::string& name) {
  if (name == "SSL") return 1;
  if (name == "SASL_PLAINTEXT") return 2;
  if (name == "SASL_SSL") return 3;
  return 0;
}

// True for the empty host and for any spelling of 0.0.0.0 and ::. None of them can be connected to.
bool is_wildcard_host(const std::string& host) { return host.find_first_not_of("0.:") == std::string::npos; }

metadata::Endpoint endpoint(const ListenerAddress& listener) {
  // A wildcard binds every address; the registration needs one that can be connected to.
  return {listener.name, is_wildcard_host(listener.host) ? "localhost" : listener.host, listener.port,
          security_protocol_number(listener.protocol)};
}

const io::Path& metadata_dir(const Config& config) {
  return config.metadata_log_dir.empty() ? config.log_dirs.front() : config.metadata_log_dir;
}

metadata::ControllerOptions controller_options(const Config& config) {
  metadata::ControllerOptions options;
  options.node_id = config.node_id;
  options.metadata_dir = metadata_dir(config);
  options.cluster_id = config.cluster_id;
  const auto& listeners = config.advertised_listeners ? *config.advertised_listeners : config.listeners;
  for (const ListenerAddress& listener : listeners) options.listeners.push_back(endpoint(listener));
  options.controller_listener = endpoint(config.controller_listener);
  options.rack = config.rack;
  options.broker_defaults = config.given;
  options.snapshot_after_bytes = config.metadata_log_max_record_bytes_between_snapshots;
  options.snapshot_after_ms = config.metadata_log_max_snapshot_interval_ms;
  options.log.segment_bytes = config.metadata_log_segment_bytes;
  options.log.segment_ms = config.metadata_log_segment_ms;
  options.log.retention = {config.metadata_max_retention_bytes, config.metadata_max_retention_ms};
  return options;
}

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
  options.producer.expiration_ms = config.producer_id_expiration_ms;
  options.cleaner = configs::make_cleaner_options(config, metadata::Image{});
  return options;
}

}  // namespace

Broker::Broker(storage::LogEnvironment environment, Config config)
    : environment_(environment), config_(std::move(config)) {}

Broker::~Broker() {
  // Threads first: each calls into what is destroyed after it.
  if (scratch_) scratch_->worker.stop();
  if (timer_thread_) timer_thread_->stop();
  if (io_pool_) io_pool_->stop();
  if (log_mover_) log_mover_->stop();
  if (group_commit_) group_commit_->stop();
  if (logs_) logs_->stop_loading();
  if (logs_) logs_->cleaner().stop();
  if (background_) background_->stop();
  if (marker_channel_) marker_channel_->stop();
  if (transactions_) transactions_->stop();
  if (groups_) groups_->stop();
  controller_.reset();
}

Result<std::unique_ptr<Broker>> Broker::start(storage::LogEnvironment environment, Config config,
                                              StartOptions options) {
  if (config.log_dirs.empty()) return Error{Errc::invalid, "log.dirs is empty; set it to at least one directory"};
  TRY(preflight::require_safe_start(environment, config));
  std::unique_ptr<Broker> broker(new Broker(environment, std::move(config)));
  broker->metrics_registry_ = std::make_unique<metrics::Registry>();
  broker->pipeline_ = std::make_unique<RequestPipeline>(broker->clock(), *broker->metrics_registry_, options.authorizer,
                                                        options.throttle);
  TRY(broker->open_directories(options));
  TRY(broker->open_controller());
  TRY(broker->load_logs(std::move(options)));
  TRY(broker->lead());
  return broker;
}

Result<void> Broker::open_directories(const StartOptions& options) {
  storage::LogManagerOptions log_options = log_manager_options(config_);
  if (options.max_open_segments) log_options.max_open_segments = *options.max_open_segments;
  logs_ = TRY(storage::LogManager::open(environment_, std::move(log_options)));
  start_executors(options);
  fetch_sessions_ = std::make_unique<FetchSessionCache>(
      static_cast<std::size_t>(std::max(0, config_.max_incremental_fetch_session_cache_slots)), random(), clock());
  delayed_operations_ = std::make_unique<DelayedOperations>();
  scratch_ = std::make_unique<HandlerScratch>(*io_pool_);
  group_commit_ = std::make_unique<storage::GroupCommit>();
  log_mover_ = std::make_unique<storage::LogMover>(
      environment_, *logs_,
      [this](const TopicPartition& partition, Uuid directory) { controller_->log_moved(partition, directory); });
  return {};
}

void Broker::start_executors(const StartOptions& options) {
  background_ = std::make_unique<ThreadExecutor>(clock(), "background");
  if (options.timer_executor == nullptr) timer_thread_ = std::make_unique<ThreadExecutor>(clock(), "timers");
  timers_ = timer_thread_ ? timer_thread_.get() : options.timer_executor;
  io_pool_ = options.io_executor != nullptr ? std::make_unique<IoPool>(*timers_, *options.io_executor)
                                            : std::make_unique<IoPool>(*timers_, kMaxIoThreads);
}

Result<void> Broker::open_controller() {
  metadata::ControllerOptions options = controller_options(config_);
  options.on_directory_failure = [this] {
    stop_for_good(fmt::format("the metadata log directory {} has failed", metadata_dir(config_)));
  };
  controller_ = TRY(metadata::Controller::open(environment_, *logs_, std::move(options)));
  metadata_source_ = controller_.get();
  // Before the logs load: they can do without what they would spend it on.
  metadata::keep_start_reserve(*environment_.fs, metadata_dir(config_));
  // Also before the logs load, because loading drops the producers that have expired.
  apply_dynamic_settings(metadata::Image{}, *image());
  partitions_ = std::make_unique<PartitionTable>(
      config_.node_id, *logs_,
      [this](const metadata::Image& image, const std::string& topic) {
        return configs::make_log_config(config_, image, topic);
      },
      logger());
  producer_ids_ = std::make_unique<ProducerIdAllocator>([this](std::function<void(Result<ProducerIdAllocator::Block>)> done) {
    controller_->allocate_producer_ids([done = std::move(done)](Result<metadata::Controller::ProducerIdBlock> block) {
      if (!block) return done(block.error());
      done(ProducerIdAllocator::Block{block->first, block->size});
    });
  });
  create_coordinators();
  controller_->add_listener([this](const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) {
    apply_dynamic_settings(before, *after);
    if (partitions_follow_) {
      partitions_->apply_image(before, after);
      logs_->cleaner().reconfigure(configs::make_cleaner_options(config_, *after));
    }
    if (coordinators_follow_) {
      groups_->on_image(before, after);
      transactions_->follow(*after);
    }
  });
  return controller_->register_broker();
}

void Broker::create_coordinators() {
  groups_ = std::make_unique<groups::Coordinator>(*this);
  marker_channel_ = std::make_shared<LocalMarkerChannel>(
      *this, [this](PartitionId partition, const TxnMarker& marker, LocalMarkerChannel::PartitionDone done) {
        groups_->complete_transaction(partition, marker, std::move(done));
      });
  transactions_ = std::make_shared<transactions::Coordinator>(*this);
}

transactions::VerificationChannel& Broker::verification_channel() { return *transactions_; }

metadata::Controller& Broker::controller() {
  CHECK(controller_ != nullptr, "a cluster member has no controller of its own");
  return *controller_;
}

MarkerChannel& Broker::marker_channel() { return *marker_channel_; }

void Broker::apply_dynamic_settings(const metadata::Image& before, const metadata::Image& after) {
  verifies_transactions_ = is_partition_verification_enabled(config_, after);
  for (const std::string& warning : dynamic_setting_warnings(config_, before, after)) logger().warn("{}", warning);
  const DurationMs expiration = producer_id_expiration(config_, after);
  if (expiration != producer_id_expiration(config_, before)) logs_->set_producer_expiration(expiration);
}

Result<void> Broker::load_logs(StartOptions options) {
  storage::LogManager::LoadCallbacks callbacks;
  callbacks.config_of = [this, image = image()](const std::string& topic) {
    return configs::make_log_config(config_, *image, topic);
  };
  callbacks.claim = [this, image = image()](const TopicPartition& partition, std::optional<Uuid> topic_id, Uuid) {
    return claim_of(*image, config_.node_id, partition, topic_id);
  };
  // Groups and transactions wait for these logs.
  callbacks.is_urgent = [](const TopicPartition& partition) {
    return partition.topic == metadata::kConsumerOffsets || partition.topic == metadata::kTransactionState;
  };
  callbacks.grace = options.loading_grace;
  callbacks.progress = std::move(options.progress);
  callbacks.stop_requested = std::move(options.stop_requested);
  callbacks.loaded_late = [this](const TopicPartition& partition) {
    skip_producer_ids_of(*this, partition);
    log_mover_->log_loaded(partition);
    log_loaded(partition);
  };
  TRY(logs_->load(std::move(callbacks)));
  skip_producer_ids_in_use(*this);
  // On the controller's thread, which is told of what loads late as well: one comes after the other.
  std::promise<void> applied;
  controller_->submit([&](const metadata::Image&) {
    partitions_->begin_with(image());
    applied.set_value();
    return metadata::Controller::Decision();
  });
  applied.get_future().wait();
  return {};
}

void Broker::log_loaded(const TopicPartition& partition) {
  controller_->submit([this, partition](const metadata::Image& image) {
    partitions_->log_loaded(partition, image);
    if (coordinators_follow_ && partition.topic == groups::kOffsetsTopic) groups_->partition_loaded(image);
    if (coordinators_follow_ && partition.topic == metadata::kTransactionState) transactions_->follow(image);
    notice_failed_directories();
    return metadata::Controller::Decision();
  });
}

Result<void> Broker::lead() {
  partitions_follow_ = true;
  TRY(controller_->unfence());
  TRY(groups_->start());
  // After the groups, because the transactions that it resumes may have markers for __consumer_offsets.
  transactions_->start();
  coordinators_follow_ = true;
  // Catches up with a log of a coordinator that finished loading while the coordinators started.
  controller_->submit([this](const metadata::Image& image) {
    groups_->partition_loaded(image);
    transactions_->follow(image);
    return metadata::Controller::Decision();
  });
  logs_->start_background(*background_, group_commit_.get());
  log_mover_->go_on(logs_->unfinished_moves());
  keep_start_reserve();
  logs_->cleaner().reconfigure(configs::make_cleaner_options(config_, *image()));
  // A produce comes first: the cleaner has the time that is left.
  logs_->start_cleaner([this](int index) {
    return std::make_unique<ThreadExecutor>(clock(), fmt::format("cleaner-{}", index).c_str(), ThreadPriority::low);
  });
  // Posted: it may be said in the middle of an append, with locks held that noticing needs.
  const auto notice = [this] { background_->post([this] { notice_failed_directories(); }); };
  logs_->on_directory_failure([notice](std::size_t) { notice(); });
  notice();
  return {};
}

void Broker::keep_start_reserve() {
  metadata::keep_start_reserve(*environment_.fs, metadata_dir(config_));
  background_->schedule(clock().monotonic() + to_ns(kReserveInterval), [this] { keep_start_reserve(); });
}

// The metadata log is closed: what it does not need any more may be needed for checkpoints.
Result<void> Broker::share_start_reserve() {
  io::FileSystem& fs = *environment_.fs;
  const io::Path& directory = metadata_dir(config_);
  if (!metadata::is_disk_full(fs, directory)) return {};
  TRY(metadata::release_start_reserve(fs, directory));
  // Checkpoints get more than snapshots do: they hold the log start offsets, and they replace the old files, so
  // repeated stops do not use up the reserve. If they fail, LogManager::shut_down() reports it.
  metadata::keep_start_reserve(fs, directory, metadata::kKeptForDeletions);
  logs_->write_checkpoints().has_value();
  metadata::keep_start_reserve(fs, directory, metadata::kKeptOverStop);
  return {};
}

Result<void> Broker::shut_down() {
  if (shut_down_.exchange(true)) return {};
  // Disk work that has begun ends first, so that its requests get their results rather than an error.
  scratch_->worker.stop();
  if (timer_thread_) timer_thread_->stop();
  io_pool_->stop();
  log_mover_->stop();
  group_commit_->stop();
  logs_->stop_loading();
  delayed_operations_->shut_down();
  marker_channel_->stop();
  transactions_->stop();
  groups_->stop();
  auto broker_epoch = controller_->shut_down();
  Result<void> released = share_start_reserve();
  // Without the epoch in it the mark of a clean stop is still true.
  Result<void> logs_closed = logs_->shut_down(broker_epoch ? *broker_epoch : -1);
  background_->stop();
  metadata::keep_start_reserve(*environment_.fs, metadata_dir(config_));
  if (!released) return released;
  if (!broker_epoch) return broker_epoch.error();
  return logs_closed;
}

void Broker::handle(protocol::Request request) { pipeline_->handle(*this, std::move(request)); }

std::uint64_t Broker::requests_of(std::int16_t api_key) const { return pipeline_->received(api_key); }

bool Broker::joins(const protocol::Peer& peer, BytesView frame) {
  if (frame.size() < 2 || load_be<std::int16_t>(frame, 0) != protocol::ProduceRequest::kApiKey) return false;
  return scratch_->produce_turns.is_last_staged(peer);
}

void Broker::disconnected(const protocol::Peer& peer) { delayed_operations_->disconnect(peer.connection_id); }

std::pair<std::string, std::int32_t> Broker::advertised_for(const protocol::Peer& peer) const {
  if (config_.advertised_listeners) {
    for (const ListenerAddress& listener : *config_.advertised_listeners) {
      if (listener.name != peer.listener_name) continue;
      return {is_wildcard_host(listener.host) ? peer.local_host : listener.host, listener.port};
    }
  }
  // As in Kafka, a listener's host is advertised as it is written.
  for (const ListenerAddress& listener : config_.listeners) {
    if (listener.name == peer.listener_name && !is_wildcard_host(listener.host)) return {listener.host, peer.local_port};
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
  when_flushed(std::move(partition), [&loop, then = std::move(then)](const Result<void>& flushed) {
    loop.post([then, flushed] { then(flushed); });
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

void Broker::on_fatal(std::function<void(const std::string& why)> stop) {
  std::optional<std::string> already;
  {
    MutexLock lock(failed_mu_);
    already = fatal_;
    stop_ = stop;
  }
  if (already) stop(*already);
}

void Broker::stop_when_nothing_is_left() {
  bool any_left = false;
  std::string why;
  for (const storage::LogDirectory& directory : logs_->directories()) {
    if (!directory.offline) {
      any_left = true;
    } else if (directory.path == controller_->metadata_dir()) {
      why = fmt::format("the log directory {}, which holds the metadata log, has failed", directory.path);
    }
  }
  if (!any_left) why = "all log directories have failed";
  if (!why.empty()) stop_for_good(why);
}

void Broker::stop_for_good(const std::string& why) {
  std::function<void(const std::string&)> stop;
  {
    MutexLock lock(failed_mu_);
    if (fatal_) return;
    fatal_ = why;
    stop = stop_;
  }
  if (stop) stop(why);
}

void Broker::notice_failed_directories() {
  stop_when_nothing_is_left();
  for (const storage::LogDirectory& directory : logs_->directories()) {
    if (!directory.offline) continue;
    {
      MutexLock lock(failed_mu_);
      if (!failed_directories_.insert(directory.id).second) continue;
    }
    for (const auto& partition : partitions_->all()) {
      if (io::parent_of(partition->log()->directory()) == directory.path) partition->lose_log();
    }
    controller_->directory_failed(directory.id);
  }
}

}  // namespace cordwood::broker
