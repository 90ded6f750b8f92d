// A checksummed record of what a log should contain, so that a loss is known and not guessed.
//
// It is only evidence. A log opens without it, and Apache Kafka does not read it.
// File format: docs/contributing/formats/log_manifest.md. ManifestKeeper maintains the file of an open log.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/checkpoint_file.h"

namespace cordwood::storage {

// Kafka and the releases without a manifest delete every *.deleted file when they load a log, before they change
// anything else. With this name, the manifest cannot outlive a change that it does not know of.
inline constexpr const char* kLogManifestFile = "cordwood-manifest.deleted";

// A closed segment whose bytes were flushed.
struct ListedSegment {
  Offset end_offset;  // the base offset of the next segment
  ByteCount size;
  bool operator==(const ListedSegment&) const = default;
};

// A transaction index that was known to be right while its segment had this size.
struct VerifiedTxnIndex {
  ByteCount segment_size;
  std::uint32_t checksum = 0;  // CRC-32C of the file; 0 if it is empty or does not exist
  bool operator==(const VerifiedTxnIndex&) const = default;
};

struct LogManifest {
  Offset log_start{0};
  // By base offset. A segment leaves the list durably before the log deletes, replaces or truncates it, so one that is
  // listed and is missing or shorter has been lost. The list need not be complete.
  std::map<Offset, ListedSegment> segments;
  // Whether the log is not tiered and starts at the base offset of its first segment, so it needs no checkpoint entry.
  bool starts_with_first_segment = false;
  std::map<Offset, VerifiedTxnIndex> txn_indexes = {};  // by base offset

  // Removes the segments that have an offset in [from, to).
  void unlist(Offset from, Offset to);
  // Also removes the segments that lie wholly below `to`.
  void move_start(Offset to);
  bool operator==(const LogManifest&) const = default;
};

// Returns nothing if the manifest is missing, corrupt or unreadable, or if Kafka or an older Cordwood has used the log
// since it was written.
std::optional<LogManifest> read_log_manifest(io::FileSystem& fs, const io::Path& partition_directory);
// The same with the reason. Errors: not_found, corrupt, limit, io.
Result<LogManifest> load_log_manifest(io::FileSystem& fs, const io::Path& partition_directory);

// What a power cut may leave of a write: also a corrupt file, also the old file, or only the new one.
enum class ManifestSync { none, atomic, durable };
// Errors of both: io, no_space. The removal is durable, and succeeds if there is no file.
Result<void> write_log_manifest(io::FileSystem& fs, const io::Path& partition_directory, const LogManifest& manifest,
                                ManifestSync sync);
Result<void> remove_log_manifest(io::FileSystem& fs, const io::Path& partition_directory);

// These two durably change the manifest of a closed log, and do nothing if it has none. They remove a manifest that is
// unreadable, or that a full disk keeps them from changing. Errors: io, no_space.
// Removes the segments that have an offset in [from, to).
Result<void> unlist_segments(io::FileSystem& fs, const io::Path& partition_directory, Offset from, Offset to);
Result<void> set_listed_log_start(io::FileSystem& fs, const io::Path& partition_directory, Offset log_start);

struct CheckedLogStart {
  std::optional<Offset> entry;  // what log-start-offset-checkpoint should say; absent if the log starts with its files
  std::string warning = {};     // set if the checkpoint would have deleted records
};
// Decides between the manifest and the log's entry in that checkpoint.
CheckedLogStart check_log_start(const std::optional<LogManifest>& manifest, std::optional<Offset> checkpointed);
// These apply it to the content of the checkpoint of `log_dir`, for one partition or all. The first returns the
// warning.
std::string correct_log_start(io::FileSystem& fs, const io::Path& log_dir, const TopicPartition& partition,
                              OffsetsByPartition& log_starts);
void correct_log_starts(io::FileSystem& fs, const io::Path& log_dir, OffsetsByPartition& log_starts);

}  // namespace cordwood::storage
