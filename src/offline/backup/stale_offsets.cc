#include "offline/backup/stale_offsets.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "broker/groups/group_replay.h"
#include "broker/metadata/topic_name.h"
#include "broker/preflight/finding.h"
#include "datadir/data_directory.h"
#include "datadir/record_walk.h"
#include "datadir/rendering.h"

namespace cordwood::offline {
namespace {

struct StaleTopic {
  std::set<std::string> groups;
  std::int64_t partition_count = 0;  // the highest partition with an offset, plus one
};

Result<broker::groups::ReplayedGroups> replay_offsets_partition(io::FileSystem& fs, const PartitionOnDisk& partition) {
  broker::groups::GroupReplay replay;
  const auto replay_entry = [&](BytesView entry, const record::EntryInfo& info, FilePosition) {
    (void)walk_records_of(entry, info, [&](const record::RecordView& record) {
      (void)replay.add(info.header ? &*info.header : nullptr, record);
      return record::Walk::go_on;
    });
    return record::Walk::go_on;
  };
  PiecePlan plan(fs, {&partition});
  while (const std::optional<Piece> piece = plan.next()) {
    TRY(walk_entries(*piece->file, piece->from, piece->end, piece->on_disk().base_offset, replay_entry));
  }
  return std::move(replay).finish();
}

std::string describe_stale_topic(const std::string& topic, const StaleTopic& stale) {
  const std::vector<std::string> groups(stale.groups.begin(), stale.groups.end());
  const std::string text = fmt::format(
      "{0} was not restored, but has committed offsets of {1}: {2}. Import the topic to use them. Offsets that "
      "were stored without a topic id also apply to a new topic of this name, and `kafka-consumer-groups --describe` "
      "fails for their group until it exists. To delete the offsets, create {0} with {3} and "
      "run `kafka-consumer-groups --delete-offsets --group GROUP --topic {0}`, or delete the whole group.",
      topic, counted(std::ssize(groups), "group"), broker::preflight::list_of(groups),
      counted(stale.partition_count, "partition"));
  // Clients choose the names, which must not reach a terminal raw.
  std::string escaped;
  append_escaped(escaped, as_bytes(text));
  return escaped;
}

}  // namespace

Result<std::vector<std::string>> describe_stale_offsets(io::FileSystem& fs, std::span<const io::Path> log_dirs) {
  std::vector<PartitionOnDisk> partitions;
  for (const io::Path& log_dir : log_dirs) {
    const DataDirectory data = TRY(open_data_directory(fs, log_dir));
    partitions.insert(partitions.end(), data.partitions.begin(), data.partitions.end());
  }
  std::set<std::string> topics;
  for (const PartitionOnDisk& partition : partitions) topics.insert(partition.partition.topic);

  std::map<std::string, StaleTopic> stale;
  for (const PartitionOnDisk& partition : partitions) {
    if (partition.partition.topic != broker::metadata::kConsumerOffsets) continue;
    const broker::groups::ReplayedGroups replayed = TRY(replay_offsets_partition(fs, partition));
    for (const auto& [group_id, group] : replayed.groups) {
      for (const auto& [committed, offset] : group.offsets) {
        if (topics.contains(committed.topic)) continue;
        StaleTopic& topic = stale[committed.topic];
        topic.groups.insert(group_id);
        topic.partition_count = std::max(topic.partition_count, std::int64_t{committed.partition.value} + 1);
      }
    }
  }
  std::vector<std::string> warnings;
  warnings.reserve(stale.size());
  for (const auto& [name, topic] : stale) warnings.push_back(describe_stale_topic(name, topic));
  return warnings;
}

}  // namespace cordwood::offline
