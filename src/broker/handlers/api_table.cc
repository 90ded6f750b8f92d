#include "broker/handlers/api_table.h"

#include <algorithm>
#include <array>

namespace cordwood::broker {
namespace {

// Enough to name every partition of a broker with 100,000 of them, each in a topic of its own.
constexpr std::int64_t kLongList = 250'000;
// For requests that name only topics.
constexpr std::int64_t kTopicList = 100'000;
// For requests that name no topics, groups or members.
constexpr std::int64_t kShortList = 100;
// An event loop handles this many entries in about a millisecond.
constexpr std::int64_t kLoopList = 1'000;
// For APIs where a single entry can stand for much stored data, or for disk I/O.
constexpr std::int64_t kNeverOnLoop = RequestLimits::kNeverOnLoop;
// A fetch waits on the timers of its event loop, and the state of a login belongs to that loop.
constexpr std::int64_t kAlwaysOnLoop = RequestLimits::kAlwaysOnLoop;

constexpr std::array kApis = {
    ApiEntry{0, "Produce", 0, 3, 13, handle_produce, {kLongList, 10'000}},
    ApiEntry{1, "Fetch", 4, 4, 18, handle_fetch, {kLongList, kAlwaysOnLoop}},
    ApiEntry{2, "ListOffsets", 1, 1, 11, handle_list_offsets, {kLongList, kLoopList}},
    ApiEntry{3, "Metadata", 0, 0, 13, handle_metadata, {kLongList, kLoopList}},
    ApiEntry{8, "OffsetCommit", 2, 2, 10, handle_offset_commit, {kLongList, kLoopList}},
    ApiEntry{9, "OffsetFetch", 1, 1, 10, handle_offset_fetch, {kLongList, kLoopList}},
    ApiEntry{10, "FindCoordinator", 0, 0, 6, handle_find_coordinator, {kLongList, kLoopList}},
    ApiEntry{11, "JoinGroup", 0, 0, 9, handle_join_group, {kShortList, kShortList}},
    ApiEntry{12, "Heartbeat", 0, 0, 4, handle_heartbeat, {kShortList, kShortList}},
    ApiEntry{13, "LeaveGroup", 0, 0, 5, handle_leave_group, {kLongList, kLoopList}},
    ApiEntry{14, "SyncGroup", 0, 0, 5, handle_sync_group, {kLongList, kLoopList}},
    ApiEntry{15, "DescribeGroups", 0, 0, 6, handle_describe_groups, {kLongList, kNeverOnLoop}},
    ApiEntry{16, "ListGroups", 0, 0, 5, handle_list_groups, {kShortList, kNeverOnLoop}},
    ApiEntry{17, "SaslHandshake", 0, 0, 1, handle_sasl_handshake, {kShortList, kAlwaysOnLoop}},
    ApiEntry{18, "ApiVersions", 0, 0, 5, handle_api_versions, {kShortList, kShortList}},
    ApiEntry{19, "CreateTopics", 2, 2, 7, handle_create_topics, {kLongList, kLoopList}},
    ApiEntry{20, "DeleteTopics", 1, 1, 6, handle_delete_topics, {kTopicList, kLoopList}},
    ApiEntry{21, "DeleteRecords", 0, 0, 2, handle_delete_records, {kLongList, kNeverOnLoop}},
    ApiEntry{22, "InitProducerId", 0, 0, 5, handle_init_producer_id, {kShortList, kShortList}},
    ApiEntry{23, "OffsetForLeaderEpoch", 2, 2, 4, handle_offset_for_leader_epoch, {kLongList, kLoopList}},
    ApiEntry{24, "AddPartitionsToTxn", 0, 0, 5, handle_add_partitions_to_txn, {kLongList, kLoopList}},
    ApiEntry{25, "AddOffsetsToTxn", 0, 0, 4, handle_add_offsets_to_txn, {kShortList, kShortList}},
    ApiEntry{26, "EndTxn", 0, 0, 5, handle_end_txn, {kShortList, kShortList}},
    ApiEntry{27, "WriteTxnMarkers", 1, 1, 2, handle_write_txn_markers, {kLongList, kLoopList}},
    ApiEntry{28, "TxnOffsetCommit", 0, 0, 6, handle_txn_offset_commit, {kLongList, kLoopList}},
    ApiEntry{29, "DescribeAcls", 1, 1, 3, handle_describe_acls, {kShortList, kNeverOnLoop}},
    ApiEntry{30, "CreateAcls", 1, 1, 3, handle_create_acls, {kTopicList, kLoopList}},
    ApiEntry{31, "DeleteAcls", 1, 1, 3, handle_delete_acls, {kTopicList, kLoopList}},
    ApiEntry{32, "DescribeConfigs", 1, 1, 4, handle_describe_configs, {kLongList, kNeverOnLoop}},
    ApiEntry{33, "AlterConfigs", 0, 0, 2, handle_alter_configs, {kLongList, kLoopList}},
    ApiEntry{34, "AlterReplicaLogDirs", 1, 1, 2, handle_alter_replica_log_dirs, {kLongList, kNeverOnLoop}},
    ApiEntry{35, "DescribeLogDirs", 1, 1, 5, handle_describe_log_dirs, {kLongList, kLoopList}},
    ApiEntry{36, "SaslAuthenticate", 0, 0, 2, handle_sasl_authenticate, {kShortList, kAlwaysOnLoop}},
    ApiEntry{37, "CreatePartitions", 0, 0, 3, handle_create_partitions, {kTopicList, kLoopList}},
    ApiEntry{38, "CreateDelegationToken", 1, 1, 3, handle_create_delegation_token, {kLoopList, kLoopList}},
    ApiEntry{39, "RenewDelegationToken", 1, 1, 2, handle_renew_delegation_token, {kShortList, kShortList}},
    ApiEntry{40, "ExpireDelegationToken", 1, 1, 2, handle_expire_delegation_token, {kShortList, kShortList}},
    ApiEntry{41, "DescribeDelegationToken", 1, 1, 3, handle_describe_delegation_token, {kTopicList, kNeverOnLoop}},
    ApiEntry{42, "DeleteGroups", 0, 0, 3, handle_delete_groups, {kLongList, kNeverOnLoop}},
    ApiEntry{43, "ElectLeaders", 0, 0, 2, handle_elect_leaders, {kLongList, kNeverOnLoop}},
    ApiEntry{44, "IncrementalAlterConfigs", 0, 0, 1, handle_incremental_alter_configs, {kLongList, kLoopList}},
    ApiEntry{45, "AlterPartitionReassignments", 0, 0, 1, handle_alter_partition_reassignments,
             {2 * kLongList, kLoopList}},
    ApiEntry{46, "ListPartitionReassignments", 0, 0, 0, handle_list_partition_reassignments, {kLongList, kNeverOnLoop}},
    ApiEntry{47, "OffsetDelete", 0, 0, 0, handle_offset_delete, {kLongList, kNeverOnLoop}},
    ApiEntry{48, "DescribeClientQuotas", 0, 0, 1, handle_describe_client_quotas, {kShortList, kNeverOnLoop}},
    ApiEntry{49, "AlterClientQuotas", 0, 0, 1, handle_alter_client_quotas, {kLongList, kNeverOnLoop}},
    ApiEntry{50, "DescribeUserScramCredentials", 0, 0, 0, handle_describe_user_scram_credentials,
             {kTopicList, kNeverOnLoop}},
    ApiEntry{51, "AlterUserScramCredentials", 0, 0, 0, handle_alter_user_scram_credentials, {kTopicList, kLoopList}},
    ApiEntry{55, "DescribeQuorum", 0, 0, 2, handle_describe_quorum, {kShortList, kShortList}},
    ApiEntry{57, "UpdateFeatures", 0, 0, 2, handle_update_features, {kShortList, kShortList}},
    ApiEntry{60, "DescribeCluster", 0, 0, 2, handle_describe_cluster, {kShortList, kShortList}},
    ApiEntry{61, "DescribeProducers", 0, 0, 0, handle_describe_producers, {kLongList, kNeverOnLoop}},
    ApiEntry{64, "UnregisterBroker", 0, 0, 0, handle_unregister_broker, {kShortList, kShortList}},
    ApiEntry{65, "DescribeTransactions", 0, 0, 0, handle_describe_transactions, {kLongList, kNeverOnLoop}},
    ApiEntry{66, "ListTransactions", 0, 0, 2, handle_list_transactions, {kLongList, kNeverOnLoop}},
    ApiEntry{68, "ConsumerGroupHeartbeat", 0, 0, 1, handle_consumer_group_heartbeat, {kLongList, kLoopList}},
    ApiEntry{69, "ConsumerGroupDescribe", 0, 0, 1, handle_consumer_group_describe, {kLongList, kNeverOnLoop}},
    ApiEntry{71, "GetTelemetrySubscriptions", 0, 0, 0, handle_get_telemetry_subscriptions, {kShortList, kNeverOnLoop}},
    ApiEntry{72, "PushTelemetry", 0, 0, 0, handle_push_telemetry, {kShortList, kNeverOnLoop}},
    ApiEntry{74, "ListConfigResources", 0, 0, 1, handle_list_config_resources, {kShortList, kNeverOnLoop}},
    ApiEntry{75, "DescribeTopicPartitions", 0, 0, 0, handle_describe_topic_partitions, {kLongList, kNeverOnLoop}},
    ApiEntry{76, "ShareGroupHeartbeat", 1, 1, 1, handle_share_group_heartbeat, {kLongList, kLoopList}},
    ApiEntry{77, "ShareGroupDescribe", 1, 1, 1, handle_share_group_describe, {kLongList, kNeverOnLoop}},
    ApiEntry{78, "ShareFetch", 1, 1, 2, handle_share_fetch, {kLongList, kAlwaysOnLoop}},
    ApiEntry{79, "ShareAcknowledge", 1, 1, 2, handle_share_acknowledge, {kLongList, kAlwaysOnLoop}},
    ApiEntry{80, "AddRaftVoter", 0, 0, 1, handle_add_raft_voter, {kShortList, kShortList}},
    ApiEntry{81, "RemoveRaftVoter", 0, 0, 0, handle_remove_raft_voter, {kShortList, kShortList}},
    ApiEntry{83, "InitializeShareGroupState", 0, 0, 0, handle_initialize_share_group_state, {kLongList, kLoopList}},
    ApiEntry{84, "ReadShareGroupState", 0, 0, 0, handle_read_share_group_state, {kLongList, kLoopList}},
    ApiEntry{85, "WriteShareGroupState", 0, 0, 1, handle_write_share_group_state, {kLongList, kLoopList}},
    ApiEntry{86, "DeleteShareGroupState", 0, 0, 0, handle_delete_share_group_state, {kLongList, kLoopList}},
    ApiEntry{87, "ReadShareGroupStateSummary", 0, 0, 1, handle_read_share_group_state_summary, {kLongList, kLoopList}},
    ApiEntry{88, "StreamsGroupHeartbeat", 0, 0, 1, handle_streams_group_heartbeat, {kLongList, kLoopList}},
    ApiEntry{89, "StreamsGroupDescribe", 0, 0, 1, handle_streams_group_describe, {kLongList, kNeverOnLoop}},
    ApiEntry{90, "DescribeShareGroupOffsets", 0, 0, 1, handle_describe_share_group_offsets, {kLongList, kNeverOnLoop}},
    ApiEntry{91, "AlterShareGroupOffsets", 0, 0, 0, handle_alter_share_group_offsets, {kLongList, kNeverOnLoop}},
    ApiEntry{92, "DeleteShareGroupOffsets", 0, 0, 0, handle_delete_share_group_offsets, {kLongList, kNeverOnLoop}},
    ApiEntry{93, "StreamsGroupTopologyDescriptionUpdate", 0, 0, 0, handle_streams_group_topology_description_update,
             {kLongList, kLoopList}},
    ApiEntry{94, "UnregisterController", 0, 0, 0, handle_unregister_controller, {kShortList, kShortList}},
};
static_assert(std::ranges::is_sorted(kApis, {}, &ApiEntry::key));

}  // namespace

std::span<const ApiEntry> api_table() { return kApis; }

const ApiEntry* find_api(std::int16_t key) {
  const std::span<const ApiEntry> apis = api_table();
  auto at = std::ranges::lower_bound(apis, key, {}, &ApiEntry::key);
  return at != apis.end() && at->key == key ? &*at : nullptr;
}

std::span<const ApiEntry> member_api_table() { return api_table(); }

const ApiEntry* find_member_api(std::int16_t key) { return find_api(key); }

}  // namespace cordwood::broker
