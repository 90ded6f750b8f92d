#include <cerrno>
#include <memory>
#include <string>
#include <utility>

#include "security/transport/connector.h"
#include "security/transport/tls_transport.h"

namespace cordwood::net {

Result<std::unique_ptr<Transport>> connect_tls(UniqueFd socket, const security::TlsContext& context,
                                               const std::string& host) {
  const std::shared_ptr<const security::TlsContext> borrowed(&context, [](const security::TlsContext*) {});
  Connector connector(make_plain_transport(std::move(socket)), {borrowed, host});
  // The socket blocks, so the connector asks to wait only after the socket's timeout.
  const Result<Connector::Next> next = connector.advance();
  if (!next) return Error{Errc::io, "the TLS handshake failed: " + next.error().what, next.error().sys_errno};
  if (*next != Connector::Next::done) return Error{Errc::io, "the TLS handshake timed out", ETIMEDOUT};
  return connector.take_transport();
}

}  // namespace cordwood::net
