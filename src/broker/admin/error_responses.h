// For each forwarded API, the response that fails a whole request with one error.
#pragma once

#include "broker/metadata/controller/placement.h"
#include "protocol/messages/add_raft_voter.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/alter_configs.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/alter_user_scram_credentials.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/create_delegation_token.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/describe_quorum.h"
#include "protocol/messages/elect_leaders.h"
#include "protocol/messages/expire_delegation_token.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_partition_reassignments.h"
#include "protocol/messages/remove_raft_voter.h"
#include "protocol/messages/renew_delegation_token.h"
#include "protocol/messages/unregister_broker.h"
#include "protocol/messages/unregister_controller.h"
#include "protocol/messages/update_features.h"

namespace cordwood::broker {

protocol::CreateTopicsResponse error_response(const protocol::CreateTopicsRequest& request,
                                              const metadata::Refusal& error);
protocol::DeleteTopicsResponse error_response(const protocol::DeleteTopicsRequest& request,
                                              const metadata::Refusal& error);
protocol::AlterConfigsResponse error_response(const protocol::AlterConfigsRequest& request,
                                              const metadata::Refusal& error);
protocol::CreatePartitionsResponse error_response(const protocol::CreatePartitionsRequest& request,
                                                  const metadata::Refusal& error);
protocol::ElectLeadersResponse error_response(const protocol::ElectLeadersRequest& request,
                                              const metadata::Refusal& error);
protocol::IncrementalAlterConfigsResponse error_response(const protocol::IncrementalAlterConfigsRequest& request,
                                                         const metadata::Refusal& error);
protocol::AlterPartitionReassignmentsResponse error_response(
    const protocol::AlterPartitionReassignmentsRequest& request, const metadata::Refusal& error);
protocol::ListPartitionReassignmentsResponse error_response(const protocol::ListPartitionReassignmentsRequest& request,
                                                            const metadata::Refusal& error);
protocol::DescribeQuorumResponse error_response(const protocol::DescribeQuorumRequest& request,
                                                const metadata::Refusal& error);
protocol::UpdateFeaturesResponse error_response(const protocol::UpdateFeaturesRequest& request,
                                                const metadata::Refusal& error);
protocol::UnregisterBrokerResponse error_response(const protocol::UnregisterBrokerRequest& request,
                                                  const metadata::Refusal& error);
protocol::AddRaftVoterResponse error_response(const protocol::AddRaftVoterRequest& request,
                                              const metadata::Refusal& error);
protocol::RemoveRaftVoterResponse error_response(const protocol::RemoveRaftVoterRequest& request,
                                                 const metadata::Refusal& error);
protocol::UnregisterControllerResponse error_response(const protocol::UnregisterControllerRequest& request,
                                                      const metadata::Refusal& error);
protocol::CreateAclsResponse error_response(const protocol::CreateAclsRequest& request, const metadata::Refusal& error);
protocol::DeleteAclsResponse error_response(const protocol::DeleteAclsRequest& request, const metadata::Refusal& error);
protocol::AlterClientQuotasResponse error_response(const protocol::AlterClientQuotasRequest& request,
                                                   const metadata::Refusal& error);
protocol::AlterUserScramCredentialsResponse error_response(const protocol::AlterUserScramCredentialsRequest& request,
                                                           const metadata::Refusal& error);
protocol::CreateDelegationTokenResponse error_response(const protocol::CreateDelegationTokenRequest& request,
                                                       const metadata::Refusal& error);
protocol::RenewDelegationTokenResponse error_response(const protocol::RenewDelegationTokenRequest& request,
                                                      const metadata::Refusal& error);
protocol::ExpireDelegationTokenResponse error_response(const protocol::ExpireDelegationTokenRequest& request,
                                                       const metadata::Refusal& error);

}  // namespace cordwood::broker
