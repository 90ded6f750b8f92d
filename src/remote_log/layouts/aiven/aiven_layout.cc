#include "remote_log/layouts/aiven/aiven_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <string_view>
#include <utility>
#include <vector>

#include "remote_log/layouts/aiven/chunk_sizes.h"
#include "remote_log/layouts/aiven/chunked_segment.h"
#include "remote_log/layouts/aiven/custom_metadata.h"
#include "remote_log/layouts/aiven/key_ring.h"
#include "remote_log/layouts/segment_objects.h"
#include "remote_log/layouts/upload.h"

namespace cordwood::remote_log {
namespace aiven {
namespace {

// In the order of an upload. The manifest is written last and deleted first, so it marks a complete segment.
constexpr std::array<std::string_view, 3> kObjectSuffixes = {kLogSuffix, kIndexesSuffix, kManifestSuffix};
constexpr std::int64_t kCompressorMemory = 2 * MiB;

// The key without its prefix and suffix.
std::string main_path(const TopicIdPartition& partition, Offset base_offset, Uuid id) {
  return fmt::format("{}-{}/{}/{}", partition.name.topic, partition.topic_id.to_string(), partition.name.partition,
                     segment_file_stem(base_offset, id));
}

std::string main_path(const RemoteSegment& segment) {
  return main_path(segment.partition, segment.base_offset, segment.id);
}

std::optional<TopicIdPartition> parse_partition_path(std::string_view path) {
  const std::optional<PartitionId> partition = take_last_partition(path, '/');
  const std::optional<Uuid> topic_id = take_last_uuid(path, '-');
  if (!topic_id || !partition) return std::nullopt;
  return TopicIdPartition{*topic_id, {std::string(path), *partition}};
}

// Returns the .indexes object, and notes the place of each index in the manifest.
Result<ByteVector> join_indexes(const storage::SegmentCompanions& companions, const DataKey* key, Manifest& manifest) {
  ChunkCodec codec(Compressed::no, key);
  ByteVector object;
  const auto add = [&](Companion which, BytesView index) -> Result<void> {
    const FilePosition start{std::ssize(object)};
    if (!index.empty()) TRY(codec.encode(index, object));
    manifest.indexes[which] = {start, FilePosition{std::ssize(object)} - start};
    return {};
  };
  TRY(add(Companion::offset_index, companions.offset_index));
  TRY(add(Companion::time_index, companions.time_index));
  TRY(add(Companion::producer_snapshot, companions.producer_snapshot));
  TRY(add(Companion::leader_epochs, companions.leader_epochs));
  if (companions.txn_index) TRY(add(Companion::txn_index, *companions.txn_index));
  return object;
}

class AivenLayout final : public SegmentStore {
 public:
  AivenLayout(AivenSettings settings, KeyRing ring, std::shared_ptr<ObjectStore> objects,
              const StoreEnvironment& environment)
      : settings_(std::move(settings)),
        ring_(std::move(ring)),
        objects_(std::move(objects)),
        gate_(*objects_, environment.memory) {}

  std::string location() const override { return prefixed_location(objects_->location(), settings_.key_prefix); }

  std::vector<std::string> keys(const RemoteSegment& segment) const override {
    const Result<std::string> recorded = recorded_stem(segment);
    const std::string stem = recorded ? *recorded : usual_stem(segment);
    return {stem + kLogSuffix, stem + kIndexesSuffix, stem + kManifestSuffix};
  }

