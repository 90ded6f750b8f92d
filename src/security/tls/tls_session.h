// The data and callbacks behind one handshake. A session owns its data, so it may outlive its TlsContext.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "security/tls/peer_verifier.h"
#include "security/tls/stores/store_content.h"
#include "security/tls/tls_context.h"

namespace cordwood::security {

// The content of a key store and a trust store. Thread safety: immutable.
struct TlsCredentials {
  std::vector<KeyEntry> keys;
  // Null for a server that needs no trust store and has none.
  std::shared_ptr<const PeerVerifier> verifier;
};

// Makes the sessions of `context` verify their peer and choose a client certificate. All of them must then come from
// new_tls_session().
void install_handshake_callbacks(SSL_CTX& context);

// The peer's certificate must name `host`, if there is one.
Result<SslSession> new_tls_session(SSL_CTX& context, std::shared_ptr<const TlsCredentials> credentials,
                                   std::optional<std::string> host);

// Returns a list of the certificates after the first, in OpenSSL's form. It does not own them.
std::shared_ptr<STACK_OF(X509)> intermediates_of(const KeyEntry& entry);

}  // namespace cordwood::security
