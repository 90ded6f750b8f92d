#include "security/tls/tls_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace cordwood::security {
namespace {

struct HandshakeData {
  std::shared_ptr<const TlsCredentials> credentials;
  std::optional<std::string> host;
  std::string rejection;           // why the peer's certificate was rejected
  bool lacks_certificate = false;  // the server asked for a certificate, and this client sent none
};

int handshake_data_index() {
  static const int kIndex =
      SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, [](void*, void* data, CRYPTO_EX_DATA*, int, long, void*) {
        std::default_delete<HandshakeData>()(static_cast<HandshakeData*>(data));
      });
  return kIndex;
}

HandshakeData* handshake_data(const SSL* session) {
  return static_cast<HandshakeData*>(SSL_get_ex_data(session, handshake_data_index()));
}

int verify_peer_chain(X509_STORE_CTX* check, void* /*argument*/) {
  const auto* session = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  HandshakeData& data = *handshake_data(session);
  if (!data.credentials->verifier) return 0;
  // The errors of a failed signature check would hide the error by which describe_tls_failure() finds the cause.
  const OpenSslErrorScope errors;
  Result<void> verdict = data.credentials->verifier->verify(*check, data.host);
  if (verdict) return 1;
  data.rejection = std::move(verdict.error().what);
  // Kafka sends certificate_unknown whatever the cause. OpenSSL does so for an error that has no alert of its own.
  X509_STORE_CTX_set_error(check, X509_V_ERR_SUBJECT_ISSUER_MISMATCH);
  return 0;
}

bool is_issued_by_any(const KeyEntry& entry, const STACK_OF(X509_NAME) * authorities) {
  for (int index = 0; index < sk_X509_NAME_num(authorities); ++index) {
    const auto is_issued = [&](const Certificate& certificate) {
      return X509_NAME_cmp(X509_get_issuer_name(certificate.get()), sk_X509_NAME_value(authorities, index)) == 0;
    };
    if (std::ranges::any_of(entry.chain, is_issued)) return true;
  }
  return false;
}

// Like Java, a client sends only a certificate from one of the authorities that the server lists, if it lists any.
int choose_client_certificate(SSL* session, void* /*argument*/) {
  if (SSL_is_server(session) == 1) return 1;
  HandshakeData& data = *handshake_data(session);
  const STACK_OF(X509_NAME)* const authorities = SSL_get0_peer_CA_list(session);
  for (const KeyEntry& entry : data.credentials->keys) {
    if (sk_X509_NAME_num(authorities) > 0 && !is_issued_by_any(entry, authorities)) continue;
    return SSL_use_cert_and_key(session, entry.chain.front().get(), entry.key.get(), intermediates_of(entry).get(), 1);
  }
  data.lacks_certificate = true;
  return 1;
}

std::string describe_tls_alert(int alert, const HandshakeData* data) {
  const bool is_about_certificate =
      alert == SSL_AD_CERTIFICATE_REQUIRED || alert == SSL_AD_BAD_CERTIFICATE || alert == SSL_AD_HANDSHAKE_FAILURE;
  if (data != nullptr && data->lacks_certificate && is_about_certificate) {
    return data->credentials->keys.empty()
               ? "the server requires a client certificate; set ssl.keystore.location"
               : "the server requires a client certificate, and does not trust the issuer of the one in the key store";
  }
  const std::string_view name = SSL_alert_desc_string_long(alert);
  switch (alert) {
    case SSL_AD_CERTIFICATE_REQUIRED:
      return "the server requires a client certificate";
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_CERTIFICATE_EXPIRED:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_UNKNOWN_CA:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
      return fmt::format("the peer rejected our certificate (TLS alert: {})", name);
    case SSL_AD_PROTOCOL_VERSION:
      return "the peer accepts none of the versions in ssl.enabled.protocols";
    case SSL_AD_HANDSHAKE_FAILURE:
      return fmt::format("the peer has no certificate or no cipher suite in common with us (TLS alert: {})", name);
    default:
      return fmt::format("the peer ended the connection (TLS alert: {})", name);
  }
}

}  // namespace

void SslDeleter::operator()(ssl_st* ssl) const {
  SSL_free(ssl);
}

void install_handshake_callbacks(SSL_CTX& context) {
  SSL_CTX_set_cert_verify_callback(&context, verify_peer_chain, nullptr);
  SSL_CTX_set_cert_cb(&context, choose_client_certificate, nullptr);
}

Result<SslSession> new_tls_session(SSL_CTX& context, std::shared_ptr<const TlsCredentials> credentials,
                                   std::optional<std::string> host) {
  SslSession session(SSL_new(&context));
  auto data = std::make_unique<HandshakeData>(HandshakeData{std::move(credentials), std::move(host), {}, false});
  if (!session || SSL_set_ex_data(session.get(), handshake_data_index(), data.get()) != 1) {
    return Error{Errc::io, "cannot create a TLS session: " + take_openssl_error()};
  }
  [[maybe_unused]] const HandshakeData* const owned_by_session = data.release();
  return session;
}

std::shared_ptr<STACK_OF(X509)> intermediates_of(const KeyEntry& entry) {
  const auto free_list = [](STACK_OF(X509) * list) { sk_X509_free(list); };
  std::shared_ptr<STACK_OF(X509)> list(sk_X509_new_null(), free_list);
  for (std::size_t index = 1; index < entry.chain.size(); ++index) sk_X509_push(list.get(), entry.chain[index].get());
  return list;
}

std::string describe_tls_failure(const ssl_st& session) {
  const OpenSslErrorScope errors;
  const unsigned long error = ERR_peek_error();
  const HandshakeData* const data = handshake_data(&session);
  const int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
  if (error == 0 || reason == SSL_R_UNEXPECTED_EOF_WHILE_READING) {
    return SSL_is_init_finished(&session) == 1 ? "the peer closed the connection"
                                               : "the peer closed the connection during the TLS handshake";
  }
  if (reason >= SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + 0xFF) {
    return describe_tls_alert(reason - SSL_AD_REASON_OFFSET, data);
  }
  switch (reason) {
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      if (data != nullptr && !data->rejection.empty()) return data->rejection;
      break;
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "the client sent no certificate, but ssl.client.auth=required";
    case SSL_R_HTTP_REQUEST:
    case SSL_R_HTTPS_PROXY_REQUEST:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
    case SSL_R_UNKNOWN_PROTOCOL:
    case SSL_R_WRONG_VERSION_NUMBER:
      return "the peer does not use TLS; check its port and its security protocol";
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_VERSION_TOO_LOW:
      return "the peer offers none of the versions in ssl.enabled.protocols";
    case SSL_R_NO_SHARED_CIPHER:
    case SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM:
      if (data != nullptr && data->credentials->keys.empty()) return "there is no key store with a private key";
      return "the peer offers no cipher suite that fits ssl.cipher.suites and the type of the key";
    default:
      break;
  }
  return "TLS error: " + take_openssl_error();
}

}  // namespace cordwood::security
