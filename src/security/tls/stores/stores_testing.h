// Writes JKS and PKCS12 files for tests.
#pragma once

#include <openssl/pkcs12.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "security/tls/keys_testing.h"
#include "security/tls/openssl_objects.h"

namespace cordwood::security {

struct TestJksEntry {
  std::string alias;
  TestCertificate owner;
  std::string key_password;  // empty for a trusted certificate
};

// The passwords must be ASCII.
inline std::string test_jks(const std::string& password, const std::vector<TestJksEntry>& entries) {
  const auto digest = [](const std::string& secret, const std::string& data) {
    std::string input;
    for (const char c : secret) input += {'\0', c};
    input += data;
    ByteVector sum(SHA_DIGEST_LENGTH);
    EVP_Digest(input.data(), input.size(), openssl_output(sum), nullptr, EVP_sha1(), nullptr);
    return std::string(as_text(sum));
  };
  const auto protected_key = [&](const TestJksEntry& entry) {
    const std::string plain =
        TestCertificate::written([&](BIO* out) { return i2d_PKCS8PrivateKeyInfo_bio(out, entry.owner.key()); });
    std::string stream = digest("", random_test_password());
    std::string data = stream;
    for (std::size_t index = 0; index < plain.size(); ++index) {
      if (index % stream.size() == 0) stream = digest(entry.key_password, stream);
      data += static_cast<char>(plain[index] ^ stream[index % stream.size()]);
    }
    data += digest(entry.key_password, plain);
    const OpenSslObject<X509_SIG, X509_SIG_free> wrapper(X509_SIG_new());
    X509_ALGOR* algorithm = nullptr;
    ASN1_OCTET_STRING* content = nullptr;
    X509_SIG_getm(wrapper.get(), &algorithm, &content);
    X509_ALGOR_set0(algorithm, OBJ_txt2obj("1.3.6.1.4.1.42.2.17.1.1", 1), V_ASN1_NULL, nullptr);
    ASN1_STRING_set(content, data.data(), static_cast<int>(data.size()));
    return TestCertificate::written([&](BIO* out) { return i2d_PKCS8_bio(out, wrapper.get()); });
  };

  ByteWriter out;
  const auto name = [&](const std::string& text) {
    out.u16(static_cast<std::uint16_t>(text.size()));
    out.text(text);
  };
  const auto block = [&](const std::string& bytes) {
    out.u32(static_cast<std::uint32_t>(bytes.size()));
    out.text(bytes);
  };
  out.u32(0xFEEDFEED);
  out.u32(2);
  out.u32(static_cast<std::uint32_t>(entries.size()));
  for (const TestJksEntry& entry : entries) {
    out.u32(entry.key_password.empty() ? 2 : 1);
    name(entry.alias);
    out.i64(0);
    if (!entry.key_password.empty()) {
      block(protected_key(entry));
      out.u32(1);
    }
    name("X.509");
    block(TestCertificate::written([&](BIO* bio) { return i2d_X509_bio(bio, entry.owner.certificate()); }));
  }
  const std::string body(as_text(out.view()));
  return body + digest(password, "Mighty Aphrodite" + body);
}

// `key` may be null. A null `password` gives the other encoding of an empty one. `scheme` is a NID, or 0 for AES.
inline std::string test_pkcs12(const char* password, const TestCertificate* key,
                               const std::vector<TestCertificate>& others, int scheme = 0) {
  STACK_OF(X509)* const list = sk_X509_new_null();
  for (const TestCertificate& other : others) sk_X509_push(list, other.certificate());
  const OpenSslObject<PKCS12, PKCS12_free> file(PKCS12_create(password, nullptr, key != nullptr ? key->key() : nullptr,
                                                              key != nullptr ? key->certificate() : nullptr, list,
                                                              scheme, scheme, 2, 2, 0));
  sk_X509_free(list);
  return TestCertificate::written([&](BIO* out) { return i2d_PKCS12_bio(out, file.get()); });
}

}  // namespace cordwood::security
