#include "storage/manifest/log_manifest.h"

#include <fmt/format.h>

#include <cstddef>
#include <utility>

#include "base/crc32c.h"
#include "io/staged_file.h"
#include "storage/directory_files.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

constexpr std::int16_t kLogManifestVersion = 0;
constexpr std::size_t kLogManifestFixedBytes = 23;
constexpr std::size_t kListedSegmentBytes = 24;
constexpr std::size_t kVerifiedIndexBytes = 20;

ByteVector encode_log_manifest(const LogManifest& manifest) {
  ByteWriter writer;
  writer.i16(kLogManifestVersion);
  writer.i64(manifest.log_start.value);
  writer.u8(manifest.starts_with_first_segment ? 1 : 0);
  writer.u32(static_cast<std::uint32_t>(manifest.segments.size()));
  writer.u32(static_cast<std::uint32_t>(manifest.txn_indexes.size()));
  for (const auto& [base, segment] : manifest.segments) {
    writer.i64(base.value);
    writer.i64(segment.end_offset.value);
    writer.i64(segment.size.value);
  }
  for (const auto& [base, index] : manifest.txn_indexes) {
    writer.i64(base.value);
    writer.i64(index.segment_size.value);
    writer.u32(index.checksum);
  }
  writer.u32(crc32c(writer.view()));
  return to_vector(writer.view());
}

std::optional<LogManifest> decode_log_manifest(BytesView bytes) {
  if (bytes.size() < kLogManifestFixedBytes) return std::nullopt;
  const BytesView body = bytes.first(bytes.size() - sizeof(std::uint32_t));
  ByteReader reader(body);
  if (load_be<std::uint32_t>(bytes, body.size()) != crc32c(body) || reader.i16() != kLogManifestVersion) {
    return std::nullopt;
  }
  LogManifest manifest;
  manifest.log_start = Offset{reader.i64()};
  manifest.starts_with_first_segment = reader.u8() != 0;
  const std::size_t segments = reader.u32();
  const std::size_t indexes = reader.u32();
  const std::size_t size = kLogManifestFixedBytes + segments * kListedSegmentBytes + indexes * kVerifiedIndexBytes;
  if (bytes.size() != size || manifest.log_start < Offset{0}) return std::nullopt;
  for (std::size_t i = 0; i < segments; ++i) {
    const Offset base{reader.i64()};
    const ListedSegment segment{{reader.i64()}, {reader.i64()}};
    if (base < Offset{0} || segment.end_offset <= base || segment.size < ByteCount{0}) return std::nullopt;
    manifest.segments[base] = segment;
  }
  for (std::size_t i = 0; i < indexes; ++i) {
    const Offset base{reader.i64()};
    manifest.txn_indexes[base] = {{reader.i64()}, reader.u32()};
  }
  return manifest;
}

// A manifest that cannot be changed is removed, because it may be readable again later.
template <class Change>
Result<void> change_log_manifest(io::FileSystem& fs, const io::Path& directory, const Change& change) {
  Result<LogManifest> manifest = load_log_manifest(fs, directory);
  if (!manifest && manifest.error().code == Errc::not_found) return {};
  if (!manifest && is_shortage(manifest.error())) return manifest.error();
  if (manifest) {
    change(*manifest);
    Result<void> written = write_log_manifest(fs, directory, *manifest, ManifestSync::durable);
    if (written || written.error().code != Errc::no_space) return written;
  }
  return remove_log_manifest(fs, directory);
}

}  // namespace

void LogManifest::unlist(Offset from, Offset to) {
  std::erase_if(segments, [&](const auto& entry) { return entry.first < to && entry.second.end_offset > from; });
}

void LogManifest::move_start(Offset to) {
  log_start = to;
  std::erase_if(segments, [&](const auto& entry) { return entry.second.end_offset <= to; });
}

