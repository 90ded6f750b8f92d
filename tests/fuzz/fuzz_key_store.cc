// Fuzz entry point: JKS, PKCS12 and PEM stores, and ssl.principal.mapping.rules with a subject on the next line.
//
// The corpus holds no keys. An input that starts with "edit" therefore describes changes to a valid store, which is
// created at run time: one byte chooses the format, and each further three bytes give a position and its new value.
#include <array>
#include <cstdint>
#include <cstdlib>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/openssl.h"
#include "security/tls/certificate_info.h"
#include "security/tls/host_name.h"
#include "security/tls/principal/principal_mapper.h"
#include "security/tls/stores/jks.h"
#include "security/tls/stores/pem.h"
#include "security/tls/stores/pkcs12.h"
#include "security/tls/stores/stores_testing.h"

namespace {

using namespace cordwood;
using namespace cordwood::security;

const std::string& store_password() {
  static const std::string kPassword = random_test_password();
  return kPassword;
}

std::string edited_store(ByteReader edits) {
  static const std::array<std::string, 4> kStores = [] {
    const TestKeys keys;
    const std::string& password = store_password();
    return std::array{test_jks(password, {{"key", keys.server, password}, {"ca", keys.authority, ""}}),
                      test_pkcs12(password.c_str(), &keys.server, {keys.authority}),
                      test_pkcs12(password.c_str(), &keys.server, {keys.authority}, -1),
                      keys.server.key_pem(password) + keys.server.chain_pem()};
  }();
  std::string store = kStores.at(edits.u8() % kStores.size());
  while (edits.remaining() >= 3) {
    const std::size_t position = edits.u16() % store.size();
    store[position] = static_cast<char>(edits.u8());
  }
  return store;
}

void examine(const std::vector<Certificate>& certificates) {
  for (const Certificate& certificate : certificates) {
    static_cast<void>(CertificateInfo::of(*certificate).validity_warning({0}));
    static_cast<void>(certificate_names_host(*certificate, "a.localhost"));
  }
}

void read_as_store(std::string_view bytes) {
  // Without the store password there is no integrity check, so the changed bytes reach the keys.
  const std::string& password = store_password();
  for (const StorePasswords& passwords : {StorePasswords{}, StorePasswords{{}, password}, {password, password}}) {
    for (const auto read : {read_jks, read_pkcs12}) {
      const Result<StoreContent> content = read(as_bytes(bytes), passwords);
      if (!content) continue;
      examine(content->trusted);
      for (const KeyEntry& entry : content->keys) {
        if (!entry.key || entry.chain.empty() || entry.chain.size() > kMaxChainLength) std::abort();
      }
    }
  }
  if (const auto certificates = read_pem_certificates(bytes)) examine(*certificates);
  if (const auto key = read_pem_private_key(bytes, password); key && *key == nullptr) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  initialize_openssl();
  const OpenSslErrorScope errors;
  const std::string_view text = as_text(std::as_bytes(std::span(data, size)));
  if (text.starts_with("edit")) {
    read_as_store(edited_store(ByteReader(as_bytes(text.substr(4)))));
    return 0;
  }
  read_as_store(text);
  const std::string_view rules = text.substr(0, text.find('\n'));
  if (const auto mapper = PrincipalMapper::parse(rules)) {
    const Result<std::string> name = mapper->map(text.substr(std::min(rules.size() + 1, text.size())));
    if (!name && rules.starts_with("DEFAULT")) std::abort();
  }
  return 0;
}
