// Reads the JSON files that commands take. Every error names the file, the line and the column.
//
// Boost.JSON is not used for the structure, because it keeps neither the positions of values nor the spelling of
// numbers, and it accepts repeated keys. Beyond RFC 8259, this reader accepts comments, trailing commas, Unicode
// spaces, and whole numbers that are written as 4.0 or "4".
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/text_file.h"
#include "cli/support/java_error.h"
#include "command/session.h"

namespace cordwood::cli {

struct JsonDocument;

// A value in a JSON file. It is cheap to copy and keeps the file alive. All errors are input errors (text_file.h).
class JsonValue {
 public:
  JsonValue(std::shared_ptr<const JsonDocument> document, std::size_t index);

  // Returns the field of an object. Fails if the field is missing.
  Tried<JsonValue> field(std::string_view name) const;
  // Returns nothing if the field is missing or null. Fails if another key looks like a misspelling of `name`.
  Tried<std::optional<JsonValue>> optional_field(std::string_view name) const;

  Tried<std::vector<JsonValue>> elements() const;
  Tried<std::string> string() const;
  Tried<std::int32_t> int32() const;
  Tried<std::int64_t> int64() const;

  // Returns the input error "PATH line L, column C: CAUSE" for the start of this value.
  JavaError error(std::string_view cause) const;

 private:
  JavaError type_error(std::string_view expected) const;

  std::shared_ptr<const JsonDocument> document_;
  std::size_t index_;
};

// What to do with text after the top-level value.
enum class TrailingText {
  reject,
  ignore_prose,  // more JSON is still rejected, because it is unclear which part was meant
};

Tried<JsonValue> parse_json_file(TextFile file, TrailingText trailing = TrailingText::reject);

// A file that cannot be opened gives Kafka's IOException instead of an input error.
Tried<JsonValue> read_json_file(Session& session, const std::string& path,
                                TrailingText trailing = TrailingText::reject);

}  // namespace cordwood::cli
