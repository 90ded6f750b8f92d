#include "offline/check/missing_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/directory_claim.h"
#include "storage/directory_files.h"
#include "storage/manifest/log_manifest.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

std::optional<Offset> checkpointed(const storage::OffsetsByPartition& offsets, const TopicPartition& partition) {
  const auto entry = offsets.find(partition);
  return entry == offsets.end() ? std::nullopt : std::optional(entry->second);
}

storage::CheckFinding missing_range(const TopicPartition& partition, Offset first, Offset end, std::string why) {
  storage::CheckFinding finding;
  finding.file = partition.to_string();
  finding.finding = storage::RecoveryFinding::missing;
  if (first < end) {
    finding.first_offset = first;
    finding.end_offset = end;
  }
  finding.why = std::move(why);
  return finding;
}

class MissingPartitionSearch {
 public:
  MissingPartitionSearch(io::FileSystem& fs, std::span<const io::Path> log_dirs, NodeId node,
                         const broker::metadata::Image* image)
      : fs_(fs), node_(node), image_(image) {
    for (const io::Path& log_dir : log_dirs) list(log_dir);
  }

  void search(const io::Path& log_dir, std::vector<MissingRecords>& found) const {
    const Checkpoints checkpoints = Checkpoints::read(fs_, log_dir);
    for (const TopicPartition& partition : expected_in(log_dir, checkpoints)) {
      const std::optional<Offset> end = checkpoints.end_offset(partition);
      const std::optional<std::string> why = why_missing(log_dir, partition);
      if (!why) continue;
      storage::CheckFinding finding = missing_range(
          partition, checkpointed(checkpoints.log_starts, partition).value_or(Offset{0}), end.value_or(Offset{0}),
          *why + "; restore it from a backup, or the broker will start with an empty log and reuse its offsets");
      // A crash between the creation of a topic and of its directories leaves neither a directory nor a checkpoint.
      if (!end && !checkpoints.has_clean_shutdown) finding.weight = storage::CheckFinding::Weight::note;
      found.push_back({log_dir, std::move(finding)});
    }
  }

 private:
  void list(const io::Path& log_dir) {
    using Kind = storage::PartitionDirectoryName::Kind;
    const auto entries = fs_.list(log_dir);
    if (!entries) return;
    for (const io::DirectoryEntry& entry : *entries) {
      const auto name = storage::parse_partition_directory(entry.name);
      if (!name || entry.kind == io::DirectoryEntry::Kind::file) continue;
      // Only the metadata can tell whether a deleted or stray log was succeeded by one that is missing.
      if (name->kind == Kind::current || name->kind == Kind::future || image_ == nullptr) {
        present_.insert(name->partition);
      }
    }
  }

  // Returns the directory that the metadata assigns to this node's replica, if it assigns one.
  std::optional<Uuid> assigned_directory(const broker::metadata::PartitionState& state) const {
    const auto index = static_cast<std::size_t>(std::ranges::find(state.replicas, node_) - state.replicas.begin());
    if (index >= state.directories.size() || state.directories[index].is_reserved()) return std::nullopt;
    return state.directories[index];
  }

  std::set<TopicPartition> expected_in(const io::Path& log_dir, const Checkpoints& checkpoints) const {
    std::set<TopicPartition> expected;
    if (image_ == nullptr) {
      for (const auto& [partition, offset] : checkpoints.recovery_points) expected.insert(partition);
      for (const auto& [partition, offset] : checkpoints.high_watermarks) expected.insert(partition);
      return expected;
    }
    const auto meta = storage::read_meta_properties(fs_, log_dir);
    const std::optional<Uuid> directory_id = meta && *meta ? (*meta)->directory_id : std::nullopt;
    for (const auto& [name, topic] : image_->topics) {
      for (const auto& [id, state] : topic->partitions) {
        if (std::ranges::count(state.replicas, node_) == 0) continue;
        const TopicPartition partition{name, id};
        const std::optional<Uuid> assigned = assigned_directory(state);
        const bool is_here =
            assigned && directory_id ? assigned == directory_id : checkpoints.end_offset(partition).has_value();
        if (is_here) expected.insert(partition);
      }
    }
    return expected;
  }

