// The schemas of a registry with Confluent's REST API, which Karapace serves too.
//
// It contacts only the configured servers, and follows no redirect. It remembers recent failures; SchemaCatalog keeps
// the schemas that were found.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include "decoding/schemas/lookup_throttle.h"
#include "decoding/schemas/schema_store.h"
#include "decoding/settings.h"
#include "security/settings.h"

namespace cordwood::security {
class TlsContext;
}

namespace cordwood::decoding {

class RegistryStore final : public SchemaStore {
 public:
  // `settings` must have a server.
  RegistryStore(RegistrySettings settings, const security::Environment& environment, std::stop_token stop);

  // Reads the TLS stores if a server uses HTTPS. The first request calls it too.
  Result<void> prepare_tls();

  Found find(const SchemaId& id, std::string_view subject) override;
  Found find_reference(const SchemaReference& reference) override;

 private:
  struct Miss {
    Error error;
    MonotonicNs expiry;
  };

  // A request that finds no schema is charged to `throttle`.
  Found get(const std::string& path, LookupThrottle& throttle);
  // Tries each server, starting with the last one that worked. Fails with Errc::io if none is usable.
  Found ask_servers(const std::string& path);
  Found ask(const RegistrySettings::Server& server, const std::string& path) const;

  RegistrySettings settings_;
  security::Environment environment_;
  std::stop_token stop_;
  std::shared_ptr<const security::TlsContext> tls_;
  std::size_t current_server_ = 0;

  LookupThrottle outage_throttle_;
  Error outage_;
  // Binary data that starts with a zero byte looks like a schema id, and mostly like a large one. Those have a throttle
  // of their own, so that they do not delay real ids.
  LookupThrottle likely_id_throttle_;
  LookupThrottle unlikely_id_throttle_;
  std::map<std::string, Miss> misses_;  // by path
};

}  // namespace cordwood::decoding
