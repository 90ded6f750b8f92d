// The principal and the address of a client, as an Envelope carries them (KIP-590).
//
// Thread safety: pure functions.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

struct ForwardedPrincipal {
  std::string principal;  // such as "User:alice"
  bool is_token_authenticated = false;
};

// The format is Kafka's DefaultPrincipalData in version 0.
ByteVector encode_forwarded_principal(const protocol::Peer& client);
// Returns nothing if the bytes are malformed or of another version.
std::optional<ForwardedPrincipal> decode_forwarded_principal(BytesView bytes);

// Returns 4 or 16 bytes. A client inside this process has no address, and gets that of the loopback interface.
ByteVector encode_client_address(const std::string& host);
// Returns nothing unless there are 4 or 16 bytes.
std::optional<std::string> decode_client_address(BytesView bytes);

}  // namespace cordwood::broker