  std::optional<std::string> why_missing(const io::Path& log_dir, const TopicPartition& partition) const {
    if (!present_.contains(partition)) {
      return fmt::format("{} this partition, but its directory is missing",
                         image_ != nullptr ? "the metadata log lists" : "the checkpoints list");
    }
    if (image_ == nullptr) return std::nullopt;
    const auto topic_id = storage::read_partition_metadata(fs_, io::join(log_dir, partition.to_string()));
    if (!topic_id || broker::claim_of(*image_, node_, partition, *topic_id) == storage::DirectoryClaim::ours) {
      return std::nullopt;
    }
    return fmt::format(
        "{} has topic id {}, but the metadata log has {}, so the broker will rename the directory to a stray",
        storage::kPartitionMetadata, (*topic_id)->to_string(), image_->topic(partition.topic)->id.to_string());
  }

  io::FileSystem& fs_;
  NodeId node_;
  const broker::metadata::Image* image_;
  std::set<TopicPartition> present_;
};

}  // namespace

Checkpoints Checkpoints::read(io::FileSystem& fs, const io::Path& log_dir) {
  const auto offsets = [&](const char* name) {
    auto entries = storage::read_offset_checkpoint(fs, io::join(log_dir, name));
    return entries ? *std::move(entries) : storage::OffsetsByPartition();
  };
  const auto marker = storage::read_clean_shutdown(fs, log_dir);
  storage::OffsetsByPartition starts = offsets(storage::kLogStartCheckpoint);
  storage::correct_log_starts(fs, log_dir, starts);
  return {offsets(storage::kRecoveryPointCheckpoint), offsets(storage::kReplicationCheckpoint), std::move(starts),
          marker && marker->has_value(), offsets(storage::kCleanerCheckpoint)};
}

std::optional<Offset> Checkpoints::end_offset(const TopicPartition& partition) const {
  return std::max(checkpointed(recovery_points, partition), checkpointed(high_watermarks, partition));
}

Offset Checkpoints::cleaned_to(const TopicPartition& partition) const {
  return checkpointed(cleaner_offsets, partition).value_or(Offset{0});
}

std::vector<MissingRecords> find_missing_partitions(io::FileSystem& fs, std::span<const io::Path> log_dirs, NodeId node,
                                                    const broker::metadata::Image* image) {
  std::vector<MissingRecords> found;
  const MissingPartitionSearch search(fs, log_dirs, node, image);
  for (const io::Path& log_dir : log_dirs) search.search(log_dir, found);
  return found;
}

std::vector<storage::CheckFinding> find_missing_segments(const TopicPartition& partition,
                                                         const storage::PartitionCheck& check,
                                                         const Checkpoints& checkpoints, MayHaveGaps may_have_gaps) {
  std::vector<storage::CheckFinding> found;
  const std::vector<storage::CheckedSegment>& segments = check.checked;
  const Offset log_start = checkpointed(checkpoints.log_starts, partition).value_or(Offset{0});

  // After a crash, the checkpointed start may lag behind retention. Only tiered logs have an entry of 0.
  if (!check.is_tiered && checkpoints.has_clean_shutdown && log_start > Offset{0} && !segments.empty() &&
      log_start < segments.front().base) {
    found.push_back(
        missing_range(partition, log_start, segments.front().base,
                      fmt::format("{} says that the log starts at offset {}, but its first segment starts at {}; "
                                  "restore the deleted segments, or remove the partition's entry from that file",
                                  storage::kLogStartCheckpoint, log_start, segments.front().base)));
  }
  for (std::size_t i = 1; i < segments.size() && may_have_gaps == MayHaveGaps::no; ++i) {
    const Offset first = std::max(segments[i - 1].end_offset, log_start);
    if (!segments[i - 1].is_whole || first >= segments[i].base) continue;
    if (std::ranges::count(check.findings, std::optional(first), &storage::CheckFinding::first_offset) > 0) continue;
    found.push_back(missing_range(partition, first, segments[i].base,
                                  "no segment holds these offsets and the topic is not compacted; unless an earlier "
                                  "compaction or repair left this gap, a segment was deleted"));
    found.back().weight = storage::CheckFinding::Weight::note;
  }
  // Corruption in the last segment is reported with its own offsets.
  const std::optional<Offset> end = checkpoints.end_offset(partition);
  const Offset first_missing = std::max(check.log_end, log_start);
  if (end && first_missing < *end && (segments.empty() || segments.back().is_whole)) {
    found.push_back(missing_range(partition, first_missing, *end,
                                  fmt::format("the checkpoints say that the log reached offset {}, but it ends at "
                                              "{}; restore its files from a backup, or the broker will reuse these "
                                              "offsets",
                                              *end, check.log_end)));
  }
  return found;
}

}  // namespace cordwood::offline
