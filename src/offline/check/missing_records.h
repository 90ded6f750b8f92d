// Finds records that are gone as whole files, by comparing log directories with their checkpoints and metadata log.
// The files that remain are intact in these cases, so storage::check_partition() cannot notice the loss.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "broker/metadata/image.h"
#include "io/file_system.h"
#include "storage/check/partition_check.h"
#include "storage/checkpoint_file.h"

namespace cordwood::offline {

// What the small files of a log directory say about its partitions. An unreadable file counts as empty.
struct Checkpoints {
  storage::OffsetsByPartition recovery_points;
  storage::OffsetsByPartition high_watermarks;
  storage::OffsetsByPartition log_starts;
  bool has_clean_shutdown = false;
  storage::OffsetsByPartition cleaner_offsets;

  static Checkpoints read(io::FileSystem& fs, const io::Path& log_dir);

  // Returns the end offset that the log of `partition` had at least, or nothing if no checkpoint names it.
  std::optional<Offset> end_offset(const TopicPartition& partition) const;

  // Returns the offset up to which the cleaner has compacted `partition`, or 0.
  Offset cleaned_to(const TopicPartition& partition) const;
};

// `finding.file` is the name of a partition directory in `log_dir`.
struct MissingRecords {
  io::Path log_dir;
  storage::CheckFinding finding;
};

// Returns the partitions that the checkpoints or `image` place in `log_dirs` but that are absent, or present under
// another topic id. `log_dirs` belong to the stopped broker `node`. `image` is null if there is no metadata.
std::vector<MissingRecords> find_missing_partitions(io::FileSystem& fs, std::span<const io::Path> log_dirs, NodeId node,
                                                    const broker::metadata::Image* image);

enum class MayHaveGaps : bool { no, yes };

// Returns the offset ranges that are missing at the start, in the middle or at the end of a checked log. A gap in the
// middle is a note, and only if the check has not already reported it as a loss (storage/check/segment_gaps.h).
std::vector<storage::CheckFinding> find_missing_segments(const TopicPartition& partition,
                                                         const storage::PartitionCheck& check,
                                                         const Checkpoints& checkpoints, MayHaveGaps may_have_gaps);

}  // namespace cordwood::offline
