// Loads the key store and the trust store that the ssl.keystore.* and ssl.truststore.* settings describe.
//
// Errors name the setting, the file and the cause, and contain no secret.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "security/settings.h"
#include "security/tls/stores/store_content.h"

namespace cordwood::security {

struct TrustStore {
  std::vector<Certificate> certificates;
  // For messages: the setting and the file, or that these are the system's certificates.
  std::string source;
  // Why `certificates` is empty, if it is. That is no error, because Kafka starts with such a store.
  std::string why_empty;
};

bool has_key_store(const Settings& settings);
bool has_trust_store(const Settings& settings);

// Returns the keys in the order in which Java prefers them, or none if no key store is configured.
Result<std::vector<KeyEntry>> load_key_store(const Settings& settings, io::FileSystem& fs);

// Whether load_trust_store() falls back to the system's CA bundle.
bool trusts_system_bundle(const Settings& settings);

// Without a configured store, it reads the one in -Djavax.net.ssl.trustStore, the file that SSL_CERT_FILE names, or
// else the distribution's CA bundle.
Result<TrustStore> load_trust_store(const Settings& settings, io::FileSystem& fs);

}  // namespace cordwood::security
