#include "broker/security/tokens/token_access.h"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>

#include "broker/authorizer.h"
#include "broker/security/tokens/token_decisions.h"

namespace cordwood::broker {
namespace {

template <class Response>
std::optional<Response> reject_token_change(const Exchange& exchange) {
  if (may_request_tokens(exchange.peer())) return std::nullopt;
  return Response{.error_code = protocol::ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, .expiry_timestamp_ms = -1};
}

template <class Predicate>
bool any_token_principal(const metadata::DelegationToken& token, Predicate predicate) {
  return predicate(token.owner) || predicate(token.requester) || std::ranges::any_of(token.renewers, predicate);
}

bool may_describe_token(const Exchange& exchange, const metadata::DelegationToken& token) {
  return any_token_principal(token, [&](const std::string& one) { return one == exchange.peer().principal; }) ||
         authorize_quietly(exchange, Operation::describe, Resource::delegation_token, token.token_id) ==
             Verdict::allowed ||
         authorize_quietly(exchange, Operation::describe_tokens, Resource::user, token.owner) == Verdict::allowed;
}

}  // namespace

bool may_request_tokens(const protocol::Peer& peer) {
  if (peer.is_token_authenticated || peer.security_protocol == protocol::SecurityProtocol::plaintext) return false;
  return peer.security_protocol != protocol::SecurityProtocol::ssl || peer.principal != "User:ANONYMOUS";
}

bool may_create_token(const Exchange& exchange, const protocol::CreateDelegationTokenRequest& request) {
  const auto may_create_for = [&](const std::string& principal) {
    return principal == exchange.peer().principal ||
           authorise(exchange, Operation::create_tokens, Resource::user, principal) == Verdict::allowed;
  };
  const std::string owner = token_owner(request, exchange.peer().principal);
  // A token logs in as User:NAME whatever the type of its owner, so Other:NAME must not evade the ACLs of User:NAME.
  const std::string login = "User:" + split_token_principal(owner).second;
  return may_create_for(owner) && (login == owner || may_create_for(login));
}

std::optional<protocol::CreateDelegationTokenResponse> reject_token_creation(
    const Exchange& exchange, const protocol::CreateDelegationTokenRequest& request) {
  using protocol::ErrorCode;
  const auto fail = [&](ErrorCode error) { return token_creation_error(request, exchange.peer().principal, error); };
  if (!may_request_tokens(exchange.peer())) return fail(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
  if (!may_create_token(exchange, request)) return fail(ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED);
  if (std::ranges::any_of(request.renewers, [](const auto& renewer) { return renewer.principal_type != "User"; })) {
    return fail(ErrorCode::INVALID_PRINCIPAL_TYPE);
  }
  return std::nullopt;
}

std::optional<protocol::RenewDelegationTokenResponse> reject_token_renewal(const Exchange& exchange) {
  return reject_token_change<protocol::RenewDelegationTokenResponse>(exchange);
}

std::optional<protocol::ExpireDelegationTokenResponse> reject_token_expiry(const Exchange& exchange) {
  return reject_token_change<protocol::ExpireDelegationTokenResponse>(exchange);
}

protocol::DescribeDelegationTokenResponse describe_tokens(const Exchange& exchange, const TokenSettings& settings,
                                                          const metadata::Image& image,
                                                          const protocol::DescribeDelegationTokenRequest& request) {
  using protocol::ErrorCode;
  if (!may_request_tokens(exchange.peer())) return {.error_code = ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED};
  if (!settings.is_enabled()) return {.error_code = ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED};

  std::set<std::string> wanted;
  if (request.owners) {
    for (const auto& owner : *request.owners) wanted.insert(owner.principal_type + ":" + owner.principal_name);
  }
  protocol::DescribeDelegationTokenResponse response;
  for (const auto& [id, token] : image.tokens) {
    if (request.owners && !any_token_principal(token, [&](const std::string& one) { return wanted.contains(one); })) {
      continue;
    }
    if (!may_describe_token(exchange, token)) continue;
    auto& entry = response.tokens.emplace_back();
    std::tie(entry.principal_type, entry.principal_name) = split_token_principal(token.owner);
    std::tie(entry.token_requester_principal_type, entry.token_requester_principal_name) =
        split_token_principal(token.requester);
    entry.issue_timestamp = token.issue_timestamp;
    entry.expiry_timestamp = token.expiration_timestamp;
    entry.max_timestamp = token.max_timestamp;
    entry.token_id = id;
    entry.hmac = settings.hmac_of(id);
    for (const std::string& principal : token.renewers) {
      auto& renewer = entry.renewers.emplace_back();
      std::tie(renewer.principal_type, renewer.principal_name) = split_token_principal(principal);
    }
  }
  return response;
}

}  // namespace cordwood::broker
