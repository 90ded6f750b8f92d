#include "inspector/sources/directory_groups.h"

#include <map>
#include <utility>

#include "broker/groups/descriptions.h"
#include "broker/groups/group_store.h"
#include "broker/metadata/topic_name.h"
#include "broker/share_state/store.h"
#include "inspector/sources/group_facts.h"
#include "inspector/sources/internal_topic.h"
#include "inspector/sources/share_progress.h"

namespace cordwood::inspector {
namespace {

ShareProgress read_share_progress(io::FileSystem& fs, const offline::DataDirectory& data,
                                  std::vector<std::string>& warnings) {
  // Each share partition has its records in one partition of the topic, so one store can take them all.
  broker::share_state::StateStore store;
  const auto store_for = [&](const offline::PartitionOnDisk&) -> broker::share_state::StateStore& { return store; };
  for (std::string& warning : replay_internal_topic(fs, data, broker::metadata::kShareGroupState, store_for)) {
    warnings.push_back(std::move(warning));
  }
  ShareProgress progress;
  for (const auto& [name, stored] : store.all()) progress.add_stored(stored.key, stored.current.state, *data.image);
  return progress;
}

}  // namespace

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
    const groups::GroupStore& replayed = store;
    replayed.for_each_table([&](broker::GroupType, const auto& table) {
      for (const auto& entry : table.groups()) add(replayed, entry.first);
    });
  }
  ShareProgress progress = read_share_progress(fs, data, found.warnings);
  for (auto& [name, facts] : by_name) {
    if (facts.type == api::GroupType::share) facts.share_partitions = progress.take(name);
  }
  for (auto& [name, facts] : by_name) found.groups.push_back(std::move(facts));
  return found;
}

}  // namespace cordwood::inspector
