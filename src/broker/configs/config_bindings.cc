#include "broker/configs/config_bindings.h"

#include <algorithm>
#include <cctype>
#include <utility>

namespace cordwood::broker::configs {
namespace {

// The rule of each key keeps its value inside the field's type.
template <class Field>
void assign_field(Field& field, const ConfigValue& value) {
  if constexpr (std::is_same_v<Field, bool> || std::is_same_v<Field, std::optional<bool>>) {
    field = value.integer != 0;
  } else if constexpr (std::is_integral_v<Field>) {
    field = static_cast<Field>(value.integer);
  } else if constexpr (std::is_floating_point_v<Field>) {
    field = value.real;
  } else if constexpr (std::is_same_v<Field, std::string> || std::is_same_v<Field, std::optional<std::string>>) {
    field = value.text;
  } else if constexpr (std::is_same_v<Field, std::vector<std::string>>) {
    field = value.items;
  } else {
    field = Field{static_cast<typename Field::rep>(value.integer)};
  }
}

template <auto Member>
void assign(Config& config, const ConfigValue& value) {
  assign_field(config.*Member, value);
}

template <auto Member>
void assign_remote(Config& config, const ConfigValue& value) {
  assign_field(config.remote_log.*Member, value);
}

// The rule of the key admits only the four names, in any case.
void assign_migration_policy(Config& config, const ConfigValue& value) {
  constexpr std::pair<std::string_view, MigrationPolicy> kPolicies[] = {
      {"disabled", MigrationPolicy::disabled},
      {"upgrade", MigrationPolicy::upgrade},
      {"downgrade", MigrationPolicy::downgrade},
      {"bidirectional", MigrationPolicy::bidirectional}};
  const auto lower_case = [](unsigned char letter) { return static_cast<char>(std::tolower(letter)); };
  for (const auto& [name, policy] : kPolicies) {
    if (std::ranges::equal(value.text, name, {}, lower_case)) config.group_consumer_migration_policy = policy;
  }
}

constexpr Binding kBindings[] = {
    {"node.id", assign<&Config::node_id>},
    {"metadata.log.dir", assign<&Config::metadata_log_dir>},
    {"metadata.log.max.record.bytes.between.snapshots", assign<&Config::metadata_log_max_record_bytes_between_snapshots>},
    {"metadata.log.max.snapshot.interval.ms", assign<&Config::metadata_log_max_snapshot_interval_ms>},
    {"metadata.log.segment.bytes", assign<&Config::metadata_log_segment_bytes>},
    {"internal.metadata.log.segment.bytes", assign<&Config::metadata_log_segment_bytes>},
    {"metadata.log.segment.ms", assign<&Config::metadata_log_segment_ms>},
    {"metadata.max.retention.bytes", assign<&Config::metadata_max_retention_bytes>},
    {"metadata.max.retention.ms", assign<&Config::metadata_max_retention_ms>},
    {"broker.rack", assign<&Config::rack>},
    {"auto.create.topics.enable", assign<&Config::auto_create_topics_enable>},
    {"delete.topic.enable", assign<&Config::delete_topic_enable>},
    {"num.partitions", assign<&Config::num_partitions>},
    {"default.replication.factor", assign<&Config::default_replication_factor>},
    {"num.network.threads", assign<&Config::num_network_threads>},
    {"socket.request.max.bytes", assign<&Config::socket_request_max_bytes>},
    {"connections.max.idle.ms", assign<&Config::connections_max_idle_ms>},
    {"cordwood.authentication.timeout.ms", assign<&Config::authentication_timeout_ms>},
    {"max.connections", assign<&Config::max_connections>},
    {"max.connections.per.ip", assign<&Config::max_connections_per_ip>},
    {"fetch.max.bytes", assign<&Config::fetch_max_bytes>},
    {"max.incremental.fetch.session.cache.slots", assign<&Config::max_incremental_fetch_session_cache_slots>},
    {"max.request.partition.size.limit", assign<&Config::max_request_partition_size_limit>},
    {"offsets.topic.num.partitions", assign<&Config::offsets_topic_num_partitions>},
    {"offsets.topic.replication.factor", assign<&Config::offsets_topic_replication_factor>},
    {"offsets.topic.segment.bytes", assign<&Config::offsets_topic_segment_bytes>},
    {"offset.metadata.max.bytes", assign<&Config::offset_metadata_max_bytes>},
    {"offsets.retention.minutes", assign<&Config::offsets_retention_minutes>},
    {"offsets.retention.check.interval.ms", assign<&Config::offsets_retention_check_interval_ms>},
    {"group.min.session.timeout.ms", assign<&Config::group_min_session_timeout_ms>},
    {"group.max.session.timeout.ms", assign<&Config::group_max_session_timeout_ms>},
    {"group.initial.rebalance.delay.ms", assign<&Config::group_initial_rebalance_delay_ms>},
    {"group.max.size", assign<&Config::group_max_size>},
    {"num.recovery.threads.per.data.dir", assign<&Config::num_recovery_threads_per_data_dir>},
    {"log.flush.offset.checkpoint.interval.ms", assign<&Config::log_flush_offset_checkpoint_interval_ms>},
    {"log.flush.start.offset.checkpoint.interval.ms", assign<&Config::log_flush_start_offset_checkpoint_interval_ms>},
    {"replica.high.watermark.checkpoint.interval.ms", assign<&Config::replica_high_watermark_checkpoint_interval_ms>},
    {"log.flush.scheduler.interval.ms", assign<&Config::log_flush_scheduler_interval_ms>},
    {"log.retention.check.interval.ms", assign<&Config::log_retention_check_interval_ms>},
    {"log.initial.task.delay.ms", assign<&Config::log_initial_task_delay_ms>},
    {"cordwood.scrub.bytes.per.second", assign<&Config::scrub_bytes_per_second>},
    {"cordwood.max.memory.bytes", assign<&Config::max_memory_bytes>},
    {"queued.max.request.bytes", assign<&Config::queued_max_request_bytes>},
    {"cordwood.retention.on.demand", assign<&Config::retention_on_demand>},
    {"cordwood.min.free.bytes", assign<&Config::min_free_bytes>},
    {"cordwood.inspector.listener", assign<&Config::inspector_listener>},
    {"cordwood.inspector.token", assign<&Config::inspector_token>},
    {"cordwood.inspector.actions", assign<&Config::inspector_actions>},
    {"producer.id.expiration.ms", assign<&Config::producer_id_expiration_ms>},
    {"producer.id.expiration.check.interval.ms", assign<&Config::producer_id_expiration_check_interval_ms>},
    {"offsets.commit.timeout.ms", assign<&Config::offsets_commit_timeout_ms>},
    {"group.coordinator.rebalance.protocols", assign<&Config::group_coordinator_rebalance_protocols>},
    {"group.consumer.session.timeout.ms", assign<&Config::group_consumer_session_timeout_ms>},
    {"group.consumer.min.session.timeout.ms", assign<&Config::group_consumer_min_session_timeout_ms>},
    {"group.consumer.max.session.timeout.ms", assign<&Config::group_consumer_max_session_timeout_ms>},
    {"group.consumer.heartbeat.interval.ms", assign<&Config::group_consumer_heartbeat_interval_ms>},
    {"group.consumer.min.heartbeat.interval.ms", assign<&Config::group_consumer_min_heartbeat_interval_ms>},
    {"group.consumer.max.heartbeat.interval.ms", assign<&Config::group_consumer_max_heartbeat_interval_ms>},
    {"group.consumer.assignment.interval.ms", assign<&Config::group_consumer_assignment_interval_ms>},
    {"group.consumer.min.assignment.interval.ms", assign<&Config::group_consumer_min_assignment_interval_ms>},
    {"group.consumer.max.assignment.interval.ms", assign<&Config::group_consumer_max_assignment_interval_ms>},
    {"group.consumer.assignor.offload.enable", assign<&Config::group_consumer_assignor_offload_enable>},
    {"group.consumer.max.size", assign<&Config::group_consumer_max_size>},
    {"group.consumer.assignors", assign<&Config::group_consumer_assignors>},
    {"group.consumer.migration.policy", assign_migration_policy},
    {"group.consumer.regex.refresh.interval.ms", assign<&Config::group_consumer_regex_refresh_interval_ms>},
    {"transaction.state.log.num.partitions", assign<&Config::transaction_state_log_num_partitions>},
    {"transaction.state.log.replication.factor", assign<&Config::transaction_state_log_replication_factor>},
    {"transaction.state.log.min.isr", assign<&Config::transaction_state_log_min_isr>},
    {"transaction.state.log.segment.bytes", assign<&Config::transaction_state_log_segment_bytes>},
    {"transaction.partition.verification.enable", assign<&Config::transaction_partition_verification_enable>},
    {"transactional.id.expiration.ms", assign<&Config::transactional_id_expiration_ms>},
    {"transaction.max.timeout.ms", assign<&Config::transaction_max_timeout_ms>},
    {"transaction.abort.timed.out.transaction.cleanup.interval.ms",
     assign<&Config::transaction_abort_timed_out_transaction_cleanup_interval_ms>},
    {"transaction.remove.expired.transaction.cleanup.interval.ms",
     assign<&Config::transaction_remove_expired_transaction_cleanup_interval_ms>},
    {"add.partitions.to.txn.retry.backoff.max.ms", assign<&Config::add_partitions_to_txn_retry_backoff_max_ms>},
    {"request.timeout.ms", assign<&Config::request_timeout_ms>},
    {"broker.heartbeat.interval.ms", assign<&Config::broker_heartbeat_interval_ms>},
    {"broker.session.timeout.ms", assign<&Config::broker_session_timeout_ms>},
    {"initial.broker.registration.timeout.ms", assign<&Config::initial_broker_registration_timeout_ms>},
    {"controlled.shutdown.enable", assign<&Config::controlled_shutdown_enable>},
    {"log.dir.failure.timeout.ms", assign<&Config::log_dir_failure_timeout_ms>},
    {"controller.quorum.fetch.timeout.ms", assign<&Config::controller_quorum_fetch_timeout_ms>},
    {"controller.quorum.request.timeout.ms", assign<&Config::controller_quorum_request_timeout_ms>},
    {"controller.quorum.retry.backoff.ms", assign<&Config::controller_quorum_retry_backoff_ms>},
    {"controller.quorum.fetch.max.bytes", assign<&Config::controller_quorum_fetch_max_bytes>},
    {"controller.quorum.fetch.snapshot.max.bytes", assign<&Config::controller_quorum_fetch_snapshot_max_bytes>},
    {"replica.lag.time.max.ms", assign<&Config::replica_lag_time_max_ms>},
    {"num.replica.fetchers", assign<&Config::num_replica_fetchers>},
    {"replica.socket.timeout.ms", assign<&Config::replica_socket_timeout_ms>},
    {"replica.fetch.wait.max.ms", assign<&Config::replica_fetch_wait_max_ms>},
    {"replica.fetch.backoff.ms", assign<&Config::replica_fetch_backoff_ms>},
    {"replica.fetch.min.bytes", assign<&Config::replica_fetch_min_bytes>},
    {"replica.fetch.max.bytes", assign<&Config::replica_fetch_max_bytes>},
    {"replica.fetch.response.max.bytes", assign<&Config::replica_fetch_response_max_bytes>},
    {"replication.quota.window.num", assign<&Config::replication_quota_window_num>},
    {"replication.quota.window.size.seconds", assign<&Config::replication_quota_window_size_seconds>},
    {"auto.leader.rebalance.enable", assign<&Config::auto_leader_rebalance_enable>},
    {"leader.imbalance.check.interval.seconds", assign<&Config::leader_imbalance_check_interval_seconds>},
};

constexpr Binding kRemoteLogBindings[] = {
    {"remote.log.metadata.custom.metadata.max.bytes",
     assign_remote<&RemoteLogConfig::metadata_custom_metadata_max_bytes>},
    {"remote.log.manager.copier.thread.pool.size", assign_remote<&RemoteLogConfig::manager_copier_thread_pool_size>},
    {"remote.log.manager.expiration.thread.pool.size",
     assign_remote<&RemoteLogConfig::manager_expiration_thread_pool_size>},
    // The older name comes first, so that the newer one wins.
    {"remote.log.manager.thread.pool.size", assign_remote<&RemoteLogConfig::manager_follower_thread_pool_size>},
    {"remote.log.manager.follower.thread.pool.size",
     assign_remote<&RemoteLogConfig::manager_follower_thread_pool_size>},
    {"remote.log.manager.task.interval.ms", assign_remote<&RemoteLogConfig::manager_task_interval_ms>},
    {"remote.log.manager.task.retry.backoff.ms", assign_remote<&RemoteLogConfig::manager_task_retry_backoff_ms>},
    {"remote.log.manager.task.retry.backoff.max.ms",
     assign_remote<&RemoteLogConfig::manager_task_retry_backoff_max_ms>},
    {"remote.log.manager.task.retry.jitter", assign_remote<&RemoteLogConfig::manager_task_retry_jitter>},
    {"remote.log.reader.threads", assign_remote<&RemoteLogConfig::reader_threads>},
    {"remote.log.reader.max.pending.tasks", assign_remote<&RemoteLogConfig::reader_max_pending_tasks>},
    {"remote.log.manager.copy.max.bytes.per.second",
     assign_remote<&RemoteLogConfig::manager_copy_max_bytes_per_second>},
    {"remote.log.manager.copy.quota.window.num", assign_remote<&RemoteLogConfig::manager_copy_quota_window_num>},
    {"remote.log.manager.copy.quota.window.size.seconds",
     assign_remote<&RemoteLogConfig::manager_copy_quota_window_size_seconds>},
    {"remote.log.manager.fetch.max.bytes.per.second",
     assign_remote<&RemoteLogConfig::manager_fetch_max_bytes_per_second>},
    {"remote.log.manager.fetch.quota.window.num", assign_remote<&RemoteLogConfig::manager_fetch_quota_window_num>},
    {"remote.log.manager.fetch.quota.window.size.seconds",
     assign_remote<&RemoteLogConfig::manager_fetch_quota_window_size_seconds>},
    {"remote.fetch.max.wait.ms", assign_remote<&RemoteLogConfig::fetch_max_wait_ms>},
    {"remote.list.offsets.request.timeout.ms", assign_remote<&RemoteLogConfig::list_offsets_request_timeout_ms>},
    {"follower.fetch.last.tiered.offset.enable",
     assign_remote<&RemoteLogConfig::follower_fetch_last_tiered_offset_enable>},
};

}  // namespace

std::span<const Binding> config_bindings() { return kBindings; }

std::span<const Binding> remote_log_bindings() { return kRemoteLogBindings; }

}  // namespace cordwood::broker::configs
