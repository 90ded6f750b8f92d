// broker/handlers/api_table.h — which APIs are served, in which versions, by which function.
//
// ApiVersions answers from this table, so it says only what is truly served; ranges are Apache Kafka 4.4.0's.
#pragma once

#include <cstdint>
#include <span>

#include "broker/exchange.h"
#include "broker/handlers/request_limits.h"

namespace cordwood::broker {

using Handler = void (*)(Broker&, Exchange);

struct ApiEntry {
  std::int16_t key;
  const char* name;
  std::int16_t min_advertised;  // Produce says 0, though 3 is the lowest accepted (KAFKA-18659)
  std::int16_t min_version;     // lowest accepted
  std::int16_t max_version;     // inclusive
  Handler handler;
  RequestLimits limits;
};

std::span<const ApiEntry> api_table();         // ascending by key
const ApiEntry* find_api(std::int16_t key);    // null when not served

// A cluster member serves the same APIs, and forwards some of them to its controller (forwarding/forwarded_apis.h).
std::span<const ApiEntry> member_api_table();
const ApiEntry* find_member_api(std::int16_t key);  // null when not served

// One file each: handlers/NN_name.cc.
void handle_produce(Broker&, Exchange);
void handle_fetch(Broker&, Exchange);
void handle_list_offsets(Broker&, Exchange);
void handle_metadata(Broker&, Exchange);
void handle_offset_commit(Broker&, Exchange);
void handle_offset_fetch(Broker&, Exchange);
void handle_find_coordinator(Broker&, Exchange);
void handle_join_group(Broker&, Exchange);
void handle_heartbeat(Broker&, Exchange);
void handle_leave_group(Broker&, Exchange);
void handle_sync_group(Broker&, Exchange);
void handle_describe_groups(Broker&, Exchange);
void handle_list_groups(Broker&, Exchange);
void handle_sasl_handshake(Broker&, Exchange);
void handle_api_versions(Broker&, Exchange);
void handle_create_topics(Broker&, Exchange);
void handle_delete_topics(Broker&, Exchange);
void handle_delete_records(Broker&, Exchange);
void handle_init_producer_id(Broker&, Exchange);
void handle_offset_for_leader_epoch(Broker&, Exchange);
void handle_add_partitions_to_txn(Broker&, Exchange);
void handle_add_offsets_to_txn(Broker&, Exchange);
void handle_end_txn(Broker&, Exchange);
void handle_write_txn_markers(Broker&, Exchange);
void handle_txn_offset_commit(Broker&, Exchange);
void handle_describe_acls(Broker&, Exchange);
void handle_create_acls(Broker&, Exchange);
void handle_delete_acls(Broker&, Exchange);
void handle_describe_configs(Broker&, Exchange);
void handle_alter_configs(Broker&, Exchange);
void handle_alter_replica_log_dirs(Broker&, Exchange);
void handle_describe_log_dirs(Broker&, Exchange);
void handle_sasl_authenticate(Broker&, Exchange);
void handle_create_partitions(Broker&, Exchange);
void handle_create_delegation_token(Broker&, Exchange);
void handle_renew_delegation_token(Broker&, Exchange);
void handle_expire_delegation_token(Broker&, Exchange);
void handle_describe_delegation_token(Broker&, Exchange);
void handle_delete_groups(Broker&, Exchange);
void handle_elect_leaders(Broker&, Exchange);
void handle_incremental_alter_configs(Broker&, Exchange);
void handle_alter_partition_reassignments(Broker&, Exchange);
void handle_list_partition_reassignments(Broker&, Exchange);
void handle_offset_delete(Broker&, Exchange);
void handle_describe_client_quotas(Broker&, Exchange);
void handle_alter_client_quotas(Broker&, Exchange);
void handle_describe_user_scram_credentials(Broker&, Exchange);
void handle_alter_user_scram_credentials(Broker&, Exchange);
void handle_describe_quorum(Broker&, Exchange);
void handle_update_features(Broker&, Exchange);
void handle_describe_cluster(Broker&, Exchange);
void handle_describe_producers(Broker&, Exchange);
void handle_describe_transactions(Broker&, Exchange);
void handle_list_transactions(Broker&, Exchange);
void handle_consumer_group_heartbeat(Broker&, Exchange);
void handle_consumer_group_describe(Broker&, Exchange);
void handle_list_config_resources(Broker&, Exchange);
void handle_describe_topic_partitions(Broker&, Exchange);
void handle_get_telemetry_subscriptions(Broker&, Exchange);
void handle_push_telemetry(Broker&, Exchange);
void handle_share_group_heartbeat(Broker&, Exchange);
void handle_share_group_describe(Broker&, Exchange);
void handle_share_fetch(Broker&, Exchange);
void handle_share_acknowledge(Broker&, Exchange);
void handle_initialize_share_group_state(Broker&, Exchange);
void handle_read_share_group_state(Broker&, Exchange);
void handle_write_share_group_state(Broker&, Exchange);
void handle_delete_share_group_state(Broker&, Exchange);
void handle_read_share_group_state_summary(Broker&, Exchange);
void handle_streams_group_heartbeat(Broker&, Exchange);
void handle_streams_group_describe(Broker&, Exchange);
void handle_describe_share_group_offsets(Broker&, Exchange);
void handle_alter_share_group_offsets(Broker&, Exchange);
void handle_delete_share_group_offsets(Broker&, Exchange);
void handle_streams_group_topology_description_update(Broker&, Exchange);
void handle_unregister_broker(Broker&, Exchange);
void handle_add_raft_voter(Broker&, Exchange);
void handle_remove_raft_voter(Broker&, Exchange);
void handle_unregister_controller(Broker&, Exchange);

}  // namespace cordwood::broker
