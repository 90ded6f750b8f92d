// Creates, renews, expires and lists delegation tokens (KIP-48).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "client/cluster.h"

namespace cordwood::client {

struct TokenPrincipal {
  std::string type;  // "User"
  std::string name;

  std::string to_string() const { return type + ":" + name; }
};

struct DelegationToken {
  std::string id;
  ByteVector hmac;  // the token's password
  TokenPrincipal owner;
  TokenPrincipal requester;
  std::vector<TokenPrincipal> renewers;
  TimestampMs issue_time;
  TimestampMs expiry_time;
  TimestampMs max_time;
};

// Without an `owner`, the token is the caller's own. A `max_lifetime` of -1 stands for the broker's maximum.
Outcome<DelegationToken> create_delegation_token(Cluster& cluster, const std::optional<TokenPrincipal>& owner,
                                                 const std::vector<TokenPrincipal>& renewers, DurationMs max_lifetime);

// Both return the token's new expiry time. A `period` of -1 renews for the broker's default, or expires at once.
Outcome<TimestampMs> renew_delegation_token(Cluster& cluster, BytesView hmac, DurationMs period);
Outcome<TimestampMs> expire_delegation_token(Cluster& cluster, BytesView hmac, DurationMs period);

// Returns the tokens that the caller may see. Unless `owners` is empty, only those that one of them owns or may renew.
Outcome<std::vector<DelegationToken>> describe_delegation_tokens(Cluster& cluster,
                                                                 const std::vector<TokenPrincipal>& owners);

}  // namespace cordwood::client
