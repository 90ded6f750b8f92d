#include "inspector/sources/directory_groups.h"

#include <fmt/format.h>

#include <map>
#include <optional>

#include "broker/groups/group_replay.h"
#include "broker/metadata/topic_name.h"
#include "inspector/sources/live_source.h"
#include "datadir/record_walk.h"

namespace cordwood::inspector {
namespace {

namespace groups = broker::groups;

GroupFacts facts_of_replayed(const std::string& name, const groups::ReplayedGroup& replayed) {
  GroupFacts facts;
  facts.name = name;
  facts.state = "Empty";
  if (replayed.metadata) {
    const groups::GroupMetadataValue& metadata = *replayed.metadata;
    if (!metadata.members.empty()) facts.state = "Stable";
    facts.protocol_type = metadata.protocol_type;
    facts.assignor = metadata.protocol;
    facts.generation = metadata.generation;
    facts.leader = metadata.leader;
    facts.member_count = static_cast<std::int64_t>(metadata.members.size());
    for (const auto& member : metadata.members) {
      GroupMember& shown = facts.members.emplace_back();
      shown.id = member.member_id;
      shown.instance_id = member.group_instance_id;
      shown.client_id = member.client_id;
      shown.host = member.client_host.starts_with('/') ? member.client_host.substr(1) : member.client_host;
      if (metadata.protocol_type == "consumer") shown.assignment = assigned_partitions(member.assignment);
    }
  }
  for (const auto& [partition, value] : replayed.offsets) {
    facts.commits.push_back({partition, value.offset, value.metadata, value.committed_at});
  }
  return facts;
}

}  // namespace

DirectoryGroups read_groups(io::FileSystem& fs, const offline::DataDirectory& data) {
  DirectoryGroups found;
  std::vector<const offline::PartitionOnDisk*> partitions;
  ByteCount total{0};
  for (const offline::PartitionOnDisk& partition : data.partitions) {
    if (partition.partition.topic != broker::metadata::kConsumerOffsets) continue;
    if (partition.kind != storage::PartitionDirectoryName::Kind::current) continue;
    ByteCount size{0};
    for (const offline::SegmentOnDisk& segment : partition.segments) size += segment.size;
    if (total + size > kMostGroupBytes) {
      found.warnings.push_back(fmt::format("groups in {} are not shown: their records take too much room to be read", partition.directory));
      continue;
    }
    total += size;
    partitions.push_back(&partition);
  }
  // Producer ids and record offsets only have a meaning within one partition.
  std::map<const offline::PartitionOnDisk*, groups::GroupReplay> replays;
  std::int64_t unreadable = 0;
  offline::PiecePlan plan(fs, partitions);
  while (std::optional<offline::Piece> piece = plan.next()) {
    const auto damage = offline::walk_entries(
        *piece->file, piece->from, piece->end, piece->on_disk().base_offset,
        [&](BytesView entry, const record::EntryInfo& info, FilePosition) {
          groups::GroupReplay& replay = replays[piece->partition];
          const auto walked = offline::walk_records_of(entry, info, [&](const record::RecordView& record) {
            if (!replay.add(info.header ? &*info.header : nullptr, record)) ++unreadable;
            return record::Walk::go_on;
          });
          if (!walked) ++unreadable;
          return record::Walk::go_on;
        });
    if (!damage) {
      found.warnings.push_back(fmt::format("{}: {}", piece->partition->directory, damage.error().message()));
    } else if (!damage->empty()) {
      found.warnings.push_back(fmt::format("{}: {} places are damaged and passed over", piece->partition->directory, damage->size()));
    }
  }
  for (const std::string& warning : plan.warnings()) found.warnings.push_back(warning);
  if (unreadable > 0) found.warnings.push_back(fmt::format("{} records of __consumer_offsets cannot be read and are passed over", unreadable));
  std::map<std::string, GroupFacts> by_name;
  for (auto& [partition, replay] : replays) {
    const groups::ReplayedGroups replayed = std::move(replay).finish();
    for (const auto& [name, group] : replayed.groups) {
      if (!group.metadata && group.offsets.empty() && !replayed.undecided.contains(name)) continue;
      by_name.insert_or_assign(name, facts_of_replayed(name, group));
    }
  }
  for (auto& [name, facts] : by_name) found.groups.push_back(std::move(facts));
  return found;
}

}  // namespace cordwood::inspector
