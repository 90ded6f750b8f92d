#include "broker/lifecycle/role.h"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "base/mutex.h"
#include "broker/common/worker_executor.h"
#include "broker/configs/cleaner_options.h"
#include "broker/configs/cluster_settings.h"
#include "broker/configs/listeners.h"
#include "broker/configs/log/cordoned_dirs.h"
#include "broker/configs/topic_configs.h"
#include "broker/directory_claim.h"
#include "broker/dynamic_settings.h"
#include "broker/groups/coordinator.h"
#include "broker/lifecycle/failure_monitor.h"
#include "broker/metadata/log/start_reserve.h"
#include "broker/metadata/topic_name.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_state/coordinator.h"
#include "broker/tiering/remote_log_manager.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/in_doubt/resolver.h"

namespace cordwood::broker {
namespace {

constexpr DurationMs kReserveInterval{60'000};

// Resolves each distinct set of topic settings once, instead of once for each of thousands of partitions.
// Thread safety: safe for all threads.
class LogConfigCache {
 public:
  LogConfigCache(const Config& config, std::shared_ptr<const metadata::Image> image)
      : config_(config), image_(std::move(image)) {}

  storage::LogConfig config_of(const std::string& topic) {
    const metadata::ConfigValues& overrides = image_->config({metadata::ResourceType::topic, topic});
    const MutexLock lock(mu_);
    const auto [entry, is_new] = resolved_.try_emplace(overrides);
    if (is_new) entry->second = configs::make_log_config(config_, *image_, overrides);
    return configs::with_internal_topic_rules(entry->second, topic);
  }

 private:
  const Config& config_;
  const std::shared_ptr<const metadata::Image> image_;
  Mutex mu_;
  std::map<metadata::ConfigValues, storage::LogConfig> resolved_ GUARDED_BY(mu_);
};

}  // namespace

const io::Path& configured_metadata_dir(const Config& config) {
  return config.metadata_log_dir.empty() ? config.log_dirs.front() : config.metadata_log_dir;
}

metadata::Endpoint endpoint_of(const ListenerAddress& listener) {
  return {listener.name, configs::is_wildcard_host(listener.host) ? "localhost" : listener.host, listener.port,
          static_cast<std::int16_t>(configs::security_protocol_of(listener))};
}

void Role::fail(const Error& why) {
  broker_.failures_->stop_for_good(why.message());
}

Executor* Role::shared_executor() const {
  return broker_.shared_executor_;
}

void Role::apply_dynamic_settings(const metadata::Image& before, const metadata::Image& after) const {
  const Config& config = broker_.config();
  broker_.transactions().enable_verification(is_partition_verification_enabled(config, after));
  for (const std::string& warning : dynamic_setting_warnings(config, before, after)) {
    broker_.logger().warn("{}", warning);
  }
  const DurationMs expiration = producer_id_expiration(config, after);
  if (expiration != producer_id_expiration(config, before)) broker_.logs().set_producer_expiration(expiration);
  broker_.log_mover().set_max_rate(log_move_rate(config, after));
  broker_.logs().set_cordoned_directories(configs::cordoned_log_dirs(config, after));
}

void Role::apply_to_partitions(const metadata::ImageChange& change) const {
  broker_.partitions().apply(change);
  if (broker_.remote_logs() != nullptr) broker_.remote_logs()->apply(change);
  broker_.logs().cleaner().reconfigure(configs::make_cleaner_options(broker_.config(), *change.after));
}

void Role::apply_to_coordinators(const metadata::ImageChange& change) const {
  broker_.share_coordinator().apply(change);
  broker_.share_partitions().apply(change);
  broker_.groups().apply(change);
  broker_.transactions().follow(*change.after);
  broker_.transactions().resolver().apply(change);
}

storage::LogManager::LoadCallbacks Role::load_callbacks(const std::shared_ptr<const metadata::Image>& image,
                                                        Broker::StartOptions& options) const {
  const Config& config = broker_.config();
  storage::LogManager::LoadCallbacks callbacks;
  callbacks.config_of = [cache = std::make_shared<LogConfigCache>(config, image)](const std::string& topic) {
    return cache->config_of(topic);
  };
  callbacks.default_delete_delay =
      configs::make_log_config(config, *image, metadata::ConfigValues()).file_delete_delay_ms;
  callbacks.claim = [&config, image](const TopicPartition& partition, std::optional<Uuid> topic_id, Uuid) {
    return claim_of(*image, config.node_id, partition, topic_id);
  };
  // Groups, transactions and remote reads wait for these logs.
  callbacks.is_urgent = [](const TopicPartition& partition) {
    return partition.topic == metadata::kConsumerOffsets || partition.topic == metadata::kTransactionState ||
           partition.topic == metadata::kShareGroupState || partition.topic == kRemoteLogMetadataTopic;
  };
  callbacks.progress = std::move(options.progress);
  callbacks.stop_requested = std::move(options.stop_requested);
  return callbacks;
}

Result<void> Role::start_coordinators() const {
  broker_.share_coordinator().start();
  TRY(broker_.groups().start());
  // After the groups, because the transactions that it resumes may have markers for __consumer_offsets.
  broker_.transactions().start();
  broker_.transactions().resolver().watch_all();
  return {};
}

void Role::offer_log_to_coordinators(const TopicPartition& partition, const metadata::Image& image) const {
  if (partition.topic == metadata::kConsumerOffsets) broker_.groups().partition_loaded(image);
  if (partition.topic == metadata::kTransactionState) broker_.transactions().follow(image);
  if (partition.topic == metadata::kShareGroupState) broker_.share_coordinator().follow(image);
  broker_.transactions().resolver().watch(partition);
}

void Role::offer_log_to_tiering(const TopicPartition& partition) const {
  if (broker_.remote_logs() != nullptr) broker_.remote_logs()->on_replica_changed(partition);
}

void Role::start_log_upkeep() const {
  storage::LogManager& logs = broker_.logs();
  logs.start_background(broker_.background(), broker_.group_commit_.get());
  broker_.log_mover().go_on(logs.unfinished_moves());
  if (broker_.remote_logs() != nullptr) broker_.remote_logs()->start();
  refill_start_reserve();
  logs.cleaner().reconfigure(configs::make_cleaner_options(broker_.config(), *broker_.image()));
  // Produce requests come first, so the cleaner gets the time that is left.
  logs.start_cleaner([this](int index) {
    return std::make_unique<WorkerExecutor>(broker_.clock(), fmt::format("cleaner-{}", index).c_str(),
                                            shared_executor(), ThreadPriority::low);
  });
  // A failure may be reported in the middle of an append, with locks held that noticing it needs.
  const auto notice = [this] { broker_.background().post([this] { notice_failed_directories(); }); };
  logs.on_directory_failure([notice](std::size_t) { notice(); });
  notice();
}

void Role::notice_failed_directories() const {
  broker_.notice_failed_directories();
}

void Role::refill_start_reserve() const {
  metadata::keep_start_reserve(*broker_.environment().fs, configured_metadata_dir(broker_.config()));
  broker_.background().schedule(broker_.clock().monotonic() + to_ns(kReserveInterval),
                                [this] { refill_start_reserve(); });
}

// On a full disk, gives a part of the closed metadata log's reserve to the checkpoints.
Result<void> Role::share_start_reserve() const {
  io::FileSystem& fs = *broker_.environment().fs;
  const io::Path& directory = configured_metadata_dir(broker_.config());
  if (!metadata::is_disk_full(fs, directory)) return {};
  TRY(metadata::release_start_reserve(fs, directory));
  // Checkpoints get more than snapshots do: they hold the log start offsets, and they replace the old files, so
  // repeated stops do not use up the reserve. If they fail, LogManager::shut_down() reports it.
  metadata::keep_start_reserve(fs, directory, metadata::kKeptForDeletions);
  broker_.logs().write_checkpoints().has_value();
  metadata::keep_start_reserve(fs, directory, metadata::kKeptOverStop);
  return {};
}

Result<void> Role::close_logs(std::int64_t broker_epoch) const {
  Result<void> shared = share_start_reserve();
  Result<void> closed = broker_.logs().shut_down(broker_epoch);
  broker_.background_worker_->stop();
  metadata::keep_start_reserve(*broker_.environment().fs, configured_metadata_dir(broker_.config()));
  return shared ? closed : shared;
}

}  // namespace cordwood::broker
