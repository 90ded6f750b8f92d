#include "broker/groups/offsets/offset_store.h"

#include <utility>

namespace cordwood::broker::groups {

const OffsetStore::GroupOffsets& OffsetStore::of_group(const std::string& group) const {
  const auto found = by_group_.find(group);
  return found == by_group_.end() ? none_ : found->second;
}

const CommittedOffset* OffsetStore::find(const std::string& group, const TopicPartition& partition) const {
  const GroupOffsets& offsets = of_group(group);
  const auto found = offsets.find(partition);
  return found == offsets.end() ? nullptr : &found->second;
}

std::optional<CommittedOffset> OffsetStore::exchange(const std::string& group, const TopicPartition& partition,
                                                     std::optional<CommittedOffset> offset) {
  const auto offsets = by_group_.try_emplace(group).first;
  const auto [entry, is_new] = offsets->second.try_emplace(partition);
  std::optional<CommittedOffset> previous;
  if (!is_new) previous = std::move(entry->second);
  if (offset) {
    entry->second = std::move(*offset);
  } else {
    offsets->second.erase(entry);
    if (offsets->second.empty()) by_group_.erase(offsets);
  }
  return previous;
}

void OffsetStore::assign(const std::string& group, GroupOffsets offsets) {
  if (offsets.empty()) {
    by_group_.erase(group);
  } else {
    by_group_.insert_or_assign(group, std::move(offsets));
  }
}

}  // namespace cordwood::broker::groups
