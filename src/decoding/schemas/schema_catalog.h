// Finds and compiles the schemas of one Decoder. An id is looked for in the files, then in the registry, and then in
// the registry's topic.
//
// A compiled schema is looked up again after a minute, because a registry that was reset uses its ids again. It stays
// in use if that fails. Thread safety: safe for all threads. One thread at a time looks up schemas, and the others get
// cached ones meanwhile.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/result.h"
#include "decoding/schemas/compiled_schema.h"
#include "decoding/schemas/registry_store.h"
#include "decoding/schemas/schema_files.h"
#include "decoding/schemas/topic_store.h"
#include "decoding/settings.h"

namespace cordwood::decoding {

// The name under which serializers register a schema by default, such as "orders-value".
std::string subject_of(std::string_view topic, Part part);

class SchemaCatalog {
 public:
  SchemaCatalog(DecodingSettings settings, const security::Environment& environment, SchemaFeed feed,
                std::stop_token stop);

  const DecodingSettings& settings() const { return settings_; }
  const Clock& clock() const { return clock_; }

  // See Decoder::check_files().
  Result<void> check_files() EXCLUDES(lookup_mu_);

  // Returns the schema file that the settings or its name bind to these keys or values, if there is one.
  Result<std::optional<CompiledSchema>> bound_schema(std::string_view topic, Part part);

  // The error has the code of the store or the parser, and a message such as "schema 9 is unknown: ...".
  Result<CompiledSchema> find(const SchemaId& id, const std::string& subject) EXCLUDES(lookup_mu_, cache_mu_);

 private:
  using Key = std::pair<SchemaId, std::string>;  // with the subject
  struct Entry {
    Result<CompiledSchema> schema;
    MonotonicNs expiry;
  };
  struct StoredSchema {
    std::shared_ptr<const SchemaDocument> document;
    SchemaStore* store = nullptr;
  };

  Result<StoredSchema> find_document(const Key& key) REQUIRES(lookup_mu_);
  std::optional<Entry> cached(const Key& key) EXCLUDES(cache_mu_);
  void cache(const Key& key, Entry entry, std::size_t text_bytes) EXCLUDES(cache_mu_);

  const DecodingSettings settings_;
  const Clock& clock_;
  SchemaFiles files_;

  Mutex lookup_mu_;  // taken before cache_mu_
  std::unique_ptr<RegistryStore> registry_ GUARDED_BY(lookup_mu_);
  std::unique_ptr<TopicStore> topic_ GUARDED_BY(lookup_mu_);

  Mutex cache_mu_;
  std::map<Key, Entry> cache_ GUARDED_BY(cache_mu_);
  std::size_t cached_bytes_ GUARDED_BY(cache_mu_) = 0;  // of the texts that were compiled since the cache was empty
};

}  // namespace cordwood::decoding
