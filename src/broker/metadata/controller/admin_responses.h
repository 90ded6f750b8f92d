// Translates between admin requests and the controller's decisions. The handlers of a single node and the
// ControllerNode of several brokers share these functions, so both respond as Apache Kafka 4.4.0 does.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/config.h"
#include "broker/configs/alter_configs.h"
#include "broker/metadata/controller/reassignment.h"
#include "broker/metadata/controller/topic_decisions.h"
#include "protocol/messages/alter_configs.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/elect_leaders.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_partition_reassignments.h"
#include "protocol/messages/update_features.h"

namespace cordwood::broker::metadata {

// The entry of a created topic lists its effective settings.
protocol::CreateTopicsResponse::Topic create_topics_entry(const Config& config, const Image& image,
                                                          const CreatedTopic& topic);
protocol::CreateTopicsResponse::Topic failed_creation(const std::string& name, const Refusal& refusal);

std::vector<DeletionTarget> deletion_targets(const protocol::DeleteTopicsRequest& request, std::int16_t version);
// The error for all topics if deletion is disabled or the timeout has passed, and NONE otherwise.
protocol::ErrorCode check_deletion(const Config& config, const protocol::DeleteTopicsRequest& request,
                                   std::int16_t version);
protocol::DeleteTopicsResponse delete_topics_response(const std::vector<DeletedTopic>& topics);

protocol::CreatePartitionsResponse create_partitions_response(const std::vector<GrownTopic>& topics);

protocol::AlterPartitionReassignmentsResponse reassignment_response(
    const protocol::AlterPartitionReassignmentsRequest& request, const std::vector<ReassignedTopic>& topics);
protocol::ListPartitionReassignmentsResponse list_reassignments(
    const Image& image, const protocol::ListPartitionReassignmentsRequest& request);

protocol::UpdateFeaturesResponse update_features_response(const protocol::UpdateFeaturesRequest& request,
                                                          const Refusal& refusal);

std::vector<configs::ResourceChange> resource_changes(const protocol::AlterConfigsRequest& request);
std::vector<configs::ResourceChange> resource_changes(const protocol::IncrementalAlterConfigsRequest& request);

enum class ElectionType : std::int8_t { preferred = 0, unclean = 1 };
enum class ElectionOutcome : std::uint8_t { elected, not_needed, no_candidate };
using Elect = std::function<ElectionOutcome(const TopicState& topic, PartitionId index, ElectionType type)>;

// Calls `elect` for each existing partition that the request selects.
protocol::ElectLeadersResponse elect_each(const Image& image, const protocol::ElectLeadersRequest& request,
                                          const Elect& elect);

// These return the response in which everything that the request names has failed with `code`.
protocol::CreateTopicsResponse failure_response(const protocol::CreateTopicsRequest& request, protocol::ErrorCode code);
protocol::DeleteTopicsResponse failure_response(const std::vector<DeletionTarget>& targets, protocol::ErrorCode code);
protocol::CreatePartitionsResponse failure_response(const protocol::CreatePartitionsRequest& request,
                                                    protocol::ErrorCode code);
protocol::AlterPartitionReassignmentsResponse failure_response(
    const protocol::AlterPartitionReassignmentsRequest& request, protocol::ErrorCode code);

}  // namespace cordwood::broker::metadata
