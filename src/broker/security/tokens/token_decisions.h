// Decides the requests that change delegation tokens (KIP-48, KIP-373), with the rules of Apache Kafka 4.4.0.
//
// The caller authorizes a request first; see token_access.h. Thread safety: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/types.h"
#include "base/uuid.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"
#include "broker/security/tokens/token_settings.h"
#include "protocol/messages/create_delegation_token.h"
#include "protocol/messages/expire_delegation_token.h"
#include "protocol/messages/renew_delegation_token.h"

namespace cordwood::broker {

class TokenIds;

struct TokenContext {
  const TokenSettings& settings;
  const metadata::Image& image;
  std::string_view principal;  // of the requester, such as "User:alice"
  TimestampMs now;
  const TokenIds* ids = nullptr;  // of the committed tokens; without it, the HMAC of each token is computed
};

template <class Response>
struct TokenDecision {
  std::vector<metadata::MetadataRecord> records;
  Response response;  // to be sent once the records are committed
};

// `token_id` must be random.
TokenDecision<protocol::CreateDelegationTokenResponse> decide_token_creation(
    const TokenContext& context, const protocol::CreateDelegationTokenRequest& request, Uuid token_id);
TokenDecision<protocol::RenewDelegationTokenResponse> decide_token_renewal(
    const TokenContext& context, const protocol::RenewDelegationTokenRequest& request);
TokenDecision<protocol::ExpireDelegationTokenResponse> decide_token_expiry(
    const TokenContext& context, const protocol::ExpireDelegationTokenRequest& request);

inline constexpr std::size_t kMaxTokenRemovals = 1000;

// Removes up to kMaxTokenRemovals expired tokens.
std::vector<metadata::MetadataRecord> decide_token_removals(const metadata::Image& image, TimestampMs now);

bool has_expired(const metadata::DelegationToken& token, TimestampMs now);

// The principal that would own the new token.
std::string token_owner(const protocol::CreateDelegationTokenRequest& request, std::string_view requester);

// The response to a request that fails before it is decided, or whose records cannot be written.
protocol::CreateDelegationTokenResponse token_creation_error(const protocol::CreateDelegationTokenRequest& request,
                                                             std::string_view requester, protocol::ErrorCode error);

// Splits "User:alice" into its type and its name.
std::pair<std::string, std::string> split_token_principal(std::string_view principal);

}  // namespace cordwood::broker
