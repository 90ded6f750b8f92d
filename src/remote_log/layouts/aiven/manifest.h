// The JSON object that says how the log and the indexes of a segment are stored.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "remote_log/layouts/segment_store.h"

namespace cordwood::remote_log::aiven {

// It allows for the longest list of chunk sizes that the plugin accepts.
inline constexpr ByteCount kMaxManifestSize{16 * MiB};

// A data key that only the named RSA key pair can decrypt.
struct WrappedKey {
  std::string key_pair_id;
  ByteVector encrypted_key;
  ByteVector associated_data;
  bool operator==(const WrappedKey&) const = default;
};

// The stored bytes of one companion, within the .indexes object.
struct IndexRange {
  FilePosition position;
  ByteCount size;
  bool operator==(const IndexRange&) const = default;
};

struct Manifest {
  ByteCount log_size;    // before compression and encryption
  ByteCount chunk_size;  // likewise; the last chunk may be smaller
  // The stored size of each chunk, including the overhead of encryption. It is empty unless the log is compressed.
  std::vector<std::int32_t> compressed_sizes;
  std::map<Companion, IndexRange> indexes;  // only the transaction index may be absent
  std::optional<WrappedKey> encryption;
  bool operator==(const Manifest&) const = default;

  bool is_compressed() const { return !compressed_sizes.empty(); }
  std::int64_t chunk_count() const { return (log_size.value + chunk_size.value - 1) / chunk_size.value; }
  // The original size of a chunk, by its index.
  std::int64_t size_of_chunk(std::int64_t index) const {
    return std::min(chunk_size.value, log_size.value - index * chunk_size.value);
  }
  // What encryption adds to each chunk.
  std::int64_t overhead() const;
};

// The text also describes `segment`, which neither the plugin nor parse_manifest() reads back.
Result<std::string> write_manifest(const Manifest& manifest, const RemoteSegment& segment);

// Checks every size against the others, so that the result can size buffers. Like the plugin, it rejects unknown
// members, which could change the meaning of the objects. Errors: corrupt, with the name of the member.
Result<Manifest> parse_manifest(std::string_view text);

}  // namespace cordwood::remote_log::aiven
