#include "security/tls/tls_context.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/log.h"
#include "base/openssl.h"
#include "base/text/log_escape.h"
#include "security/tls/host_name.h"
#include "security/tls/java_limits.h"
#include "security/tls/principal/distinguished_name.h"
#include "security/tls/principal/principal_mapper.h"
#include "security/tls/stores/store_loader.h"
#include "security/tls/tls_options.h"
#include "security/tls/tls_session.h"

namespace cordwood::security {
namespace {

using SslContext = OpenSslObject<SSL_CTX, SSL_CTX_free>;

// Java's limit for a handshake message. On a server, it bounds the memory for an unauthenticated client's chain.
constexpr int kMaxHandshakeMessageSize = 32 * 1024;

std::string_view key_store_setting(const Settings& settings) {
  return settings.find("ssl.keystore.key") ? "ssl.keystore.key" : "ssl.keystore.location";
}

// Sets everything that matters, because a program that embeds Cordwood may have loaded an openssl.cnf.
Result<SslContext> new_ssl_context(TlsRole role, const TlsOptions& options, const JavaTlsLimits& limits) {
  SslContext owner(SSL_CTX_new(role == TlsRole::server ? TLS_server_method() : TLS_client_method()));
  SSL_CTX* const context = owner.get();
  if (context == nullptr) return Error{Errc::io, "cannot create a TLS context: " + take_openssl_error()};
  // Level 1 accepts RSA keys from 1024 bits, as Java does.
  SSL_CTX_set_security_level(context, 1);
  SSL_CTX_clear_options(context, SSL_CTX_get_options(context));
  // Kafka's frames carry their length, so a missing close_notify cannot hide a truncation.
  SSL_CTX_set_options(context, SSL_OP_NO_COMPRESSION | SSL_OP_ENABLE_MIDDLEBOX_COMPAT | SSL_OP_NO_RENEGOTIATION |
                                   SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_verify_depth(context, static_cast<int>(kMaxChainLength));
  install_handshake_callbacks(*context);
  const bool has_tls12 = !options.tls12_ciphers.empty();
  const bool has_tls13 = !options.tls13_ciphers.empty();
  const std::string groups = fmt::format("{}", fmt::join(limits.groups, ":"));
  if (SSL_CTX_set1_groups_list(context, groups.c_str()) != 1 ||
      SSL_CTX_set_min_proto_version(context, has_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_max_proto_version(context, has_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION) != 1 ||
      (has_tls12 && SSL_CTX_set_cipher_list(context, options.tls12_ciphers.c_str()) != 1) ||
      SSL_CTX_set_ciphersuites(context, options.tls13_ciphers.c_str()) != 1) {
    return Error{Errc::invalid, "cannot apply ssl.enabled.protocols and ssl.cipher.suites: " + take_openssl_error()};
  }
  return owner;
}

// As in Java, a name that is not known is skipped.
Result<void> limit_signature_schemes(SSL_CTX& context, TlsRole role, const JavaTlsLimits& limits,
                                     const Settings& settings) {
  if (limits.signature_schemes.empty()) return {};
  std::string accepted;
  for (const std::string& scheme : limits.signature_schemes) {
    const std::string longer = accepted.empty() ? scheme : fmt::format("{}:{}", accepted, scheme);
    if (SSL_CTX_set1_sigalgs_list(&context, longer.c_str()) == 1) accepted = longer;
  }
  if (!accepted.empty()) return {};
  return settings.error(java_tls_option(role, "SignatureSchemes"), "add a scheme such as rsa_pss_rsae_sha256");
}

// Only some versions of OpenSSL check the signatures of a server's own chain. A root's signature protects nothing.
bool has_weak_signature(const Certificate& certificate) {
  constexpr int kMinSecurityBits = 80;  // OpenSSL's level 1
  int bits = 0;
  return (X509_get_extension_flags(certificate.get()) & EXFLAG_SS) == 0 &&
         X509_get_signature_info(certificate.get(), nullptr, nullptr, &bits, nullptr) == 1 && bits < kMinSecurityBits;
}

std::string take_key_error() {
  switch (ERR_GET_REASON(ERR_peek_error())) {
    case SSL_R_CA_KEY_TOO_SMALL:
    case SSL_R_EE_KEY_TOO_SMALL:
      return "a key in its chain is too short; use at least 2048 bits for RSA";
    default:
      return take_openssl_error();
  }
}

// OpenSSL keeps one key of each type, and picks the type for each client. The first key of a type wins, as in Java.
Result<void> install_server_keys(SSL_CTX& context, const std::vector<KeyEntry>& keys, const Settings& settings) {
  for (auto entry = keys.rbegin(); entry != keys.rend(); ++entry) {
    X509* const certificate = entry->chain.front().get();
    const bool is_weak = std::ranges::any_of(entry->chain, has_weak_signature);
    if (!is_weak &&
        SSL_CTX_use_cert_and_key(&context, certificate, entry->key.get(), intermediates_of(*entry).get(), 1) == 1) {
      continue;
    }
    const std::string reason =
        is_weak ? "its chain is signed with SHA-1 or MD5; have it issued again with SHA-256" : take_key_error();
    const std::string subject = escape_for_log(distinguished_name(*X509_get_subject_name(certificate)));
    const std::string file = escape_for_log(settings.text("ssl.keystore.location", "the key store"));
    return settings.error(key_store_setting(settings),
                          fmt::format("cannot use the certificate {} in {}: {}", subject, file, reason));
  }
  return {};
}

// A Java client uses this list to choose its certificate. An empty list lets it send any.
void list_accepted_authorities(SSL_CTX& context, const std::vector<Certificate>& trusted) {
  int size = 0;
  for (const Certificate& certificate : trusted)
    size += 2 + i2d_X509_NAME(X509_get_subject_name(certificate.get()), nullptr);
  constexpr int kOtherFieldsSize = 1024;
  if (size > kMaxHandshakeMessageSize - kOtherFieldsSize) return;
  for (const Certificate& certificate : trusted) SSL_CTX_add_client_CA(&context, certificate.get());
}

TlsCertificates describe_credentials(const TlsCredentials& credentials, const Settings& settings) {
  TlsCertificates described;
  for (const KeyEntry& entry : credentials.keys) {
    std::vector<CertificateInfo>& chain = described.chains.emplace_back();
    for (const Certificate& certificate : entry.chain) chain.push_back(CertificateInfo::of(*certificate));
  }
  described.has_trust_store = has_trust_store(settings);
  if (described.has_trust_store) {
    for (const Certificate& certificate : credentials.verifier->trust_store().certificates) {
      described.trusted.push_back(CertificateInfo::of(*certificate));
    }
  }
  return described;
}

Result<std::shared_ptr<const PeerVerifier>> load_verifier(const Settings& settings, const JavaTlsLimits& limits,
                                                          const Environment& environment) {
  TrustStore store = TRY(load_trust_store(settings, environment.fs));
  if (!store.why_empty.empty()) {
    environment.logger.warn("no peer certificate can be trusted: {} gives no certificates, because {}", store.source,
                            store.why_empty);
  }
  return std::make_shared<const PeerVerifier>(std::move(store), limits.min_key_bits);
}

// Does one step of a handshake. Returns whether this side has finished.
Result<bool> advance_handshake(SSL& session) {
  const int result = SSL_do_handshake(&session);
  const int error = SSL_get_error(&session, result);
  if (result == 1 || error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return result == 1;
  return Error{Errc::invalid, describe_tls_failure(session)};
}

}  // namespace

struct TlsContext::State {
  TlsRole role = TlsRole::server;
  JavaTlsLimits limits;
  TlsOptions options;
  std::shared_ptr<const TlsCredentials> credentials;
  PrincipalMapper mapper;  // has no rules in a client
  TlsCertificates certificates;
  SslContext context;

  Result<void> read_options(const Settings& settings, io::FileSystem& fs, Logger& logger) {
    limits = TRY(JavaTlsLimits::read(settings, role, fs));
    options = TRY(TlsOptions::read_within(limits, settings, role, logger));
    return {};
  }
};

TlsContext::TlsContext(std::unique_ptr<State> state) : state_(std::move(state)) {}

TlsContext::~TlsContext() = default;

Result<std::shared_ptr<const TlsContext>> TlsContext::for_server(const Settings& settings,
                                                                 const Environment& environment) {
  initialize_openssl();
  const OpenSslErrorScope errors;
  auto state = std::make_unique<State>();
  TRY(state->read_options(settings, environment.fs, environment.logger));
  constexpr std::string_view kRulesKey = "ssl.principal.mapping.rules";
  Result<PrincipalMapper> mapper = PrincipalMapper::parse(settings.text(kRulesKey, "DEFAULT"));
  if (!mapper) return settings.error(kRulesKey, mapper.error().what);
  state->mapper = *std::move(mapper);

  TlsCredentials credentials{TRY(load_key_store(settings, environment.fs)), nullptr};
  if (credentials.keys.empty()) {
    environment.logger.warn("{} {}, so every TLS handshake will fail", settings.describe(key_store_setting(settings)),
                            has_key_store(settings) ? "names a store without a private key" : "is not set");
  }
  const bool verifies_clients = state->options.client_auth != ClientAuth::none;
  if (verifies_clients || has_trust_store(settings)) {
    credentials.verifier = TRY(load_verifier(settings, state->limits, environment));
  }
  if (verifies_clients && trusts_system_bundle(settings)) {
    environment.logger.warn(
        "{} is set without ssl.truststore.location, so a client certificate from any public authority is accepted",
        settings.describe("ssl.client.auth"));
  }
  state->credentials = std::make_shared<const TlsCredentials>(std::move(credentials));
  return create(std::move(state), settings);
}

Result<std::shared_ptr<const TlsContext>> TlsContext::for_client(const Settings& settings,
                                                                 const Environment& environment) {
  initialize_openssl();
  const OpenSslErrorScope errors;
  auto state = std::make_unique<State>();
  state->role = TlsRole::client;
  TRY(state->read_options(settings, environment.fs, environment.logger));
  TlsCredentials credentials{TRY(load_key_store(settings, environment.fs)), nullptr};
  credentials.verifier = TRY(load_verifier(settings, state->limits, environment));
  state->credentials = std::make_shared<const TlsCredentials>(std::move(credentials));
  return create(std::move(state), settings);
}

Result<std::shared_ptr<const TlsContext>> TlsContext::as_client(const Settings& settings,
                                                                const Environment& environment) const {
  const OpenSslErrorScope errors;
  auto state = std::make_unique<State>();
  state->role = TlsRole::client;
  MemoryLogger already_logged;
  TRY(state->read_options(settings, environment.fs, already_logged));
  TlsCredentials credentials = *state_->credentials;
  if (!credentials.verifier) credentials.verifier = TRY(load_verifier(settings, state->limits, environment));
  state->credentials = std::make_shared<const TlsCredentials>(std::move(credentials));
  return create(std::move(state), settings);
}

Result<std::shared_ptr<const TlsContext>> TlsContext::create(std::unique_ptr<State> state, const Settings& settings) {
  state->context = TRY(new_ssl_context(state->role, state->options, state->limits));
  SSL_CTX* const context = state->context.get();
  TRY(limit_signature_schemes(*context, state->role, state->limits, settings));
  const TlsCredentials& credentials = *state->credentials;
  if (credentials.verifier) SSL_CTX_set1_cert_store(context, credentials.verifier->anchors());
  int verify_mode = SSL_VERIFY_PEER;
  if (state->role == TlsRole::server) {
    TRY(install_server_keys(*context, credentials.keys, settings));
    SSL_CTX_set_dh_auto(context, 1);  // for DHE suites in ssl.cipher.suites
    SSL_CTX_set_max_cert_list(context, kMaxHandshakeMessageSize);
    if (state->options.client_auth == ClientAuth::none) {
      verify_mode = SSL_VERIFY_NONE;
    } else {
      if (state->options.client_auth == ClientAuth::required) verify_mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
      list_accepted_authorities(*context, credentials.verifier->trust_store().certificates);
    }
  }
  SSL_CTX_set_verify(context, verify_mode, nullptr);
  state->certificates = describe_credentials(credentials, settings);
  return std::shared_ptr<const TlsContext>(new TlsContext(std::move(state)));
}

const TlsCertificates& TlsContext::certificates() const {
  return state_->certificates;
}

Result<SslSession> TlsContext::accept() const {
  CHECK(state_->role == TlsRole::server, "accept() on a client context");
  SslSession session = TRY(new_tls_session(*state_->context, state_->credentials, std::nullopt));
  SSL_set_accept_state(session.get());
  return session;
}

Result<SslSession> TlsContext::connect(const std::string& host) const {
  CHECK(state_->role == TlsRole::client, "connect() on a server context");
  const std::optional<std::string> verified = state_->options.verifies_host ? std::optional(host) : std::nullopt;
  SslSession session = TRY(new_tls_session(*state_->context, state_->credentials, verified));
  if (auto name = server_name_indication(host)) SSL_set_tlsext_host_name(session.get(), name->data());
  SSL_set_connect_state(session.get());
  return session;
}

Result<void> TlsContext::try_handshake(const TlsContext& client, const TlsContext& server) {
  const OpenSslErrorScope errors;
  const SslSession connecting = TRY(new_tls_session(*client.state_->context, client.state_->credentials, std::nullopt));
  SSL_set_connect_state(connecting.get());
  const SslSession accepting = TRY(server.accept());
  BIO* client_end = nullptr;
  BIO* server_end = nullptr;
  if (BIO_new_bio_pair(&client_end, 0, &server_end, 0) != 1) return Error{Errc::io, take_openssl_error()};
  SSL_set_bio(connecting.get(), client_end, client_end);
  SSL_set_bio(accepting.get(), server_end, server_end);
  // A round moves up to 17 KiB in each direction.
  constexpr int kMaxRounds = 20;
  for (int round = 0; round < kMaxRounds; ++round) {
    const bool is_client_done = TRY(advance_handshake(*connecting));
    if (TRY(advance_handshake(*accepting)) && is_client_done) return {};
  }
  return Error{Errc::invalid, "the TLS handshake does not finish"};
}

Result<std::string> TlsContext::principal(const ssl_st& session) const {
  const X509* const certificate = SSL_get0_peer_certificate(&session);
  if (certificate == nullptr) return "User:ANONYMOUS";
  return "User:" + TRY(state_->mapper.map(distinguished_name(*X509_get_subject_name(certificate))));
}

}  // namespace cordwood::security
