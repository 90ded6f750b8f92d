#include "broker/groups/streams/group_table.h"

#include <optional>
#include <utility>

namespace cordwood::broker::groups::streams {

Record GroupTable::apply(const Record& record) {
  const auto entry = groups_.try_emplace(record.group).first;
  Record inverse{record.group, entry->second.apply(record.change)};
  if (!entry->second.has_records()) groups_.erase(entry);
  return inverse;
}

Group* GroupTable::find(std::string_view id) {
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : &found->second;
}

const Group* GroupTable::find(std::string_view id) const {
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : &found->second;
}

const Group& GroupTable::find_or_blank(std::string_view id) const {
  static const Group kBlank;
  const Group* group = find(id);
  return group == nullptr ? kBlank : *group;
}

std::vector<Record> tombstones(const std::string& group_id, const Group& group) {
  std::vector<Record> records;
  const auto add = [&](Change change) { records.push_back({group_id, std::move(change)}); };
  for (const auto& [id, member] : group.members()) add(CurrentChange{id, std::nullopt});
  for (const auto& [id, member] : group.members()) add(TargetChange{id, std::nullopt});
  add(AssignmentEpochChange{});
  for (const auto& [id, member] : group.members()) add(MetadataChange{id, std::nullopt});
  add(GroupEpochChange{});
  add(TopologyChange{});
  return records;
}

}  // namespace cordwood::broker::groups::streams
