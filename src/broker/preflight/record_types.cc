#include "broker/preflight/record_types.h"

#include "broker/metadata/topic_name.h"

namespace cordwood::broker::preflight {
namespace record_table {

using enum Treatment;

constexpr std::string_view kMetadata = "__cluster_metadata";
constexpr std::string_view kOffsets = metadata::kConsumerOffsets;
constexpr std::string_view kTransactions = metadata::kTransactionState;
constexpr std::string_view kShareState = metadata::kShareGroupState;
constexpr std::string_view kRemoteLog = "__remote_log_metadata";

// record_types_test.cc compares this table with the types in Kafka's jars and with Cordwood's behaviour.
constexpr RecordType kTypes[] = {
    {kMetadata, 0, "RegisterBroker", served},
    {kMetadata, 1, "UnregisterBroker", served},
    {kMetadata, 2, "Topic", served},
    {kMetadata, 3, "Partition", served},
    {kMetadata, 4, "Config", served},
    {kMetadata, 5, "PartitionChange", served},
    {kMetadata, 7, "FenceBroker", served},
    {kMetadata, 8, "UnfenceBroker", served},
    {kMetadata, 9, "RemoveTopic", served},
    {kMetadata, 10, "DelegationToken", served},
    {kMetadata, 11, "UserScramCredential", served},
    {kMetadata, 12, "FeatureLevel", served},
    {kMetadata, 14, "ClientQuota", served},
    {kMetadata, 15, "ProducerIds", served},
    {kMetadata, 17, "BrokerRegistrationChange", served},
    {kMetadata, 18, "AccessControlEntry", served},
    {kMetadata, 19, "RemoveAccessControlEntry", served},
    {kMetadata, 20, "NoOp", stateless},
    {kMetadata, 21, "ZkMigrationState", stateless},
    {kMetadata, 22, "RemoveUserScramCredential", served},
    {kMetadata, 23, "BeginTransaction", served},
    {kMetadata, 24, "EndTransaction", served},
    {kMetadata, 25, "AbortTransaction", served},
    {kMetadata, 26, "RemoveDelegationToken", served},
    {kMetadata, 27, "RegisterController", served},
    {kMetadata, 28, "ClearElr", served},
    {kMetadata, 29, "UnregisterController", served},
    {kOffsets, 0, "LegacyOffsetCommit", served},
    {kOffsets, 1, "OffsetCommit", served},
    {kOffsets, 2, "GroupMetadata", served},
    {kOffsets, 3, "ConsumerGroupMetadata", served},
    {kOffsets, 4, "ConsumerGroupPartitionMetadata", served},
    {kOffsets, 5, "ConsumerGroupMemberMetadata", served},
    {kOffsets, 6, "ConsumerGroupTargetAssignmentMetadata", served},
    {kOffsets, 7, "ConsumerGroupTargetAssignmentMember", served},
    {kOffsets, 8, "ConsumerGroupCurrentMemberAssignment", served},
    {kOffsets, 10, "ShareGroupMemberMetadata", served},
    {kOffsets, 11, "ShareGroupMetadata", served},
    {kOffsets, 12, "ShareGroupTargetAssignmentMetadata", served},
    {kOffsets, 13, "ShareGroupTargetAssignmentMember", served},
    {kOffsets, 14, "ShareGroupCurrentMemberAssignment", served},
    {kOffsets, 15, "ShareGroupStatePartitionMetadata", served},
    {kOffsets, 16, "ConsumerGroupRegularExpression", served},
    {kOffsets, 17, "StreamsGroupMetadata", served},
    {kOffsets, 19, "StreamsGroupMemberMetadata", served},
    {kOffsets, 20, "StreamsGroupTargetAssignmentMetadata", served},
    {kOffsets, 21, "StreamsGroupTargetAssignmentMember", served},
    {kOffsets, 22, "StreamsGroupCurrentMemberAssignment", served},
    {kOffsets, 23, "StreamsGroupTopology", served},
    {kTransactions, 0, "TransactionLog", served},
    {kShareState, 0, "ShareSnapshot", served},
    {kShareState, 1, "ShareUpdate", served},
    {kRemoteLog, 0, "RemoteLogSegmentMetadata", preserved, "tiered storage"},
    {kRemoteLog, 1, "RemoteLogSegmentMetadataUpdate", preserved, "tiered storage"},
    {kRemoteLog, 2, "RemotePartitionDeleteMetadata", preserved, "tiered storage"},
    {kRemoteLog, 3, "RemoteLogSegmentMetadataSnapshot", preserved, "tiered storage"},
};

}  // namespace record_table

std::span<const RecordType> record_types() {
  return record_table::kTypes;
}

}  // namespace cordwood::broker::preflight