  Result<std::optional<ByteVector>> upload(const RemoteSegment& segment, const storage::ClosedSegment& source,
                                           const std::stop_token& stop) override {
    const std::string stem = usual_stem(segment);
    Manifest manifest{.log_size = source.log.size, .chunk_size = settings_.chunk_size};
    std::optional<DataKey> data_key;
    if (settings_.encryption) {
      data_key = TRY(DataKey::generate());
      manifest.encryption = TRY(ring_.wrap(*data_key));
    }
    const DataKey* const key = data_key ? &*data_key : nullptr;
    const ByteCount log_size = TRY(upload_chunks(stem + kLogSuffix, source, key, manifest, stop));
    const ByteVector indexes = TRY(join_indexes(source.companions, key, manifest));
    TRY(upload_object(gate_, stem + kIndexesSuffix, indexes, stop));
    const std::string text = TRY(write_manifest(manifest, segment));
    TRY(upload_object(gate_, stem + kManifestSuffix, as_bytes(text), stop));

    CustomMetadata metadata;
    if (settings_.custom_metadata.remote_size) {
      metadata.remote_size = log_size.value + std::ssize(indexes) + std::ssize(text);
    }
    if (settings_.custom_metadata.object_prefix) metadata.object_prefix = settings_.key_prefix;
    if (settings_.custom_metadata.object_key) metadata.object_key = main_path(segment);
    return encode_custom_metadata(metadata);
  }

  Result<std::shared_ptr<const StoredSegment>> open(const RemoteSegment& segment,
                                                    const std::stop_token& stop) override {
    const std::string stem = TRY(recorded_stem(segment));
    Result<Manifest> manifest = read_manifest(stem, stop);
    // The plugin looks for the manifest only under the current prefix, so a user may have moved it there.
    if (!manifest && manifest.error().code == Errc::not_found && stem != usual_stem(segment)) {
      manifest = read_manifest(usual_stem(segment), stop);
    }
    if (!manifest) return manifest.error();
    if (manifest->log_size != segment.size) {
      return Error{Errc::corrupt, fmt::format("{} has {} bytes according to its manifest, and {} in the catalog",
                                              describe(segment), manifest->log_size, segment.size)};
    }
    return open_objects(stem, std::move(*manifest));
  }

  Result<void> remove(const RemoteSegment& segment, const std::stop_token& stop) override {
    const Result<std::string> recorded = recorded_stem(segment);
    if (recorded && *recorded != usual_stem(segment)) TRY(remove_objects(*recorded, stop));
    return remove_objects(usual_stem(segment), stop);
  }

  Result<std::vector<ListedSegment>> list(const std::optional<std::string>& topic,
                                          const std::stop_token& stop) override {
    const KeyScheme scheme{
        .prefix = settings_.key_prefix, .parse_directory = parse_partition_path, .required_suffixes = kObjectSuffixes};
    return list_segments(*objects_, scheme, topic, stop);
  }

  Result<std::shared_ptr<const StoredSegment>> open_listed(const ListedSegment& segment,
                                                           const std::stop_token& stop) override {
    const std::string stem = settings_.key_prefix + main_path(segment.partition, segment.base_offset, segment.id);
    return open_objects(stem, TRY(read_manifest(stem, stop)));
  }

 private:
  std::string usual_stem(const RemoteSegment& segment) const { return settings_.key_prefix + main_path(segment); }

  // The custom metadata may name the prefix that was configured when the segment was uploaded.
  Result<std::string> recorded_stem(const RemoteSegment& segment) const {
    if (!segment.custom_metadata) return usual_stem(segment);
    const Result<CustomMetadata> metadata = decode_custom_metadata(*segment.custom_metadata);
    if (!metadata) return Error{Errc::corrupt, fmt::format("{}: {}", describe(segment), metadata.error().what)};
    return metadata->object_prefix.value_or(settings_.key_prefix) + metadata->object_key.value_or(main_path(segment));
  }

  // A manifest cannot list zero compressed chunks.
  Result<Compressed> choose_compression(const FileRange& log) const {
    if (settings_.compression == ChunkCompression::never || log.size.value == 0) return Compressed::no;
    if (settings_.compression == ChunkCompression::always) return Compressed::yes;
    return TRY(starts_with_compressed_batch(log)) ? Compressed::no : Compressed::yes;
  }

