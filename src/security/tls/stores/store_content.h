// The keys and certificates in a key store or trust store, whatever its format.
//
// The readers of all formats fail with an error whose text is a cause that can follow the name of the file, such as
// "the password is wrong". It never quotes the file.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "security/tls/openssl_objects.h"

namespace cordwood::security {

inline constexpr ByteCount kMaxStoreSize{4 * MiB};
inline constexpr std::size_t kMaxStoreKeys = 100;
// Java has the same limit.
inline constexpr std::size_t kMaxChainLength = 10;

struct KeyEntry {
  std::string alias;  // may be empty
  PrivateKey key;
  std::vector<Certificate> chain;  // starts with the certificate of `key`
};

struct StoreContent {
  std::vector<KeyEntry> keys;  // empty for a trust store
  // Empty for a key store. As in Java, a key's own certificate is trusted too, but not the rest of its chain.
  std::vector<Certificate> trusted;
  // Why some certificates of the file are not in `trusted`. Empty if there is nothing to explain.
  std::string omission;
};

struct StorePasswords {
  std::optional<std::string> store;  // without it, the integrity of the file is not checked
  std::optional<std::string> key;    // without it, the file is read as a trust store
};

// The error for more than kMaxStoreKeys.
Error too_many_keys();

Result<Certificate> parse_certificate(BytesView der);
// Takes an unencrypted PKCS#8 structure.
Result<PrivateKey> parse_private_key(BytesView der);

// Finds the first of the `certificates` that belongs to `key`, and follows its issuers among the others.
Result<KeyEntry> assemble_key_entry(PrivateKey key, std::span<const Certificate> certificates);

}  // namespace cordwood::security
