#include "broker/tiering/remote_log_manager.h"

#include <algorithm>
#include <cstddef>
#include <stop_token>
#include <utility>

#include "broker/dynamic_settings.h"
#include "broker/tiering/followers/stored_tier.h"
#include "broker/tiering/metadata/catalog_log.h"
#include "broker/tiering/metadata/local_shards.h"
#include "broker/tiering/metadata/metadata_topic.h"
#include "broker/tiering/metadata/remote_shards.h"
#include "broker/tiering/on_demand_pool.h"
#include "broker/tiering/reads/remote_reads.h"
#include "broker/tiering/tasks/deleted_topic_sweeper.h"
#include "broker/tiering/tasks/task_table.h"

namespace cordwood::broker::tiering {
namespace {

constexpr std::size_t kMaxTieringDiskThreads = 4;
constexpr DurationMs kMaxGaugeAge{5'000};

// What a change of the metadata means for the tasks.
struct TieringChange {
  std::vector<TopicPartition> changed;
  std::vector<TopicPartition> reconfigured;
  std::vector<std::shared_ptr<const metadata::TopicState>> deleted;  // only topics that may have remote segments
};

TieringChange tiering_change_of(const metadata::ImageChange& change) {
  TieringChange result;
  for (const auto& [name, topic_id] : change.delta.deleted_topics) {
    const std::shared_ptr<const metadata::TopicState> topic = change.before.topic(topic_id);
    for (const auto& [id, state] : topic->partitions) result.changed.push_back({name, id});
    const metadata::ConfigValues& settings = change.before.config({metadata::ResourceType::topic, name});
    if (settings.contains("remote.storage.enable")) result.deleted.push_back(topic);
  }
  for (const auto& [topic_id, topic] : change.delta.topics) {
    for (const auto& [id, state] : topic.partitions) result.changed.push_back({topic.name, id});
  }
  for (const auto& topic : change.delta.reconfigured_topics(*change.after)) {
    for (const auto& [id, state] : topic->partitions) result.reconfigured.push_back({topic->name, id});
  }
  return result;
}

}  // namespace

// Each part uses only those before it.
struct RemoteLogManager::Parts {
  Parts(const Dependencies& deps, Runners runners, std::unique_ptr<remote_log::SegmentStore> segment_store)
      : env(deps.env),
        store(std::move(segment_store)),
        control(env.clock, runners.local),
        disk(make_on_demand_pool(control.executor(), runners.local, kMaxTieringDiskThreads)),
        metrics(env.metrics),
        catalog(env.config.remote_log.metadata_topic_num_partitions),
        topic(env, control, deps.role, deps.topic_creator),
        local_shards({env, control, *disk, deps.partitions, deps.flusher, deps.log_failures}),
        remote_shards(deps.role.has_other_brokers()
                          ? std::make_unique<RemoteShards>(env, control, *deps.role.control_loop())
                          : nullptr),
        catalog_log({env, control, *disk, catalog, local_shards, remote_shards.get(), [this] { sweeper->run_now(); },
                     [this] { tasks.run_now(nullptr); }}),
        copiers(control, runners.store, env.config.remote_log.manager_copier_thread_pool_size),
        expirers(control, runners.store, env.config.remote_log.manager_expiration_thread_pool_size),
        quota(env.clock, env.config.remote_log.manager_copy_quota_window_num,
              env.config.remote_log.manager_copy_quota_window_size_seconds),
        failures(env.clock, env.logger),
        context{env,     control,  *disk,   deps.logs,        deps.log_failures,
                *store,  catalog,  metrics, stop.get_token(), catalog_log,
                copiers, expirers, quota,   failures,         deps.shared_store},
        tasks(context, deps.partitions),
        sweeper(std::make_shared<DeletedTopicSweeper>(context, deps.role)),
        reads(env, catalog, *store, runners.store),
        replicas({env, deps.logs, catalog, *store, reads.reader(), runners.store}) {}

  void configure(const metadata::Image& image) {
    const RemoteLogConfig settings = remote_log_settings(env.config, image);
    reads.configure(settings);
    replicas.configure(settings);
    control.post([this, settings] {
      copiers.resize(settings.manager_copier_thread_pool_size);
      expirers.resize(settings.manager_expiration_thread_pool_size);
      quota.set_limit(settings.manager_copy_max_bytes_per_second);
    });
  }

  // The rest runs on the control thread.
  void start() {
    is_started = true;
    follow_metadata_topic();
    const std::shared_ptr<const metadata::Image> image = env.image();
    for (const auto& [name, state] : image->topics) {
      for (const auto& [id, partition] : state->partitions) tasks.review({name, id});
    }
    update_gauges();
  }

  void apply(const TieringChange& change) {
    for (const auto& deleted : change.deleted) sweeper->on_deleted(*deleted);
    if (!is_started) return;
    follow_metadata_topic();
    for (const TopicPartition& name : change.changed) tasks.review(name);
    for (const TopicPartition& name : change.reconfigured) tasks.reconfigure(name);
    if (!change.deleted.empty()) sweeper->run_now();
  }

