#include "broker/groups/group_replay.h"

#include <utility>

namespace cordwood::broker::groups {

Result<void> GroupReplay::add(const record::BatchHeader* batch, const record::RecordView& record) {
  return coordinator::replay_record(store_, batch, record);
}

ReplayedGroups GroupReplay::finish() && {
  store_.finish_replay(kNoTimestamp);
  ReplayedGroups result;
  for (const auto& [id, group] : store_.groups()) {
    ReplayedGroup& replayed = result.groups[id];
    if (group.has_record) replayed.metadata = group.to_record();
  }
  store_.for_each_table([&](GroupType, const auto& table) {
    for (const auto& entry : table.groups()) result.groups.try_emplace(entry.first);
  });
  for (const auto& [id, offsets] : store_.offsets().all()) result.groups[id].offsets = {offsets.begin(), offsets.end()};
  for (const auto& [id, pending] : store_.offsets().all_pending()) {
    for (const auto& [key, offset] : pending) result.undecided[id].insert(key.first);
  }
  result.consumer_groups = std::move(store_.consumer_groups());
  result.share_groups = std::move(store_.share_groups());
  result.streams_groups = std::move(store_.streams_groups());
  result.unserved = store_.preserved().all();
  return result;
}

}  // namespace cordwood::broker::groups
