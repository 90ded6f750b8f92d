// The entry points for Protobuf. No other header of this folder is included from outside it.
//
// A message is sent as an object with the field names of its .proto file. 64-bit integers are numbers, enums are their
// names, maps are objects, and well-known types have their JSON forms, with times from values/iso_time.h. A field
// without presence is sent with its default value, so that `count=0` finds it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding {

// A compiled .proto file with its imports. The readers live as long as the schema. Thread safety: safe for all threads.
class ProtobufSchema {
 public:
  virtual ~ProtobufSchema() = default;

  // `indexes` is the path of Confluent's framing: {1, 0} is the first nested message of the file's second message. It
  // is not empty, but may hold any numbers. This is called for each record. Errors: corrupt.
  virtual Result<const PayloadReader*> message_at(std::span<const std::int32_t> indexes) const = 0;

  // `name` is a full name, or a name without the file's package. An empty name selects the file's first message.
  // Fails with Errc::not_found and a message that lists the file's messages.
  virtual Result<const PayloadReader*> message_named(std::string_view name) const = 0;
};

// Returns the text of the file that an import statement names. Fails with Errc::not_found if the schema's source does
// not have it; the built-in files, such as google/protobuf/timestamp.proto, are tried then.
using ImportReader = std::function<Result<std::string>(std::string_view import_path)>;

// `text` and the imports are each either .proto source in UTF-8 or a FileDescriptorProto in Base64, which is what some
// clients register. `name` appears in messages, and may be any text. `imports` is used only during the call.
// Errors: invalid with the file and line, also for an import cycle; limit beyond the schema limits of limits.h. A
// missing import is an error only if a type is missing too.
Result<std::shared_ptr<const ProtobufSchema>> compile_protobuf(std::string_view name, std::string_view text,
                                                               const ImportReader& imports);

// Sends a message without a schema, as an object whose members are the field numbers. The payload has no framing.
// Errors: corrupt unless all of it is in Protobuf's wire format, as a serializer would write it; limit.
Result<void> read_protobuf_by_field_number(BytesView payload, ValueSink& sink);

}  // namespace cordwood::decoding
