// A Transport that encrypts. One system call moves up to 256 KiB, in full records.
//
// The end of the stream without close_notify counts as a normal end, because Kafka's frames reveal a truncation.
// Thread safety: one thread at a time.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "security/transport/transport.h"
#include "security/transport/unique_fd.h"

namespace cordwood::security {
class TlsContext;
}

namespace cordwood::net {

class TlsEngine;

// Takes over `socket`, a plain transport, and an engine whose handshake is complete.
std::unique_ptr<Transport> make_tls_transport(std::unique_ptr<Transport> socket, std::shared_ptr<TlsEngine> engine);

// Runs a client's handshake on a connected, blocking socket. `context` must outlive the transport. The transport blocks
// as the socket does, and returns would_block when the socket's timeout has expired.
// Errors: io, with the cause.
// For released programs (compat/).
Result<std::unique_ptr<Transport>> connect_tls(UniqueFd socket, const security::TlsContext& context,
                                               const std::string& host);

// Sends the engine's output. Returns Moved::Status::some once all of it is sent.
Moved send_tls_output(TlsEngine& engine, Transport& socket);

}  // namespace cordwood::net
