#include "decoding/schemas/schema_catalog.h"

#include <fmt/format.h>

#include <array>

#include "decoding/limits.h"

namespace cordwood::decoding {
namespace {

constexpr DurationMs kCompiledSchemaLifetime{60'000};
constexpr DurationMs kUnusableSchemaLifetime{5000};
constexpr std::size_t kMaxCachedSchemaBytes = std::size_t{16} << 20;

Error schema_error(const SchemaId& id, std::string_view state, const Error& cause) {
  return {cause.code, fmt::format("schema {} {}: {}", schema_id_text(id), state, cause.what)};
}

}  // namespace

std::string subject_of(std::string_view topic, Part part) {
  return fmt::format("{}-{}", topic, part_name(part));
}

SchemaCatalog::SchemaCatalog(DecodingSettings settings, const security::Environment& environment, SchemaFeed feed,
                             std::stop_token stop)
    : settings_(std::move(settings)), clock_(environment.clock), files_(settings_.schema_files, environment.fs) {
  if (!settings_.registry.servers.empty()) {
    registry_ = std::make_unique<RegistryStore>(settings_.registry, environment, std::move(stop));
  }
  if (feed && !settings_.schemas_topic.empty()) {
    topic_ = std::make_unique<TopicStore>(settings_.schemas_topic, std::move(feed), clock_);
  }
}

Result<void> SchemaCatalog::check_files() {
  for (const Part part : {Part::key, Part::value}) {
    TRY(bound_schema("", part));  // no topic has this name, so it gets the settings for all topics
    for (const auto& entry : settings_.topics) TRY(bound_schema(entry.first, part));
  }
  const MutexLock lock(lookup_mu_);
  return registry_ ? registry_->prepare_tls() : Result<void>();
}

Result<std::optional<CompiledSchema>> SchemaCatalog::bound_schema(std::string_view topic, Part part) {
  const PartSettings settings = settings_.of(topic, part);
  std::optional<io::Path> path = settings.schema_file;
  if (path->empty()) path = TRY(files_.find(subject_of(topic, part)));
  if (!path) return std::optional<CompiledSchema>();
  return std::optional(TRY(files_.compile(*path, settings.message)));
}

Result<CompiledSchema> SchemaCatalog::find(const SchemaId& id, const std::string& subject) {
  const Result<std::optional<io::Path>> path = files_.find(schema_id_text(id));
  if (!path) return schema_error(id, "is unavailable", path.error());
  if (*path) {
    Result<CompiledSchema> schema = files_.compile(**path, "");
    if (!schema) return schema_error(id, "cannot be used", schema.error());
    return schema;
  }

  const Key key{id, subject};
  const auto is_fresh = [this](const std::optional<Entry>& entry) {
    return entry && clock_.monotonic() < entry->expiry;
  };
  if (const std::optional<Entry> entry = cached(key); is_fresh(entry)) return entry->schema;
  const MutexLock lock(lookup_mu_);
  const std::optional<Entry> known = cached(key);
  if (is_fresh(known)) return known->schema;  // another thread has just looked it up

  const Result<StoredSchema> stored = find_document(key);
  Result<CompiledSchema> schema =
      stored ? CompiledSchema::of_document("schema " + schema_id_text(id), *stored->document, *stored->store)
             : Result<CompiledSchema>(stored.error());
  if (!schema && known && known->schema) schema = known->schema;
  if (!schema && !stored) {
    // The stores remember these failures themselves, so that random ids cannot push schemas out of the cache.
    return schema_error(id, stored.error().code == Errc::not_found ? "is unknown" : "is unavailable", stored.error());
  }
  if (!schema) schema = schema_error(id, "cannot be used", schema.error());
  const MonotonicNs expiry = clock_.monotonic() + to_ns(schema ? kCompiledSchemaLifetime : kUnusableSchemaLifetime);
  cache(key, {schema, expiry}, stored && !known ? stored->document->text.size() : 0);
  return schema;
}

Result<SchemaCatalog::StoredSchema> SchemaCatalog::find_document(const Key& key) {
  Error error{Errc::not_found, files_.has_roots() ? "no schema file is named after this id" : ""};
  for (SchemaStore* const store : std::array<SchemaStore*, 2>{registry_.get(), topic_.get()}) {
    if (store == nullptr) continue;
    SchemaStore::Found found = store->find(key.first, key.second);
    if (found) return StoredSchema{std::move(*found), store};
    if (error.code == Errc::not_found) error.code = found.error().code;
    error.what += (error.what.empty() ? "" : "; ") + found.error().what;
  }
  if (error.what.empty()) error.what = "no schema registry or schema file is configured";
  return error;
}

std::optional<SchemaCatalog::Entry> SchemaCatalog::cached(const Key& key) {
  const MutexLock lock(cache_mu_);
  const auto found = cache_.find(key);
  return found == cache_.end() ? std::nullopt : std::optional(found->second);
}

void SchemaCatalog::cache(const Key& key, Entry entry, std::size_t text_bytes) {
  const MutexLock lock(cache_mu_);
  if (cache_.size() >= kMaxCachedSchemas || cached_bytes_ > kMaxCachedSchemaBytes) {
    cache_.clear();
    cached_bytes_ = 0;
  }
  cache_.insert_or_assign(key, std::move(entry));
  cached_bytes_ += text_bytes;
}

}  // namespace cordwood::decoding