Result<LogManifest> load_log_manifest(io::FileSystem& fs, const io::Path& partition_directory) {
  const io::Path path = io::join(partition_directory, kLogManifestFile);
  const ByteVector bytes = TRY(io::read_file(fs, path));
  std::optional<LogManifest> manifest = decode_log_manifest(bytes);
  if (!manifest) return Error{Errc::corrupt, fmt::format("{} is corrupt or has an unknown version", path)};
  return *std::move(manifest);
}

std::optional<LogManifest> read_log_manifest(io::FileSystem& fs, const io::Path& partition_directory) {
  Result<LogManifest> manifest = load_log_manifest(fs, partition_directory);
  return manifest ? std::optional(*std::move(manifest)) : std::nullopt;
}

Result<void> write_log_manifest(io::FileSystem& fs, const io::Path& partition_directory, const LogManifest& manifest,
                                ManifestSync sync) {
  const io::Path path = io::join(partition_directory, kLogManifestFile);
  const ByteVector bytes = encode_log_manifest(manifest);
  TRY(io::stage_file(fs, path, bytes, sync == ManifestSync::none ? io::Fsync::no : io::Fsync::yes));
  TRY(fs.rename(io::staged_path(path), path));
  return sync == ManifestSync::durable ? fs.sync_directory(partition_directory) : Result<void>();
}

Result<void> remove_log_manifest(io::FileSystem& fs, const io::Path& partition_directory) {
  Result<void> removed = fs.remove_file(io::join(partition_directory, kLogManifestFile));
  if (!removed) return removed.error().code == Errc::not_found ? Result<void>() : removed;
  return fs.sync_directory(partition_directory);
}

Result<void> unlist_segments(io::FileSystem& fs, const io::Path& partition_directory, Offset from, Offset to) {
  return change_log_manifest(fs, partition_directory, [&](LogManifest& manifest) {
    manifest.unlist(from, to);
    manifest.txn_indexes.clear();  // The index of a segment also describes batches of earlier ones.
  });
}

Result<void> set_listed_log_start(io::FileSystem& fs, const io::Path& partition_directory, Offset log_start) {
  return change_log_manifest(fs, partition_directory, [&](LogManifest& manifest) {
    manifest.move_start(log_start);
    manifest.starts_with_first_segment = false;
  });
}

CheckedLogStart check_log_start(const std::optional<LogManifest>& manifest, std::optional<Offset> checkpointed) {
  if (!manifest) return {checkpointed};
  const std::optional<Offset> entry =
      manifest->starts_with_first_segment ? std::nullopt : std::optional(manifest->log_start);
  // An entry at or below the first segment hides no record, and may be the last trace of remote ones.
  if (!checkpointed || *checkpointed <= manifest->log_start) return {entry ? entry : checkpointed};
  return {entry, fmt::format("{} says that the log starts at offset {}, but the log's checksummed manifest says {}. "
                             "The checkpoint is ignored, and no record is deleted",
                             kLogStartCheckpoint, *checkpointed, manifest->log_start)};
}

std::string correct_log_start(io::FileSystem& fs, const io::Path& log_dir, const TopicPartition& partition,
                              OffsetsByPartition& log_starts) {
  const auto found = log_starts.extract(partition);
  CheckedLogStart checked = check_log_start(read_log_manifest(fs, io::join(log_dir, partition.to_string())),
                                            found ? std::optional(found.mapped()) : std::nullopt);
  if (checked.entry) log_starts[partition] = *checked.entry;
  return std::move(checked.warning);
}

void correct_log_starts(io::FileSystem& fs, const io::Path& log_dir, OffsetsByPartition& log_starts) {
  const Result<std::vector<io::DirectoryEntry>> entries = fs.list(log_dir);
  if (!entries) return;
  for (const io::DirectoryEntry& entry : *entries) {
    if (const auto name = parse_partition_directory(entry.name)) {
      correct_log_start(fs, log_dir, name->partition, log_starts);
    }
  }
}

}  // namespace cordwood::storage
