// The computations that both sides of SCRAM share (RFC 5802, section 3).
#pragma once

#include <string_view>

#include "base/bytes.h"
#include "base/sha2.h"
#include "security/sasl/scram.h"

namespace cordwood::security {

constexpr Sha2 scram_hash(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::sha256 ? Sha2::sha256 : Sha2::sha512;
}

// These take the AuthMessage: the first three messages without the GS2 header and the proof, joined by commas.
ByteVector scram_client_proof(ScramMechanism mechanism, BytesView salted_password, std::string_view auth_message);
ByteVector scram_server_signature(ScramMechanism mechanism, const ScramCredential& credential,
                                  std::string_view auth_message);

// These two compare in constant time.
bool is_scram_client_proof(ScramMechanism mechanism, const ScramCredential& credential, std::string_view auth_message,
                           BytesView proof);
bool is_scram_server_signature(ScramMechanism mechanism, const ScramCredential& credential,
                               std::string_view auth_message, BytesView signature);

}  // namespace cordwood::security
