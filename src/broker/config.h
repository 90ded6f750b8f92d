// broker/config.h — the options of the process: typed fields for what is read, one table for every Kafka key.
//
// The table (broker/configs/broker_config_table.inc) names each of Kafka 4.4.0's broker keys: type, default, range, scope,
// and whether Cordwood acts on it. A key that Kafka has and we do not act on gives one warning; a key that nobody knows is
// named, and refused when it looks like a misspelling of a known one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "base/types.h"
#include "storage/log_config.h"

namespace cordwood::broker {

struct ListenerAddress {
  std::string name;      // "PLAINTEXT"
  std::string protocol;  // "PLAINTEXT", from listener.security.protocol.map
  std::string host;      // "" binds all
  std::uint16_t port = 9092;
  bool operator==(const ListenerAddress&) const = default;
};

// group.consumer.migration.policy: in which directions a group with members may change its protocol (KIP-848).
// An upgrade turns a classic group into a consumer group, and a downgrade does the reverse.
enum class MigrationPolicy : std::uint8_t { disabled, upgrade, downgrade, bidirectional };

// An entry of controller.quorum.bootstrap.servers or controller.quorum.voters.
struct ControllerAddress {
  std::optional<NodeId> id;  // only voters have one
  std::string host;
  std::uint16_t port = 0;
  bool operator==(const ControllerAddress&) const = default;
};

// replica.selector.class: chooses the replica that a consumer should fetch from (KIP-392).
enum class ReplicaSelector : std::uint8_t { leader, rack_aware };

// One key and its value, with the place where the user wrote it.
struct Setting {
  // A placeholder of a config provider, and the text that replaced it. That text may be a secret.
  struct Substitution {
    std::string placeholder;
    std::string text;
  };
  std::string key;
  std::string value;
  std::string origin;  // for messages: "server.properties line 3", "KAFKA_NODE_ID"; may be empty
  std::vector<Substitution> substitutions;
};

// Returns the settings of a properties file in order. Fails with Errc::invalid, naming the file and the line.
Result<std::vector<Setting>> read_settings(std::string_view text, std::string_view file_name);

inline constexpr const char* kRemoteLogMetadataTopic = "__remote_log_metadata";

// The settings of tiered storage (KIP-405). A field is named after its key without the leading "remote.log.".
// Some are dynamic: remote_log_settings() in dynamic_settings.h returns the values in force.
struct RemoteLogConfig {
  // True with remote.log.storage.system.enable=true or with cordwood.remote.storage.
  bool is_enabled = false;

  // The variables that an S3 store reads: HOME and AWS_*. Some are secrets. The store's other settings stay in
  // Config::given, and configs/tiering/remote_store_settings.h parses them.
  std::map<std::string, std::string> environment;

  // rlmm.config.remote.log.metadata.topic.*. A cluster member has Kafka's defaults of 3 replicas and 2 in sync.
  std::int32_t metadata_topic_num_partitions = 50;
  std::int16_t metadata_topic_replication_factor = 1;
  std::int32_t metadata_topic_min_isr = 1;
  DurationMs metadata_topic_retention_ms{-1};
  ByteCount metadata_custom_metadata_max_bytes{128};

