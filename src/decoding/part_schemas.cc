#include "decoding/part_schemas.h"

#include <utility>

#include "base/clock.h"
#include "decoding/limits.h"
#include "decoding/schemas/schema_catalog.h"

namespace cordwood::decoding {
namespace {

constexpr DurationMs kUnknownIdRetry{30'000};
constexpr DurationMs kUnavailableIdRetry{1000};

}  // namespace

PartSchemas::PartSchemas(SchemaCatalog& catalog, std::string_view topic, Part part, Format chosen)
    : catalog_(catalog),
      topic_(topic),
      part_(part),
      format_(chosen != Format::automatic ? chosen : catalog.settings().of(topic, part).format.value_or(chosen)),
      bound_(catalog.bound_schema(topic, part)) {}

const Result<CompiledSchema>& PartSchemas::find(const SchemaId& id) {
  if (const auto found = schemas_.find(id); found != schemas_.end()) return found->second;
  const auto failed = failures_.find(id);
  if (failed != failures_.end() && catalog_.clock().monotonic() < failed->second.retry_at) return failed->second.error;

  Result<CompiledSchema> schema = catalog_.find(id, subject_of(topic_, part_));
  if (schema) {
    if (schemas_.size() >= kMaxCachedSchemas) schemas_.clear();
    return schemas_.emplace(id, std::move(schema)).first->second;
  }
  if (failures_.size() >= kMaxCachedSchemas) failures_.clear();
  const DurationMs wait = schema.error().code == Errc::not_found ? kUnknownIdRetry : kUnavailableIdRetry;
  const MonotonicNs retry_at = catalog_.clock().monotonic() + to_ns(wait);
  return failures_.insert_or_assign(id, Failure{std::move(schema), retry_at}).first->second.error;
}

}  // namespace cordwood::decoding
