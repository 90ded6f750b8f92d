#include "client/admin/delegation_tokens.h"

#include <cstdint>
#include <utility>

#include "client/admin/call.h"
#include "protocol/messages/create_delegation_token.h"
#include "protocol/messages/describe_delegation_token.h"
#include "protocol/messages/expire_delegation_token.h"
#include "protocol/messages/renew_delegation_token.h"

namespace cordwood::client {
namespace {

template <class Response, class Request>
Outcome<Answer<Response>> send_token_request(Cluster& cluster, std::string_view call, const Request& request) {
  Answer<Response> response = TRY(ask_any<Response>(cluster, call, request));
  if (response->error_code != protocol::ErrorCode::NONE) return failure_of(response->error_code);
  return response;
}

// Returns the fields that have the same names in both responses. Before version 3, the requester is the owner.
template <class Fields>
DelegationToken token_without_times(const Fields& fields) {
  DelegationToken token;
  token.id = fields.token_id;
  token.hmac.assign(fields.hmac.begin(), fields.hmac.end());
  token.owner = {fields.principal_type, fields.principal_name};
  token.requester = {fields.token_requester_principal_type, fields.token_requester_principal_name};
  if (token.requester.type.empty()) token.requester = token.owner;
  return token;
}

}  // namespace

Outcome<DelegationToken> create_delegation_token(Cluster& cluster, const std::optional<TokenPrincipal>& owner,
                                                 const std::vector<TokenPrincipal>& renewers, DurationMs max_lifetime) {
  constexpr std::string_view kCall = "createDelegationToken";
  protocol::CreateDelegationTokenRequest request;
  request.owner_principal_type = owner ? std::optional(owner->type) : std::nullopt;
  request.owner_principal_name = owner ? std::optional(owner->name) : std::nullopt;
  for (const TokenPrincipal& renewer : renewers) request.renewers.push_back({renewer.type, renewer.name});
  request.max_lifetime_ms = max_lifetime.value;
  if (owner) {
    // An older version has no field for the owner, and would create a token with the caller's rights.
    constexpr std::int16_t kFirstVersionWithOwner = 3;
    const Link* link = TRY(cluster.any(kCall, cluster.deadline()));
    if (link->version_for<protocol::CreateDelegationTokenRequest>().value_or(0) < kFirstVersionWithOwner) {
      return Failure{protocol::ErrorCode::UNSUPPORTED_VERSION, "The broker cannot create a token for another user."};
    }
  }
  const auto response = TRY(send_token_request<protocol::CreateDelegationTokenResponse>(cluster, kCall, request));
  DelegationToken token = token_without_times(*response);
  token.renewers = renewers;
  token.issue_time = {response->issue_timestamp_ms};
  token.expiry_time = {response->expiry_timestamp_ms};
  token.max_time = {response->max_timestamp_ms};
  return token;
}

Outcome<TimestampMs> renew_delegation_token(Cluster& cluster, BytesView hmac, DurationMs period) {
  protocol::RenewDelegationTokenRequest request;
  request.hmac.assign(hmac.begin(), hmac.end());
  request.renew_period_ms = period.value;
  const auto response =
      TRY(send_token_request<protocol::RenewDelegationTokenResponse>(cluster, "renewDelegationToken", request));
  return TimestampMs{response->expiry_timestamp_ms};
}

Outcome<TimestampMs> expire_delegation_token(Cluster& cluster, BytesView hmac, DurationMs period) {
  protocol::ExpireDelegationTokenRequest request;
  request.hmac.assign(hmac.begin(), hmac.end());
  request.expiry_time_period_ms = period.value;
  const auto response =
      TRY(send_token_request<protocol::ExpireDelegationTokenResponse>(cluster, "expireDelegationToken", request));
  return TimestampMs{response->expiry_timestamp_ms};
}

Outcome<std::vector<DelegationToken>> describe_delegation_tokens(Cluster& cluster,
                                                                 const std::vector<TokenPrincipal>& owners) {
  protocol::DescribeDelegationTokenRequest request;
  request.owners.emplace();
  for (const TokenPrincipal& owner : owners) request.owners->push_back({owner.type, owner.name});
  if (owners.empty()) request.owners.reset();
  const auto response =
      TRY(send_token_request<protocol::DescribeDelegationTokenResponse>(cluster, "describeDelegationToken", request));
  std::vector<DelegationToken> tokens;
  for (const auto& described : response->tokens) {
    DelegationToken& token = tokens.emplace_back(token_without_times(described));
    for (const auto& renewer : described.renewers) {
      token.renewers.push_back({renewer.principal_type, renewer.principal_name});
    }
    token.issue_time = {described.issue_timestamp};
    token.expiry_time = {described.expiry_timestamp};
    token.max_time = {described.max_timestamp};
  }
  return tokens;
}

}  // namespace cordwood::client