  std::int32_t manager_copier_thread_pool_size = 10;
  std::int32_t manager_expiration_thread_pool_size = 10;
  std::int32_t manager_follower_thread_pool_size = 2;  // or the older remote.log.manager.thread.pool.size
  DurationMs manager_task_interval_ms{30'000};
  DurationMs manager_task_retry_backoff_ms{500};
  DurationMs manager_task_retry_backoff_max_ms{30'000};
  double manager_task_retry_jitter = 0.2;
  std::int32_t reader_threads = 10;
  std::int32_t reader_max_pending_tasks = 100;

  std::int64_t manager_copy_max_bytes_per_second = INT64_MAX;
  std::int32_t manager_copy_quota_window_num = 11;
  std::int32_t manager_copy_quota_window_size_seconds = 1;
  std::int64_t manager_fetch_max_bytes_per_second = INT64_MAX;
  std::int32_t manager_fetch_quota_window_num = 11;
  std::int32_t manager_fetch_quota_window_size_seconds = 1;

  DurationMs fetch_max_wait_ms{500};                   // remote.fetch.max.wait.ms
  DurationMs list_offsets_request_timeout_ms{30'000};  // remote.list.offsets.request.timeout.ms
  bool follower_fetch_last_tiered_offset_enable = false;

  bool operator==(const RemoteLogConfig&) const = default;
};

struct Config {
  NodeId node_id{1};
  std::vector<std::string> log_dirs{"./cordwood-data"};
  std::string metadata_log_dir;                        // "": the first of log_dirs
  std::vector<ListenerAddress> listeners{{"PLAINTEXT", "PLAINTEXT", "127.0.0.1", 9092}};  // controller listeners left out
  std::optional<std::vector<ListenerAddress>> advertised_listeners;  // absent: a client is told the address it used
  ListenerAddress controller_listener{"CONTROLLER", "PLAINTEXT", "localhost", 9093};
  std::optional<std::string> rack;                     // broker.rack

  ByteCount metadata_log_max_record_bytes_between_snapshots{20 * MiB};
  DurationMs metadata_log_max_snapshot_interval_ms{3'600'000};
  ByteCount metadata_log_segment_bytes{1 * GiB};       // or internal.metadata.log.segment.bytes, which goes first
  DurationMs metadata_log_segment_ms{604'800'000};
  ByteCount metadata_max_retention_bytes{100 * MiB};
  DurationMs metadata_max_retention_ms{604'800'000};

  bool auto_create_topics_enable = true;
  bool delete_topic_enable = true;
  std::int32_t num_partitions = 1;
  std::int16_t default_replication_factor = 1;
  std::int32_t num_network_threads = 0;                // 0: one loop per core; Kafka's default 3 is not taken over
  ByteCount socket_request_max_bytes{100 * MiB};
  DurationMs connections_max_idle_ms{600'000};
  std::int32_t max_connections = INT32_MAX;
  std::int32_t max_connections_per_ip = INT32_MAX;
  ByteCount fetch_max_bytes{57'671'680};
  std::int32_t max_incremental_fetch_session_cache_slots = 1000;
  std::int32_t max_request_partition_size_limit = 2000;

  std::int32_t offsets_topic_num_partitions = 50;
  std::int16_t offsets_topic_replication_factor = 1;   // Kafka's default 3 cannot be met by one broker
  ByteCount offsets_topic_segment_bytes{104'857'600};
  std::int32_t offset_metadata_max_bytes = 4096;
  std::int64_t offsets_retention_minutes = 10'080;
  DurationMs offsets_retention_check_interval_ms{600'000};
  DurationMs group_min_session_timeout_ms{6'000};
  DurationMs group_max_session_timeout_ms{1'800'000};
  DurationMs group_initial_rebalance_delay_ms{3'000};
  std::int32_t group_max_size = INT32_MAX;

  std::int32_t num_recovery_threads_per_data_dir = 2;
  DurationMs log_flush_offset_checkpoint_interval_ms{60'000};
  DurationMs log_flush_start_offset_checkpoint_interval_ms{60'000};
  DurationMs replica_high_watermark_checkpoint_interval_ms{5'000};
  DurationMs log_flush_scheduler_interval_ms{INT64_MAX};
  DurationMs log_retention_check_interval_ms{300'000};
  DurationMs log_initial_task_delay_ms{30'000};
  DurationMs producer_id_expiration_ms{86'400'000};
  DurationMs producer_id_expiration_check_interval_ms{600'000};

  ByteCount min_free_bytes{64 * MiB};                  // cordwood.min.free.bytes: with less, leaders take no records

  // cordwood.inspector.*: HOST:PORT, empty for none; absent: 127.0.0.1:9192 where that is free. A token, demanded of all who ask.
  // Whether the page may change anything: absent, only of a broker without any settings.
  std::optional<std::string> inspector_listener;
  std::optional<std::string> inspector_token;
  std::optional<bool> inspector_actions;

  // Every key that was set, as text, for DescribeConfigs (STATIC_BROKER_CONFIG) and as defaults of topic configs.
  std::map<std::string, std::string> given;

  DurationMs offsets_commit_timeout_ms{5'000};
  std::vector<std::string> group_coordinator_rebalance_protocols{"classic", "consumer", "streams"};
  // A group can override some of these: read them through configs/consumer_group_settings.h.
  DurationMs group_consumer_session_timeout_ms{45'000};
  DurationMs group_consumer_min_session_timeout_ms{45'000};
  DurationMs group_consumer_max_session_timeout_ms{60'000};
  DurationMs group_consumer_heartbeat_interval_ms{5'000};
  DurationMs group_consumer_min_heartbeat_interval_ms{5'000};
  DurationMs group_consumer_max_heartbeat_interval_ms{15'000};
  DurationMs group_consumer_assignment_interval_ms{1'000};
  DurationMs group_consumer_min_assignment_interval_ms{0};
  DurationMs group_consumer_max_assignment_interval_ms{15'000};
  bool group_consumer_assignor_offload_enable = true;
  std::int32_t group_consumer_max_size = INT32_MAX;
  std::vector<std::string> group_consumer_assignors{"uniform", "range"};  // short names; the first is the default
  MigrationPolicy group_consumer_migration_policy = MigrationPolicy::bidirectional;
  DurationMs group_consumer_regex_refresh_interval_ms{600'000};

  std::int32_t transaction_state_log_num_partitions = 50;
  std::int16_t transaction_state_log_replication_factor = 1;  // one broker cannot meet Kafka's default of 3
  std::int32_t transaction_state_log_min_isr = 1;  // nor its default of 2
  ByteCount transaction_state_log_segment_bytes{104'857'600};
  bool transaction_partition_verification_enable = true;  // dynamic: see dynamic_settings.h
  DurationMs transactional_id_expiration_ms{604'800'000};
  DurationMs transaction_max_timeout_ms{900'000};
  DurationMs transaction_abort_timed_out_transaction_cleanup_interval_ms{10'000};
  DurationMs transaction_remove_expired_transaction_cleanup_interval_ms{3'600'000};
  DurationMs add_partitions_to_txn_retry_backoff_max_ms{100};

  // The id with which empty directories are formatted, and which formatted ones must have. Absent: a random or any id.
  std::optional<std::string> cluster_id;

  // process.roles=broker: this broker joins the cluster of `controllers`, and has no controller of its own.
  bool is_cluster_member = false;
  std::vector<ControllerAddress> controllers;
  std::string inter_broker_listener_name = "PLAINTEXT";
  DurationMs request_timeout_ms{30'000};
  DurationMs broker_heartbeat_interval_ms{2'000};
  DurationMs broker_session_timeout_ms{9'000};
  DurationMs initial_broker_registration_timeout_ms{60'000};
  bool controlled_shutdown_enable = true;
  DurationMs log_dir_failure_timeout_ms{30'000};
  DurationMs controller_quorum_fetch_timeout_ms{2'000};
  DurationMs controller_quorum_request_timeout_ms{2'000};
  DurationMs controller_quorum_retry_backoff_ms{20};
  ByteCount controller_quorum_fetch_max_bytes{1 * MiB};
  ByteCount controller_quorum_fetch_snapshot_max_bytes{1 * MiB};

  DurationMs replica_lag_time_max_ms{30'000};
  ReplicaSelector replica_selector = ReplicaSelector::leader;
  std::int32_t num_replica_fetchers = 1;
  DurationMs replica_socket_timeout_ms{30'000};
  DurationMs replica_fetch_wait_max_ms{500};
  DurationMs replica_fetch_backoff_ms{1'000};
  ByteCount replica_fetch_min_bytes{1};
  ByteCount replica_fetch_max_bytes{1 * MiB};
  ByteCount replica_fetch_response_max_bytes{10 * MiB};
  std::int32_t replication_quota_window_num = 11;
  std::int32_t replication_quota_window_size_seconds = 1;

  // These are read by the controller of `cordwood --brokers N`.
  bool auto_leader_rebalance_enable = true;
  std::int64_t leader_imbalance_check_interval_seconds = 300;

  // Where each key of `given` was written, such as "server.properties line 3", for messages. A key may be missing.
  std::map<std::string, std::string> origins;
  // The value of KAFKA_OPTS. Its -D options can name the JAAS file, a trust store or a proxy, and limit TLS.
  std::string java_options;
  DurationMs authentication_timeout_ms{30'000};  // cordwood.authentication.timeout.ms
  ByteCount scrub_bytes_per_second{4 * MiB};     // cordwood.scrub.bytes.per.second
  ByteCount max_memory_bytes{0};                 // cordwood.max.memory.bytes; 0 derives it from the process's limits
  ByteCount queued_max_request_bytes{-1};
  // The environment variables with JVM options, such as JAVA_TOOL_OPTIONS, by name. `java_options` replaces KAFKA_OPTS.
  std::map<std::string, std::string> java_variables;

  RemoteLogConfig remote_log;
  bool retention_on_demand = false;  // cordwood.retention.on.demand

  // From "key=value" pairs in order, later ones winning. Bad values: Errc::invalid with Kafka's text. A key that only
  // resembles one of Kafka's: Errc::invalid naming both. Keys that nobody knows and keys without effect: one warning
  // each. Errc::unsupported for a controller of other nodes, for Kerberos and for custom Java classes.
  static Result<Config> from_properties(const std::vector<std::pair<std::string, std::string>>& properties,
                                        Logger& logger);
  // The same from the text of a file, whose name and lines are then part of the messages; `overrides` count as given
  // after it.
  static Result<Config> from_file(std::string_view text, std::string_view file_name,
                                  const std::vector<std::pair<std::string, std::string>>& overrides, Logger& logger);
  // The same from settings whose placeholders are already resolved (configs/config_providers.h). Errors and warnings name
  // the origin of a setting, and show placeholders instead of the text that replaced them.
  static Result<Config> from_settings(const std::vector<Setting>& settings, Logger& logger);

  // A listener that asks for port 0 has got this one: it is what clients and the metadata are told from now on.
  void set_bound_port(const std::string& listener_name, std::uint16_t port);
};

}  // namespace cordwood::broker
