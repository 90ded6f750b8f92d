#include "broker/admin/error_responses.h"

#include <string>
#include <vector>

#include "broker/security/acl/acl_requests.h"
#include "broker/security/quotas/quota_decisions.h"
#include "broker/security/scram/scram_credentials.h"
#include "broker/security/tokens/token_decisions.h"

namespace cordwood::broker {
namespace {

template <class Part>
Part failed_with(const metadata::Refusal& error) {
  Part part;
  part.error_code = error.code;
  if constexpr (requires { part.error_message; }) part.error_message = error.message;
  return part;
}

template <class Part>
Part& add_failed(std::vector<Part>& parts, const metadata::Refusal& error) {
  return parts.emplace_back(failed_with<Part>(error));
}

template <class Response, class Request>
Response failed_config_resources(const Request& request, const metadata::Refusal& error) {
  Response response;
  for (const auto& resource : request.resources) {
    auto& result = add_failed(response.responses, error);
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
  }
  return response;
}

}  // namespace

protocol::CreateTopicsResponse error_response(const protocol::CreateTopicsRequest& request,
                                              const metadata::Refusal& error) {
  protocol::CreateTopicsResponse response;
  for (const auto& topic : request.topics) {
    auto& result = add_failed(response.topics, error);
    result.name = topic.name;
    result.configs.emplace();
  }
  return response;
}

protocol::DeleteTopicsResponse error_response(const protocol::DeleteTopicsRequest& request,
                                              const metadata::Refusal& error) {
  protocol::DeleteTopicsResponse response;
  for (const std::string& name : request.topic_names) add_failed(response.responses, error).name = name;
  for (const auto& topic : request.topics) {
    auto& result = add_failed(response.responses, error);
    result.name = topic.name;
    result.topic_id = topic.topic_id;
  }
  return response;
}

protocol::AlterConfigsResponse error_response(const protocol::AlterConfigsRequest& request,
                                              const metadata::Refusal& error) {
  return failed_config_resources<protocol::AlterConfigsResponse>(request, error);
}

protocol::CreatePartitionsResponse error_response(const protocol::CreatePartitionsRequest& request,
                                                  const metadata::Refusal& error) {
  protocol::CreatePartitionsResponse response;
  for (const auto& topic : request.topics) add_failed(response.results, error).name = topic.name;
  return response;
}

protocol::ElectLeadersResponse error_response(const protocol::ElectLeadersRequest& request,
                                              const metadata::Refusal& error) {
  auto response = failed_with<protocol::ElectLeadersResponse>(error);
  if (!request.topic_partitions) return response;
  for (const auto& topic : *request.topic_partitions) {
    auto& results = response.replica_election_results.emplace_back();
    results.topic = topic.topic;
    for (const std::int32_t partition : topic.partitions)
      add_failed(results.partition_result, error).partition_id = partition;
  }
  return response;
}

protocol::IncrementalAlterConfigsResponse error_response(const protocol::IncrementalAlterConfigsRequest& request,
                                                         const metadata::Refusal& error) {
  return failed_config_resources<protocol::IncrementalAlterConfigsResponse>(request, error);
}

protocol::AlterPartitionReassignmentsResponse error_response(
    const protocol::AlterPartitionReassignmentsRequest& request, const metadata::Refusal& error) {
  auto response = failed_with<protocol::AlterPartitionReassignmentsResponse>(error);
  for (const auto& topic : request.topics) {
    auto& results = response.responses.emplace_back();
    results.name = topic.name;
    for (const auto& partition : topic.partitions)
      add_failed(results.partitions, error).partition_index = partition.partition_index;
  }
  return response;
}

protocol::ListPartitionReassignmentsResponse error_response(const protocol::ListPartitionReassignmentsRequest& request,
                                                            const metadata::Refusal& error) {
  auto response = failed_with<protocol::ListPartitionReassignmentsResponse>(error);
  if (!request.topics) return response;
  for (const auto& topic : *request.topics) {
    auto& entry = response.topics.emplace_back();
    entry.name = topic.name;
    for (const std::int32_t index : topic.partition_indexes) entry.partitions.emplace_back().partition_index = index;
  }
  return response;
}

protocol::DescribeQuorumResponse error_response(const protocol::DescribeQuorumRequest& /*request*/,
                                                const metadata::Refusal& error) {
  return failed_with<protocol::DescribeQuorumResponse>(error);
}

protocol::UpdateFeaturesResponse error_response(const protocol::UpdateFeaturesRequest& /*request*/,
                                                const metadata::Refusal& error) {
  return failed_with<protocol::UpdateFeaturesResponse>(error);
}

protocol::UnregisterBrokerResponse error_response(const protocol::UnregisterBrokerRequest& /*request*/,
                                                  const metadata::Refusal& error) {
  return failed_with<protocol::UnregisterBrokerResponse>(error);
}

protocol::AddRaftVoterResponse error_response(const protocol::AddRaftVoterRequest& /*request*/,
                                              const metadata::Refusal& error) {
  return failed_with<protocol::AddRaftVoterResponse>(error);
}

protocol::RemoveRaftVoterResponse error_response(const protocol::RemoveRaftVoterRequest& /*request*/,
                                                 const metadata::Refusal& error) {
  return failed_with<protocol::RemoveRaftVoterResponse>(error);
}

protocol::UnregisterControllerResponse error_response(const protocol::UnregisterControllerRequest& /*request*/,
                                                      const metadata::Refusal& error) {
  return failed_with<protocol::UnregisterControllerResponse>(error);
}

protocol::CreateAclsResponse error_response(const protocol::CreateAclsRequest& request,
                                            const metadata::Refusal& error) {
  return acl_error_response(request, error);
}

protocol::DeleteAclsResponse error_response(const protocol::DeleteAclsRequest& request,
                                            const metadata::Refusal& error) {
  return acl_error_response(request, error);
}

protocol::AlterClientQuotasResponse error_response(const protocol::AlterClientQuotasRequest& request,
                                                   const metadata::Refusal& error) {
  return failure_response(request, error.code, error.message.value_or(std::string(name_of(error.code))));
}

protocol::AlterUserScramCredentialsResponse error_response(const protocol::AlterUserScramCredentialsRequest& request,
                                                           const metadata::Refusal& error) {
  return scram_error_response(request, error);
}

protocol::CreateDelegationTokenResponse error_response(const protocol::CreateDelegationTokenRequest& request,
                                                       const metadata::Refusal& error) {
  return token_creation_error(request, "User:ANONYMOUS", error.code);
}

protocol::RenewDelegationTokenResponse error_response(const protocol::RenewDelegationTokenRequest& /*request*/,
                                                      const metadata::Refusal& error) {
  return failed_with<protocol::RenewDelegationTokenResponse>(error);
}

protocol::ExpireDelegationTokenResponse error_response(const protocol::ExpireDelegationTokenRequest& /*request*/,
                                                       const metadata::Refusal& error) {
  return failed_with<protocol::ExpireDelegationTokenResponse>(error);
}

}  // namespace cordwood::broker