  void follow_metadata_topic() {
    topic.create_if_missing();
    catalog_log.on_image(*env.image());
  }

  // `done` may be empty. It runs when the last copy of the ticket is released.
  PeriodicTask::Ticket make_ticket(const std::function<void()>& done) {
    return PeriodicTask::Ticket(this, control.callback<const void*>([this, done](const void*) {
      metrics.set_gauges(tasks.statuses());
      if (done) done();
    }));
  }

  void update_gauges() {
    metrics.set_gauges(tasks.statuses());
    control.after(std::min(kMaxGaugeAge, env.config.remote_log.manager_task_interval_ms), [this] { update_gauges(); });
  }

  const ServiceEnvironment& env;
  const std::unique_ptr<remote_log::SegmentStore> store;
  std::stop_source stop;
  ControlThread control;
  const std::unique_ptr<IoPool> disk;
  const TieringMetrics metrics;
  ReplayedCatalog catalog;
  MetadataTopicCreator topic;
  LocalShards local_shards;
  const std::unique_ptr<RemoteShards> remote_shards;
  CatalogLog catalog_log;
  StorePool copiers;
  StorePool expirers;
  TransferQuota quota;
  FailureLog failures;
  const TaskContext context;
  TaskTable tasks;
  const std::shared_ptr<DeletedTopicSweeper> sweeper;
  RemoteReads reads;
  StoredTier replicas;
  bool is_started = false;
};

RemoteLogManager::RemoteLogManager(const Dependencies& deps, Runners runners,
                                   std::unique_ptr<remote_log::SegmentStore> store)
    : parts_(std::make_unique<Parts>(deps, runners, std::move(store))) {}

RemoteLogManager::~RemoteLogManager() {
  stop();
}

void RemoteLogManager::start() {
  parts_->env.logger.info("Remote storage is {}", parts_->store->location());
  if (parts_->context.shared_store.is_set()) {
    parts_->env.logger.warn(
        "The log directories are a copy, so this broker leaves the remote objects of the original in place. Once the "
        "original is gone for good, stop this broker and delete the file {} in each directory",
        remote_log::kSharedStoreFile);
  }
  parts_->configure(*parts_->env.image());
  parts_->control.post([this] { parts_->start(); });
}

void RemoteLogManager::apply(const metadata::ImageChange& change) {
  const metadata::ImageDelta& delta = change.delta;
  if (delta.has_configs_of(metadata::ResourceType::broker)) parts_->configure(*change.after);
  if (parts_->remote_shards && !delta.brokers.empty()) parts_->remote_shards->on_image();
  if (delta.topics.empty() && delta.deleted_topics.empty() && delta.configs.empty() && delta.brokers.empty()) return;
  parts_->control.post([this, change = tiering_change_of(change)] { parts_->apply(change); });
}

void RemoteLogManager::on_replica_changed(const TopicPartition& partition) {
  parts_->control.post([this, partition] { parts_->apply({.changed = {partition}}); });
}

void RemoteLogManager::stop() {
  if (parts_->stop.stop_requested()) return;
  parts_->control.stop();
  parts_->stop.request_stop();
  parts_->replicas.stop();
  parts_->reads.stop();
  parts_->copiers.stop();
  parts_->expirers.stop();
  parts_->disk->stop();
  if (parts_->remote_shards) parts_->remote_shards->stop();
}

RemoteReads& RemoteLogManager::reads() const {
  return parts_->reads;
}

RemoteTier& RemoteLogManager::remote_tier() const {
  return parts_->replicas;
}

const CatalogSource& RemoteLogManager::catalogs() const {
  return parts_->catalog;
}

remote_log::SegmentStore& RemoteLogManager::store() const {
  return *parts_->store;
}

std::optional<TieringStatus> RemoteLogManager::status(const remote_log::TopicIdPartition& partition) const {
  return parts_->tasks.status(partition);
}

std::vector<TieringStatus> RemoteLogManager::statuses() const {
  return parts_->tasks.statuses();
}

void RemoteLogManager::run_now(std::function<void()> done) {
  parts_->control.post([this, done = std::move(done)] {
    const PeriodicTask::Ticket ticket = parts_->make_ticket(done);
    parts_->tasks.run_now(ticket);
    parts_->sweeper->run_all_now(ticket);
  });
}

void RemoteLogManager::run_partitions_now(std::vector<TopicPartition> partitions, std::function<void()> done) {
  parts_->control.post([this, partitions = std::move(partitions), done = std::move(done)] {
    const PeriodicTask::Ticket ticket = parts_->make_ticket(done);
    for (const TopicPartition& name : partitions) parts_->tasks.run_partition_now(name, ticket);
  });
}

}  // namespace cordwood::broker::tiering
