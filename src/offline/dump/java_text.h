// offline/dump/java_text.h — what the dump takes of command/java_text.h, and names of files as Kafka's tool cuts them.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "command/java_text.h"

namespace cordwood::offline {

using cli::append_jackson_string;
using cli::append_utf8;
using cli::copy_ascii;
using cli::java_double;
using cli::java_hash_order;
using cli::java_hex;
using cli::java_path;
using cli::parse_java_long;

// Of offsets that should match and do not: the one, and what was found. A later one for the same offset replaces it.
using OffsetPairs = std::map<std::int64_t, std::int64_t>;

// The part of a file's name before its first dot, as String.split gives it.
inline std::string_view before_first_dot(std::string_view name) { return name.substr(0, name.find('.')); }

}  // namespace cordwood::offline
