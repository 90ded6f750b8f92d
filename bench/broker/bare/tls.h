// TLS for the bare server. It uses Cordwood's transport, which reads several records with one system call. OpenSSL on
// a socket of its own reads them one by one.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "net/transport.h"
#include "security/tls/tls_context.h"

namespace cordwood::bench {

// `key_store` names a PEM file with a private key and its certificates.
Result<std::shared_ptr<const security::TlsContext>> load_tls_context(const std::string& key_store);

// Waits for the handshake on a non-blocking socket. The transport gets a descriptor of its own, and has no buffered
// input.
Result<std::unique_ptr<net::Transport>> accept_tls(int socket,
                                                   const std::shared_ptr<const security::TlsContext>& context);

}  // namespace cordwood::bench
