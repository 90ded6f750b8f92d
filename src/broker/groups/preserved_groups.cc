#include "broker/groups/preserved_groups.h"

#include <fmt/format.h>

namespace cordwood::broker::groups {
namespace {

// Returns "a, b, c and 7 more" for a map that is keyed by group id.
template <class Groups, class Describe>
std::string list_first_groups(const Groups& groups, Describe describe) {
  constexpr std::size_t kMaxNamed = 10;
  std::string list;
  std::size_t named = 0;
  for (const auto& [id, value] : groups) {
    if (named == kMaxNamed) return fmt::format("{} and {} more", list, groups.size() - named);
    if (named++ > 0) list += ", ";
    list += describe(id, value);
  }
  return list;
}

}  // namespace

void PreservedGroups::add(const ReplayedGroups& replayed) {
  unserved_.insert(replayed.unserved.begin(), replayed.unserved.end());
  undecided_.insert(replayed.undecided.begin(), replayed.undecided.end());
}

std::optional<UnservedType> PreservedGroups::unserved_type(const std::string& group) const {
  const auto found = unserved_.find(group);
  if (found == unserved_.end()) return std::nullopt;
  return found->second;
}

std::set<TopicPartition> PreservedGroups::undecided_partitions(const std::string& group) const {
  const auto found = undecided_.find(group);
  return found == undecided_.end() ? std::set<TopicPartition>() : found->second;
}

bool PreservedGroups::is_undecided(const std::string& group, const TopicPartition& partition) const {
  const auto found = undecided_.find(group);
  return found != undecided_.end() && found->second.contains(partition);
}

void PreservedGroups::forget_undecided(const std::string& group, const TopicPartition& partition) {
  const auto found = undecided_.find(group);
  if (found == undecided_.end()) return;
  found->second.erase(partition);
  if (found->second.empty()) undecided_.erase(found);
}

void PreservedGroups::restore_undecided(const std::string& group, const TopicPartition& partition) {
  undecided_[group].insert(partition);
}

std::vector<std::string> PreservedGroups::warnings() const {
  std::vector<std::string> warnings;
  if (!unserved_.empty()) {
    const auto with_type = [](const std::string& id, UnservedType type) {
      return fmt::format("{} ({})", id, to_string(type));
    };
    warnings.push_back(fmt::format(
        "__consumer_offsets holds groups of a type that Cordwood does not serve: {}. Their records and offsets are "
        "preserved for Kafka and do not expire. Consumers can resume from these offsets with group.protocol=classic; "
        "share consumers need Kafka",
        list_first_groups(unserved_, with_type)));
  }
  if (!undecided_.empty()) {
    const auto plain = [](const std::string& id, const std::set<TopicPartition>&) { return id; };
    warnings.push_back(fmt::format(
        "these groups have offsets in a transaction that is still open: {}. They resume from the offsets committed "
        "before it and do not expire. To end the transaction, run Kafka on this directory until the transaction's "
        "timeout has passed",
        list_first_groups(undecided_, plain)));
  }
  return warnings;
}

}  // namespace cordwood::broker::groups
