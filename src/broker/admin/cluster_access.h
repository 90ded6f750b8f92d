// Authorizes the forwarded requests that need a single permission on the cluster. A member and the controller share it.
#pragma once

#include <optional>
#include <type_traits>

#include "broker/admin/error_responses.h"
#include "broker/authorizer.h"
#include "broker/exchange.h"

namespace cordwood::broker {

template <class Request>
constexpr Operation required_cluster_operation() {
  if (std::is_same_v<Request, protocol::AlterClientQuotasRequest>) return Operation::alter_configs;
  const bool only_reads = std::is_same_v<Request, protocol::ListPartitionReassignmentsRequest> ||
                          std::is_same_v<Request, protocol::DescribeQuorumRequest>;
  return only_reads ? Operation::describe : Operation::alter;
}

// Returns true if the request may go on. Otherwise it has responded with CLUSTER_AUTHORIZATION_FAILED.
template <class Request>
[[nodiscard]] bool admit_cluster_request(Exchange& exchange, const Request& request) {
  constexpr Operation kOperation = required_cluster_operation<Request>();
  if (authorise(exchange, kOperation, Resource::cluster, kClusterResource) == Verdict::allowed) return true;
  exchange.answer(
      error_response(request, {protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED, "Cluster authorization failed."}));
  return false;
}

}  // namespace cordwood::broker
