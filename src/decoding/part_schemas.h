// What one session knows about the keys or the values of one topic. It asks the shared catalog only for new ids.
//
// Thread safety: one thread at a time.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "decoding/format.h"
#include "decoding/schemas/compiled_schema.h"
#include "decoding/settings.h"

namespace cordwood::decoding {

class SchemaCatalog;

class PartSchemas {
 public:
  // `chosen` overrides the format of the settings unless it is automatic.
  PartSchemas(SchemaCatalog& catalog, std::string_view topic, Part part, Format chosen);

  const std::string& topic() const { return topic_; }
  Part part() const { return part_; }
  Format format() const { return format_; }

  // The schema file that is bound to these payloads, or the reason why it is unusable. Each may be null.
  const CompiledSchema* bound() const { return bound_ && *bound_ ? &**bound_ : nullptr; }
  const Error* bound_error() const { return bound_ ? nullptr : &bound_.error(); }

  // The result is valid until the next call. A failed lookup is repeated after a few seconds.
  const Result<CompiledSchema>& find(const SchemaId& id);

 private:
  struct Failure {
    Result<CompiledSchema> error;
    MonotonicNs retry_at;
  };

  SchemaCatalog& catalog_;
  std::string topic_;
  Part part_;
  Format format_;
  Result<std::optional<CompiledSchema>> bound_;
  std::map<SchemaId, Result<CompiledSchema>> schemas_;
  std::map<SchemaId, Failure> failures_;
};

}  // namespace cordwood::decoding
