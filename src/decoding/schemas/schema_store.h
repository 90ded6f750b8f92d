// A source of registered schemas: a registry, or the topic in which a registry keeps them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "base/uuid.h"
#include "decoding/format.h"

namespace cordwood::decoding {

// The number in Confluent's framing, or the GUID that newer serializers put into a header.
using SchemaId = std::variant<std::int32_t, Uuid>;

// "17", or the GUID with its hyphens.
std::string schema_id_text(const SchemaId& id);

inline constexpr std::int32_t kLatestSchemaVersion = -1;

struct SchemaReference {
  std::string name;  // an Avro type, or the path of a Protobuf import
  std::string subject;
  std::int32_t version = kLatestSchemaVersion;
  bool operator==(const SchemaReference&) const = default;
};

struct SchemaDocument {
  Format format = Format::avro;  // avro, protobuf or json
  std::string text;
  std::vector<SchemaReference> references;
  bool operator==(const SchemaDocument&) const = default;
};

// Calls may block, but only briefly: a store that is slow or down postpones further lookups.
//
// Errors: not_found if the store does not have the schema, locked if it has postponed the lookup, and io if it cannot
// be read. A message is a clause such as "the topic _schemas does not have it", and contains no secret.
// Thread safety: one thread at a time.
class SchemaStore {
 public:
  using Found = Result<std::shared_ptr<const SchemaDocument>>;

  virtual ~SchemaStore() = default;

  // `subject` is that of the record, such as "orders-value". It chooses among contexts that use the same id.
  virtual Found find(const SchemaId& id, std::string_view subject) = 0;
  virtual Found find_reference(const SchemaReference& reference) = 0;
};

}  // namespace cordwood::decoding
