// The layout of Aiven's tiered storage plugin: a log in chunks that may be compressed and encrypted, one object for all
// indexes, and a manifest. See docs/contributing/formats/remote_log.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "io/file_system.h"
#include "remote_log/layouts/segment_store.h"
#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log {

// `unless_compressed` skips a segment whose first batch is compressed.
enum class ChunkCompression : std::uint8_t { never, always, unless_compressed };

// PEM files of one RSA key pair.
struct KeyPairFiles {
  io::Path public_key;
  io::Path private_key;
  bool operator==(const KeyPairFiles&) const = default;
};

struct EncryptionSettings {
  std::string active_key_id;                      // the pair that protects new segments
  std::map<std::string, KeyPairFiles> key_pairs;  // by id, including the active one
  bool operator==(const EncryptionSettings&) const = default;
};

// What an upload returns for the catalog.
struct CustomMetadataFields {
  bool remote_size = false;
  bool object_prefix = false;
  bool object_key = false;
  bool operator==(const CustomMetadataFields&) const = default;
};

// These apply to uploads. A stored segment is read as its manifest says.
struct AivenSettings {
  static constexpr ByteCount kMaxChunkSize{INT32_MAX / 2};

  std::string key_prefix;  // nothing is added between it and the topic's name
  ByteCount chunk_size{4 * MiB};
  ChunkCompression compression = ChunkCompression::never;
  std::optional<EncryptionSettings> encryption;
  CustomMetadataFields custom_metadata;
  bool operator==(const AivenSettings&) const = default;
};

// The URL of the objects with this prefix.
std::string prefixed_location(const std::string& store_location, std::string_view key_prefix);

// Reads the key files, and does not call the store. Errors: invalid for a key file that cannot be used.
Result<std::unique_ptr<SegmentStore>> open_aiven_layout(const AivenSettings& settings,
                                                        std::shared_ptr<ObjectStore> objects,
                                                        const StoreEnvironment& environment);

}  // namespace cordwood::remote_log
