// The files that a schema may import without a reference, because Confluent's registry provides them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace cordwood::decoding::protobuf {

// Returns the source text for an import path, or nothing. It has only the names, numbers and types that decoding needs.
// google/protobuf/descriptor.proto is not among these files, because libprotobuf contains it.
std::optional<std::string> builtin_file(std::string_view path);

}  // namespace cordwood::decoding::protobuf
