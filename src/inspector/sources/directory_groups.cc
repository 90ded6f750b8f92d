#include "inspector/sources/directory_groups.h"

#include <map>
#include <utility>

#include "broker/groups/descriptions.h"
#include "broker/groups/group_store.h"
#include "broker/metadata/topic_name.h"
#include "inspector/sources/group_facts.h"
#include "inspector/sources/internal_topic.h"

namespace cordwood::inspector {

DirectoryGroups read_groups(io::FileSystem& fs, const offline::DataDirectory& data) {
  namespace groups = broker::groups;
  DirectoryGroups found;
  // Producer ids and record offsets only have a meaning within one partition.
  std::map<const offline::PartitionOnDisk*, groups::GroupStore> stores;
  found.warnings = replay_internal_topic(
      fs, data, broker::metadata::kConsumerOffsets,
      [&](const offline::PartitionOnDisk& partition) -> groups::GroupStore& { return stores[&partition]; });

  std::map<std::string, GroupFacts> by_name;
  const auto add = [&](const groups::GroupStore& store, const std::string& id) -> GroupFacts& {
    return by_name[id] = group_facts(*view_group(store, id, groups::WithMembers::yes), *data.image, data.config);
  };
  for (auto& [partition, store] : stores) {
    store.finish_replay(kNoTimestamp);
    for (const auto& [id, group] : store.groups()) {
      // Nothing is left of a group that only had offsets once those are deleted.
      if (!group.has_record && store.partitions_with_offsets(id).empty()) continue;
      GroupFacts& facts = add(store, id);
      if (!group.has_record) facts.generation.reset();
    }
    for (const auto& [id, group] : store.consumer_groups().groups()) add(store, id);
  }
  for (auto& [name, facts] : by_name) found.groups.push_back(std::move(facts));
  return found;
}

}  // namespace cordwood::inspector
