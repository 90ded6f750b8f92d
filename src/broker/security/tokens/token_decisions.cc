#include "broker/security/tokens/token_decisions.h"

#include <openssl/crypto.h>

#include <algorithm>
#include <tuple>

#include "broker/security/tokens/token_ids.h"

namespace cordwood::broker {
namespace {

// metadata.version 3.6-IV2.
constexpr std::int16_t kFirstVersionWithTokens = 14;
// The longest string that Kafka reads from a record, and our limit for all principals of a token together.
constexpr std::size_t kMaxTokenPrincipalBytes = INT16_MAX;
constexpr std::size_t kMaxTokenBytes = 512 * KiB;

protocol::ErrorCode check_tokens_available(const TokenContext& context) {
  if (!context.settings.is_enabled()) return protocol::ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED;
  if (context.image.metadata_version() < kFirstVersionWithTokens) return protocol::ErrorCode::UNSUPPORTED_VERSION;
  return protocol::ErrorCode::NONE;
}

// `duration` must not be negative.
std::int64_t token_time_after(TimestampMs now, std::int64_t duration) {
  return now.value > INT64_MAX - duration ? INT64_MAX : now.value + duration;
}

std::int64_t requested_within(std::int64_t requested, DurationMs limit) {
  return requested > 0 ? std::min(requested, limit.value) : limit.value;
}

const metadata::DelegationToken* token_with_hmac(const TokenContext& context, BytesView given) {
  if (context.ids != nullptr) {
    const std::optional<std::string> id = context.ids->find(given);
    const auto token = id ? context.image.tokens.find(*id) : context.image.tokens.end();
    return token == context.image.tokens.end() ? nullptr : &token->second;
  }
  for (const auto& [id, token] : context.image.tokens) {
    const ByteVector expected = context.settings.hmac_of(id);
    if (given.size() != expected.size()) return nullptr;
    if (CRYPTO_memcmp(given.data(), expected.data(), expected.size()) == 0) return &token;
  }
  return nullptr;
}

bool may_renew_token(const metadata::DelegationToken& token, std::string_view principal) {
  return token.owner == principal || std::ranges::count(token.renewers, principal) > 0;
}

bool fits_into_record(const metadata::DelegationToken& token) {
  std::size_t longest = std::max(token.owner.size(), token.requester.size());
  std::size_t total = token.owner.size() + token.requester.size();
  for (const std::string& renewer : token.renewers) {
    longest = std::max(longest, renewer.size());
    total += renewer.size();
  }
  return longest <= kMaxTokenPrincipalBytes && total <= kMaxTokenBytes;
}

metadata::MetadataRecord token_record(const metadata::DelegationToken& token, std::int64_t expiration_timestamp) {
  return {metadata::DelegationTokenRecord{.owner = token.owner,
                                          .requester = token.requester,
                                          .renewers = token.renewers,
                                          .issue_timestamp = token.issue_timestamp,
                                          .max_timestamp = token.max_timestamp,
                                          .expiration_timestamp = expiration_timestamp,
                                          .token_id = token.token_id}};
}

metadata::MetadataRecord token_removal_record(const metadata::DelegationToken& token) {
  return {metadata::RemoveDelegationTokenRecord{.token_id = token.token_id}};
}

template <class Response>
TokenDecision<Response> token_change_error(protocol::ErrorCode error) {
  return {.response = {.error_code = error}};
}

template <class Response>
TokenDecision<Response> token_expiring_after(const metadata::DelegationToken& token, TimestampMs now,
                                             std::int64_t period) {
  const std::int64_t expiry = std::min(token.max_timestamp, token_time_after(now, period));
  return {{token_record(token, expiry)}, {.expiry_timestamp_ms = expiry}};
}

}  // namespace

std::pair<std::string, std::string> split_token_principal(std::string_view principal) {
  const std::size_t colon = principal.find(':');
  if (colon == std::string_view::npos) return {"", std::string(principal)};
  return {std::string(principal.substr(0, colon)), std::string(principal.substr(colon + 1))};
}

bool has_expired(const metadata::DelegationToken& token, TimestampMs now) {
  return std::min(token.max_timestamp, token.expiration_timestamp) < now.value;
}

std::string token_owner(const protocol::CreateDelegationTokenRequest& request, std::string_view requester) {
  if (!request.owner_principal_name || request.owner_principal_name->empty()) return std::string(requester);
  return request.owner_principal_type.value_or("") + ":" + *request.owner_principal_name;
}

protocol::CreateDelegationTokenResponse token_creation_error(const protocol::CreateDelegationTokenRequest& request,
                                                             std::string_view requester, protocol::ErrorCode error) {
  protocol::CreateDelegationTokenResponse response;
  response.error_code = error;
  std::tie(response.principal_type, response.principal_name) = split_token_principal(token_owner(request, requester));
  std::tie(response.token_requester_principal_type, response.token_requester_principal_name) =
      split_token_principal(requester);
  response.issue_timestamp_ms = response.expiry_timestamp_ms = response.max_timestamp_ms = -1;
  return response;
}

TokenDecision<protocol::CreateDelegationTokenResponse> decide_token_creation(
    const TokenContext& context, const protocol::CreateDelegationTokenRequest& request, Uuid token_id) {
  using protocol::ErrorCode;
  TokenDecision<protocol::CreateDelegationTokenResponse> decision;
  protocol::CreateDelegationTokenResponse& response = decision.response;
  response = token_creation_error(request, context.principal, check_tokens_available(context));
  // Kafka's controller leaves the times at 0, where its broker sets -1.
  response.issue_timestamp_ms = response.expiry_timestamp_ms = response.max_timestamp_ms = 0;
  if (response.error_code != ErrorCode::NONE) return decision;

  metadata::DelegationToken token{.owner = token_owner(request, context.principal),
                                  .requester = std::string(context.principal),
                                  .token_id = token_id.to_string()};
  if (!request.owner_principal_type && token.owner != token.requester) {
    response.error_code = ErrorCode::INVALID_PRINCIPAL_TYPE;
  }
  for (const auto& renewer : request.renewers) {
    if (renewer.principal_type != "User") response.error_code = ErrorCode::INVALID_PRINCIPAL_TYPE;
    token.renewers.push_back("User:" + renewer.principal_name);
  }
  if (!fits_into_record(token)) response.error_code = ErrorCode::INVALID_REQUEST;
  if (response.error_code != ErrorCode::NONE) return decision;

  const TokenSettings& settings = context.settings;
  token.issue_timestamp = context.now.value;
  token.max_timestamp = token_time_after(context.now, requested_within(request.max_lifetime_ms, settings.max_lifetime));
  response.issue_timestamp_ms = token.issue_timestamp;
  response.max_timestamp_ms = token.max_timestamp;
  response.expiry_timestamp_ms =
      std::min(token.max_timestamp, token_time_after(context.now, settings.expiry_time.value));
  response.token_id = token.token_id;
  response.hmac = settings.hmac_of(token.token_id);
  decision.records.push_back(token_record(token, response.expiry_timestamp_ms));
  return decision;
}

TokenDecision<protocol::RenewDelegationTokenResponse> decide_token_renewal(
    const TokenContext& context, const protocol::RenewDelegationTokenRequest& request) {
  using protocol::ErrorCode;
  using Response = protocol::RenewDelegationTokenResponse;
  const auto fail = token_change_error<Response>;
  if (const ErrorCode error = check_tokens_available(context); error != ErrorCode::NONE) return fail(error);
  const metadata::DelegationToken* const token = token_with_hmac(context, request.hmac);
  if (token == nullptr) return fail(ErrorCode::DELEGATION_TOKEN_NOT_FOUND);
  if (has_expired(*token, context.now)) return fail(ErrorCode::DELEGATION_TOKEN_EXPIRED);
  if (!may_renew_token(*token, context.principal)) return fail(ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH);
  return token_expiring_after<Response>(*token, context.now,
                                        requested_within(request.renew_period_ms, context.settings.expiry_time));
}

TokenDecision<protocol::ExpireDelegationTokenResponse> decide_token_expiry(
    const TokenContext& context, const protocol::ExpireDelegationTokenRequest& request) {
  using protocol::ErrorCode;
  using Response = protocol::ExpireDelegationTokenResponse;
  const auto fail = token_change_error<Response>;
  if (const ErrorCode error = check_tokens_available(context); error != ErrorCode::NONE) return fail(error);
  const metadata::DelegationToken* const token = token_with_hmac(context, request.hmac);
  if (token == nullptr) return fail(ErrorCode::DELEGATION_TOKEN_NOT_FOUND);
  if (!may_renew_token(*token, context.principal)) return fail(ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH);
  if (request.expiry_time_period_ms < 0) {
    return {{token_removal_record(*token)}, {.expiry_timestamp_ms = context.now.value}};
  }
  if (has_expired(*token, context.now)) return fail(ErrorCode::DELEGATION_TOKEN_EXPIRED);
  return token_expiring_after<Response>(*token, context.now, request.expiry_time_period_ms);
}

std::vector<metadata::MetadataRecord> decide_token_removals(const metadata::Image& image, TimestampMs now) {
  std::vector<metadata::MetadataRecord> records;
  for (const auto& [id, token] : image.tokens) {
    if (records.size() == kMaxTokenRemovals) break;
    if (has_expired(token, now)) records.push_back(token_removal_record(token));
  }
  return records;
}

}  // namespace cordwood::broker
