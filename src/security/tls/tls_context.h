// The keys, trusted certificates and protocol settings of a TLS listener or client, built from Kafka's ssl.* settings.
//
// A context is immutable. To reload certificates, build a new one; open connections keep the old one alive.
// Sessions are never resumed or renegotiated, so every connection has its certificate checked against the current
// trust store. Design: docs/contributing/internals/security.md.
//
//   - The server's cipher order decides. By default AES-128-GCM comes first, or ChaCha20 on a CPU without AES
//     instructions.
//   - A server uses one key of each type. Among keys of the same type it takes the one that Java's SunX509 key manager
//     takes, which is the first in a HashMap by alias.
//   - A server lists its trusted subjects. A client sends a certificate only if that list is empty or names an issuer
//     in its chain.
//
// Thread safety: safe for all threads.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "security/settings.h"
#include "security/tls/certificate_info.h"

struct ssl_st;

namespace cordwood::security {

struct SslDeleter {
  void operator()(ssl_st* ssl) const;
};
// OpenSSL's SSL object: one side of one connection.
using SslSession = std::unique_ptr<ssl_st, SslDeleter>;

// The certificates that a context has read from its stores.
struct TlsCertificates {
  std::vector<std::vector<CertificateInfo>> chains;  // one for each private key, starting with the key's certificate
  std::vector<CertificateInfo> trusted;              // empty without ssl.truststore.*
  bool has_trust_store = false;                      // whether ssl.truststore.* names one
  bool operator==(const TlsCertificates&) const = default;
};

class TlsContext {
 public:
  // Both read the stores that `settings` names. Errors name the setting, the file and the cause, and contain no secret.
  static Result<std::shared_ptr<const TlsContext>> for_server(const Settings& settings, const Environment& environment);
  static Result<std::shared_ptr<const TlsContext>> for_client(const Settings& settings, const Environment& environment);
  ~TlsContext();

  // Returns a client context with the keys and trusted certificates of this one, without reading its stores again.
  // `settings` must be those of this context.
  Result<std::shared_ptr<const TlsContext>> as_client(const Settings& settings, const Environment& environment) const;

  // Runs a handshake in memory, without host name verification. The error says why it failed.
  static Result<void> try_handshake(const TlsContext& client, const TlsContext& server);

  const TlsCertificates& certificates() const;

  // Returns a session in the accept state that has no socket yet. Only for a server context.
  Result<SslSession> accept() const;
  // Returns a session in the connect state that has no socket yet. It verifies `host`, a name or an IP address, unless
  // ssl.endpoint.identification.algorithm is empty. Only for a client context.
  Result<SslSession> connect(const std::string& host) const;

  // Returns the client's principal after a handshake: "User:" and the mapped subject, or "User:ANONYMOUS" without a
  // certificate. Fails if no rule of ssl.principal.mapping.rules matches.
  Result<std::string> principal(const ssl_st& session) const;

 private:
  struct State;
  explicit TlsContext(std::unique_ptr<State> state);
  static Result<std::shared_ptr<const TlsContext>> create(std::unique_ptr<State> state, const Settings& settings);

  std::unique_ptr<State> state_;
};

// Explains in one sentence why the last call on `session` failed, and clears this thread's OpenSSL error queue. Call it
// on the thread that made the call.
std::string describe_tls_failure(const ssl_st& session);

}  // namespace cordwood::security
