#include "inspector/sources/internal_topic.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>

#include "datadir/record_walk.h"
#include "datadir/rendering.h"

namespace cordwood::inspector {

bool same_files(const offline::PartitionOnDisk& a, const offline::PartitionOnDisk& b) {
  const auto is_same = [](const auto& x, const auto& y) { return x.base_offset == y.base_offset && x.size == y.size; };
  return a.directory == b.directory && std::ranges::equal(a.segments, b.segments, is_same);
}

std::vector<const offline::PartitionOnDisk*> partitions_of_topic(const offline::DataDirectory& data,
                                                                 std::string_view topic) {
  std::vector<const offline::PartitionOnDisk*> partitions;
  for (const offline::PartitionOnDisk& partition : data.partitions) {
    const bool is_current = partition.kind == storage::PartitionDirectoryName::Kind::current;
    if (is_current && partition.partition.topic == topic) partitions.push_back(&partition);
  }
  return partitions;
}

std::vector<std::string> replay_internal_topic(
    io::FileSystem& fs, const offline::DataDirectory& data, std::string_view topic,
    const std::function<broker::coordinator::Replayable&(const offline::PartitionOnDisk&)>& store_for) {
  std::vector<std::string> warnings;
  std::vector<const offline::PartitionOnDisk*> partitions;
  ByteCount total{0};
  for (const offline::PartitionOnDisk* partition : partitions_of_topic(data, topic)) {
    if (total + partition->size() > kMaxReplayedBytes) {
      warnings.push_back(fmt::format("{} was skipped because the topic is too large to read", partition->directory));
      continue;
    }
    total += partition->size();
    partitions.push_back(partition);
  }

  std::int64_t unreadable = 0;
  offline::PiecePlan plan(fs, partitions);
  while (const std::optional<offline::Piece> piece = plan.next()) {
    broker::coordinator::Replayable& store = store_for(*piece->partition);
    const auto replay_entry = [&](BytesView entry, const record::EntryInfo& info, FilePosition /*position*/) {
      const auto walked = offline::walk_records_of(entry, info, [&](const record::RecordView& record) {
        if (!broker::coordinator::replay_record(store, info.header ? &*info.header : nullptr, record)) ++unreadable;
        return record::Walk::go_on;
      });
      if (!walked) ++unreadable;
      return record::Walk::go_on;
    };
    const auto damage =
        offline::walk_entries(*piece->file, piece->from, piece->end, piece->on_disk().base_offset, replay_entry);
    if (!damage) {
      warnings.push_back(fmt::format("{}: {}", piece->partition->directory, damage.error().message()));
    } else if (!damage->empty()) {
      warnings.push_back(fmt::format("{} has corrupt ranges, which were skipped", piece->partition->directory));
    }
  }
  warnings.insert(warnings.end(), plan.warnings().begin(), plan.warnings().end());
  if (unreadable > 0)
    warnings.push_back(fmt::format("{} of {} cannot be decoded", offline::counted(unreadable, "record"), topic));
  return warnings;
}

}  // namespace cordwood::inspector