  // Returns the size of the object, and notes the sizes of compressed chunks in the manifest.
  Result<ByteCount> upload_chunks(const std::string& object, const storage::ClosedSegment& source, const DataKey* key,
                                  Manifest& manifest, const std::stop_token& stop) {
    const Compressed compressed = TRY(choose_compression(source.log));
    LogEncoding encoding;
    if (compressed == Compressed::no && key == nullptr) {
      return upload_log(gate_, object, source, encoding, stop);
    }
    if (compressed == Compressed::yes && manifest.chunk_count() > kMaxCompressedChunks) {
      return Error{Errc::invalid, fmt::format("the segment has {} chunks, but a manifest can list only {}. Raise "
                                              "rsm.config.chunk.size",
                                              manifest.chunk_count(), kMaxCompressedChunks)};
    }
    const std::int64_t chunk_size = manifest.size_of_chunk(0);
    const std::int64_t max_stored_size = max_compressed_size(chunk_size) + manifest.overhead();
    const std::int64_t chunks_per_piece =
        std::max<std::int64_t>(std::min(encoding.piece_size.value / max_stored_size, manifest.chunk_count()), 1);
    encoding.piece_size = {chunks_per_piece * chunk_size};
    encoding.memory = {chunks_per_piece * max_stored_size + (compressed == Compressed::yes ? kCompressorMemory : 0)};
    ChunkCodec codec(compressed, key);
    ByteVector stored;
    encoding.encode = [&](BytesView piece) -> Result<BytesView> {
      stored.clear();
      stored.reserve(static_cast<std::size_t>(chunks_per_piece * max_stored_size));
      while (!piece.empty()) {
        const BytesView chunk = piece.first(std::min(piece.size(), static_cast<std::size_t>(chunk_size)));
        const std::size_t start = stored.size();
        TRY(codec.encode(chunk, stored));
        if (compressed == Compressed::yes) {
          manifest.compressed_sizes.push_back(static_cast<std::int32_t>(stored.size() - start));
        }
        piece = piece.subspan(chunk.size());
      }
      return BytesView(stored);
    };
    return upload_log(gate_, object, source, encoding, stop);
  }

  Result<Manifest> read_manifest(const std::string& stem, const std::stop_token& stop) const {
    const std::string key = stem + kManifestSuffix;
    const ByteVector bytes = TRY(objects_->read_all(key, kMaxManifestSize, stop));
    Result<Manifest> manifest = parse_manifest(as_text(bytes));
    if (manifest) return manifest;
    return Error{Errc::corrupt, fmt::format("{}/{} is corrupt: {}", objects_->location(), key, manifest.error().what)};
  }

  Result<std::shared_ptr<const StoredSegment>> open_objects(const std::string& stem, Manifest manifest) const {
    if (!manifest.encryption) return make_chunked_segment(*objects_, stem, std::move(manifest), std::nullopt);
    Result<DataKey> key = ring_.unwrap(*manifest.encryption);
    if (key) return make_chunked_segment(*objects_, stem, std::move(manifest), std::move(*key));
    return Error{key.error().code,
                 fmt::format("cannot read {}/{}{}: {}", objects_->location(), stem, kLogSuffix, key.error().what)};
  }

  Result<void> remove_objects(const std::string& stem, const std::stop_token& stop) {
    for (const char* suffix : {kManifestSuffix, kIndexesSuffix, kLogSuffix}) TRY(objects_->remove(stem + suffix, stop));
    return {};
  }

  const AivenSettings settings_;
  const KeyRing ring_;
  const std::shared_ptr<ObjectStore> objects_;
  UploadGate gate_;
};

}  // namespace
}  // namespace aiven

std::string prefixed_location(const std::string& store_location, std::string_view key_prefix) {
  if (key_prefix.ends_with('/')) key_prefix.remove_suffix(1);
  return key_prefix.empty() ? store_location : fmt::format("{}/{}", store_location, key_prefix);
}

Result<std::unique_ptr<SegmentStore>> open_aiven_layout(const AivenSettings& settings,
                                                        std::shared_ptr<ObjectStore> objects,
                                                        const StoreEnvironment& environment) {
  aiven::KeyRing ring;
  if (settings.encryption) ring = TRY(aiven::KeyRing::load(*settings.encryption, *environment.fs));
  return std::unique_ptr<SegmentStore>(
      std::make_unique<aiven::AivenLayout>(settings, std::move(ring), std::move(objects), environment));
}

}  // namespace cordwood::remote_log
