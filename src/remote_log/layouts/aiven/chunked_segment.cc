#include "remote_log/layouts/aiven/chunked_segment.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "remote_log/layouts/segment_objects.h"

namespace cordwood::remote_log::aiven {
namespace {

class ChunkedSegment final : public StoredSegment {
 public:
  ChunkedSegment(ObjectStore& objects, std::string stem, Manifest manifest, std::optional<DataKey> key)
      : objects_(objects), stem_(std::move(stem)), manifest_(std::move(manifest)), key_(std::move(key)) {
    if (!manifest_.is_compressed()) return;
    compressed_starts_.push_back(0);
    for (const std::int32_t size : manifest_.compressed_sizes) {
      compressed_starts_.push_back(compressed_starts_.back() + size);
    }
  }

  ByteCount size() const override { return manifest_.log_size; }
  ByteCount chunk_size() const override { return is_plain() ? ByteCount{1} : manifest_.chunk_size; }

  Result<void> read_log(FilePosition position, MutableBytesView into, const std::stop_token& stop) const override {
    const std::string key = stem_ + kLogSuffix;
    TRY(check_log_range(key, size(), position, into));
    if (is_plain() || into.empty()) return read_object_range(objects_, key, position, into, stop);

    const std::int64_t first = position.value / manifest_.chunk_size.value;
    const std::int64_t end = (position.value + std::ssize(into) - 1) / manifest_.chunk_size.value + 1;
    const auto stored_size = static_cast<std::size_t>(stored_start(end) - stored_start(first));
    const auto buffer = std::make_unique_for_overwrite<std::byte[]>(stored_size);
    MutableBytesView stored(buffer.get(), stored_size);
    TRY(read_object_range(objects_, key, {stored_start(first)}, stored, stop));

    ChunkCodec codec(manifest_.is_compressed() ? Compressed::yes : Compressed::no, key_ ? &*key_ : nullptr);
    auto skipped = static_cast<std::size_t>(position.value % manifest_.chunk_size.value);
    ByteVector partial;
    for (std::int64_t index = first; index < end; ++index) {
      const auto original_size = static_cast<std::size_t>(manifest_.size_of_chunk(index));
      const MutableBytesView chunk =
          stored.first(static_cast<std::size_t>(stored_start(index + 1) - stored_start(index)));
      const MutableBytesView wanted = into.first(std::min(into.size(), original_size - skipped));
      const bool is_whole = wanted.size() == original_size;
      if (!is_whole) partial.resize(original_size);
      const Result<void> decoded = codec.decode(chunk, is_whole ? wanted : partial);
      if (!decoded) return decoding_error(key, stored_start(index), decoded.error());
      if (!is_whole) std::ranges::copy(BytesView(partial).subspan(skipped, wanted.size()), wanted.begin());
      stored = stored.subspan(chunk.size());
      into = into.subspan(wanted.size());
      skipped = 0;
    }
    return {};
  }

  // Before Kafka 4.0, the catalog could not say that a segment has no transaction index. The manifest always does.
  Result<std::optional<ByteVector>> read_companion(Companion which, const std::stop_token& stop) const override {
    const auto found = manifest_.indexes.find(which);
    if (found == manifest_.indexes.end()) return std::optional<ByteVector>();
    const std::string key = stem_ + kIndexesSuffix;
    const IndexRange& range = found->second;
    ByteVector stored(static_cast<std::size_t>(range.size.value));
    TRY(read_object_range(objects_, key, range.position, stored, stop));
    if (!key_ || stored.empty()) return std::optional(std::move(stored));
    ByteVector index(stored.size() - kEncryptionOverhead);
    const Result<void> decoded = ChunkCodec(Compressed::no, &*key_).decode(stored, index);
    if (!decoded) return decoding_error(key, range.position.value, decoded.error());
    return std::optional(std::move(index));
  }

 private:
  bool is_plain() const { return !manifest_.is_compressed() && !key_; }

  // The position of a chunk in the object. For the index after the last chunk, it is the size of the object.
  std::int64_t stored_start(std::int64_t index) const {
    if (manifest_.is_compressed()) return compressed_starts_[static_cast<std::size_t>(index)];
    return std::min(index * manifest_.chunk_size.value, size().value) + index * manifest_.overhead();
  }

  Error decoding_error(const std::string& key, std::int64_t position, const Error& cause) const {
    return {cause.code, fmt::format("cannot decode the chunk at byte {} of {}/{}: {}", position, objects_.location(),
                                    key, cause.what)};
  }

  ObjectStore& objects_;
  const std::string stem_;
  const Manifest manifest_;
  const std::optional<DataKey> key_;
  std::vector<std::int64_t> compressed_starts_;
};

}  // namespace

std::shared_ptr<const StoredSegment> make_chunked_segment(ObjectStore& objects, std::string stem, Manifest manifest,
                                                          std::optional<DataKey> key) {
  return std::make_shared<ChunkedSegment>(objects, std::move(stem), std::move(manifest), std::move(key));
}

}  // namespace cordwood::remote_log::aiven
