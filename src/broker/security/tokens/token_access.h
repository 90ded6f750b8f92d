// Who may create, change and see delegation tokens.
//
// A broker runs the three reject_*() functions before it decides a request or forwards it to the controller.
// Thread safety: safe for all threads.
#pragma once

#include <optional>

#include "broker/exchange.h"
#include "broker/metadata/image.h"
#include "broker/security/tokens/token_settings.h"
#include "protocol/messages/create_delegation_token.h"
#include "protocol/messages/describe_delegation_token.h"
#include "protocol/messages/expire_delegation_token.h"
#include "protocol/messages/renew_delegation_token.h"

namespace cordwood::broker {

// False on a PLAINTEXT listener, for a TLS client without a certificate, and after a login with a token.
bool may_request_tokens(const protocol::Peer& peer);

// A token for another user needs CREATE_TOKENS on that user. A controller checks only this for a forwarded request.
bool may_create_token(const Exchange& exchange, const protocol::CreateDelegationTokenRequest& request);

// Each returns the error response, or nothing if the request may go on.
std::optional<protocol::CreateDelegationTokenResponse> reject_token_creation(
    const Exchange& exchange, const protocol::CreateDelegationTokenRequest& request);
std::optional<protocol::RenewDelegationTokenResponse> reject_token_renewal(const Exchange& exchange);
std::optional<protocol::ExpireDelegationTokenResponse> reject_token_expiry(const Exchange& exchange);

// A client sees the tokens that it owns, requested or may renew. It sees others with DESCRIBE on the token or
// DESCRIBE_TOKENS on its owner. The response contains their HMACs.
protocol::DescribeDelegationTokenResponse describe_tokens(const Exchange& exchange, const TokenSettings& settings,
                                                          const metadata::Image& image,
                                                          const protocol::DescribeDelegationTokenRequest& request);

}  // namespace cordwood::broker
