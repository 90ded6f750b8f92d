// A schema of any format that is ready to read payloads. Thread safety: immutable, and cheap to copy.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "decoding/format.h"
#include "decoding/protobuf/protobuf.h"
#include "decoding/schemas/schema_store.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding {

struct CompiledSchema {
  Format format = Format::json;
  // For Protobuf, this reads the chosen message, or else the first one.
  std::shared_ptr<const PayloadReader> reader;
  // Set for Protobuf if no message was chosen, so that the framing of each payload chooses it.
  std::shared_ptr<const ProtobufSchema> messages;
  bool is_avro_bytes = false;  // whether the whole schema is the type bytes

  // JSON is read without its schema.
  static CompiledSchema json();
  static Result<CompiledSchema> avro(std::string_view text, std::span<const std::string> references);
  // `message` may be empty.
  static Result<CompiledSchema> protobuf(std::string_view name, std::string_view text, const ImportReader& imports,
                                         std::string_view message);

  // Fetches the document's direct and indirect references from `store`. `name` appears in messages. The errors are
  // those of the parsers and of the store.
  static Result<CompiledSchema> of_document(std::string_view name, const SchemaDocument& document, SchemaStore& store);
};

}  // namespace cordwood::decoding
