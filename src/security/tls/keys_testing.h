// Creates keys, certificates and TLS settings for tests at run time. The keys use P-256, which takes microseconds.
//
//   const TestKeys keys;
//   auto server = keys.server_context();  // or TlsContext::for_server(keys.server_settings(), ...)
//   auto client = keys.client_context();  // verifies "localhost", "127.0.0.1" and "::1"
//
// Thread safety: immutable values.
#pragma once

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text/base64.h"
#include "io/file_system.h"
#include "security/settings.h"
#include "security/tls/tls_context.h"

namespace cordwood::security {

inline std::string random_test_password() {
  std::array<unsigned char, 15> bytes{};
  CHECK(RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1, "no random bytes");
  return to_base64_url(std::as_bytes(std::span(bytes)));
}

struct TestCertificateOptions {
  // In the order of the certificate. A principal lists them in reverse.
  std::vector<std::pair<std::string, std::string>> subject = {{"CN", "localhost"}};
  std::string alternative_names;  // such as "DNS:localhost,IP:127.0.0.1"
  bool is_authority = false;
  int first_day = -7300;  // relative to today, and early enough for ManualClock
  int last_day = 365;
  std::string extended_key_usage;  // such as "serverAuth"; empty allows every use
};

// A private key with its certificate.
class TestCertificate {
 public:
  static TestCertificate self_signed(const TestCertificateOptions& options) { return {options, nullptr}; }
  static TestCertificate authority(const std::string& name = "Test CA") {
    return self_signed({.subject = {{"CN", name}}, .is_authority = true});
  }

  TestCertificate issue(const TestCertificateOptions& options) const { return {options, this}; }
  TestCertificate issue_server(const std::string& name = "broker") const {
    return issue({.subject = {{"CN", name}}, .alternative_names = "DNS:localhost,IP:127.0.0.1,IP:::1"});
  }
  // Its principal is "User:CN=" and `name`.
  TestCertificate issue_client(const std::string& name) const { return issue({.subject = {{"CN", name}}}); }

  EVP_PKEY* key() const { return key_.get(); }
  X509* certificate() const { return certificate_.get(); }

  // PKCS#8. It is encrypted unless `password` is empty.
  std::string key_pem(const std::string& password = {}) const {
    return written([&](BIO* out) {
      return PEM_write_bio_PKCS8PrivateKey(out, key(), password.empty() ? nullptr : EVP_aes_256_cbc(), password.data(),
                                           static_cast<int>(password.size()), nullptr, nullptr);
    });
  }
  std::string certificate_pem() const {
    return written([&](BIO* out) { return PEM_write_bio_X509(out, certificate()); });
  }
  // The certificate and the intermediate certificates above it.
  std::string chain_pem() const { return certificate_pem() + intermediates_pem_; }

  // These two set inline PEM stores, so a test needs no files.
  void set_as_key_store(Settings& settings) const {
    settings.set("ssl.keystore.type", "PEM");
    settings.set("ssl.keystore.key", key_pem());
    settings.set("ssl.keystore.certificate.chain", chain_pem());
  }
  void set_as_trust_store(Settings& settings) const {
    settings.set("ssl.truststore.type", "PEM");
    settings.set("ssl.truststore.certificates", certificate_pem());
  }

  // Returns what `write` sends to a BIO. `write` returns a positive number on success.
  template <class Write>
  static std::string written(Write write) {
    const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), &BIO_free);
    CHECK(write(out.get()) > 0, "OpenSSL cannot write a test object");
    std::string text(BIO_ctrl_pending(out.get()), '\0');
    BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
    return text;
  }

 private:
  TestCertificate(const TestCertificateOptions& options, const TestCertificate* issuer)
      : key_(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), &EVP_PKEY_free),
        certificate_(X509_new(), &X509_free),
        is_root_(issuer == nullptr) {
    if (issuer != nullptr && !issuer->is_root_) intermediates_pem_ = issuer->chain_pem();
    const TestCertificate& signer = issuer != nullptr ? *issuer : *this;
    std::array<unsigned char, 4> serial{};
    RAND_bytes(serial.data(), static_cast<int>(serial.size()));
    X509_set_version(certificate(), X509_VERSION_3);
    ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate()),
                            std::uint64_t{load_be<std::uint32_t>(std::as_bytes(std::span(serial)), 0)} + 1);
    X509_time_adj_ex(X509_getm_notBefore(certificate()), options.first_day, 0, nullptr);
    X509_time_adj_ex(X509_getm_notAfter(certificate()), options.last_day, 0, nullptr);
    for (const auto& [field, value] : options.subject) {
      const std::vector<unsigned char> bytes(value.begin(), value.end());
      CHECK(X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate()), field.c_str(), MBSTRING_UTF8, bytes.data(),
                                       static_cast<int>(bytes.size()), -1, 0) == 1,
            "bad subject field {}", field);
    }
    X509_set_issuer_name(certificate(), X509_get_subject_name(signer.certificate()));
    X509_set_pubkey(certificate(), key());
    add_extension(NID_basic_constraints, options.is_authority ? "critical,CA:TRUE" : "CA:FALSE");
    add_extension(NID_subject_alt_name, options.alternative_names);
    add_extension(NID_ext_key_usage, options.extended_key_usage);
    CHECK(X509_sign(certificate(), signer.key(), EVP_sha256()) > 0, "cannot sign a test certificate");
  }

  void add_extension(int nid, const std::string& value) const {
    if (value.empty()) return;
    X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, nullptr, nid, value.c_str());
    CHECK(extension != nullptr, "bad extension {}", value);
    X509_add_ext(certificate(), extension, -1);
    X509_EXTENSION_free(extension);
  }

  std::shared_ptr<EVP_PKEY> key_;
  std::shared_ptr<X509> certificate_;
  bool is_root_;
  std::string intermediates_pem_;
};

// Both abort the test program if the settings are rejected.
inline std::shared_ptr<const TlsContext> test_server_context(const Settings& settings) {
  io::PosixFileSystem fs;
  MemoryLogger logger;
  return TlsContext::for_server(settings, {fs, SystemClock(), logger}).value();
}
inline std::shared_ptr<const TlsContext> test_client_context(const Settings& settings) {
  io::PosixFileSystem fs;
  MemoryLogger logger;
  return TlsContext::for_client(settings, {fs, SystemClock(), logger}).value();
}

// An authority, a server on loopback and the client "User:CN=alice". Both sides trust the authority.
struct TestKeys {
  TestCertificate authority = TestCertificate::authority();
  TestCertificate server = authority.issue_server();
  TestCertificate client = authority.issue_client("alice");

  Settings settings_of(const TestCertificate& own) const {
    Settings settings;
    own.set_as_key_store(settings);
    authority.set_as_trust_store(settings);
    return settings;
  }
  Settings server_settings(const std::string& client_auth = "none") const {
    Settings settings = settings_of(server);
    settings.set("ssl.client.auth", client_auth);
    return settings;
  }
  Settings client_settings() const { return settings_of(client); }

  std::shared_ptr<const TlsContext> server_context(const std::string& client_auth = "none") const {
    return test_server_context(server_settings(client_auth));
  }
  std::shared_ptr<const TlsContext> client_context() const { return test_client_context(client_settings()); }
};

}  // namespace cordwood::security
