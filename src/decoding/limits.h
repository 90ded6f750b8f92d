// The limits on payloads and schemas. docs/guide/decoding.md states them for users.
//
// Input beyond a limit fails with Errc::limit and a message that names the limit.
#pragma once

#include <cstddef>
#include <string_view>

namespace cordwood::decoding {

inline constexpr std::size_t kMaxPayloadBytes = std::size_t{64} << 20;
inline constexpr std::size_t kMaxJsonBytes = std::size_t{64} << 20;  // of one decoded key or value
inline constexpr std::size_t kMaxDepth = 200;                        // objects and arrays inside each other
inline constexpr std::size_t kMaxDecimalBytes = 4096;                // a longer decimal is shown as bytes
inline constexpr std::string_view kTooMuchJson = "the decoded value is larger than the limit of 64 MiB";

// The most values, at all depths together, in a payload of this size. Some values take no bytes, such as Avro's null or
// a Protobuf field with its default, so the size alone does not bound the work.
constexpr std::size_t max_values(std::size_t payload_bytes) {
  return 100'000 + (16 * payload_bytes);
}

inline constexpr std::size_t kMaxSchemaBytes = std::size_t{8} << 20;  // one schema with all of its references
inline constexpr std::size_t kMaxSchemaReferences = 1000;             // direct and indirect
inline constexpr std::size_t kMaxSchemaDepth = 500;
inline constexpr std::size_t kMaxAvroNameBytes = 1024;  // with the namespace, which every type inside it repeats
inline constexpr std::size_t kMaxAvroAliases = 10'000;  // further ones are ignored

inline constexpr std::size_t kMaxSchemaTopicBytes = std::size_t{256} << 20;  // of the schemas in a registry's topic
inline constexpr std::size_t kMaxSchemaFolderEntries = 100'000;              // with its subfolders
inline constexpr std::size_t kMaxCachedSchemas = 1000;                       // a full cache is emptied

}  // namespace cordwood::decoding
