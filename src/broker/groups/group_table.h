// The consumer, share and streams groups of one __consumer_offsets partition, in one table for each type.
//
// Thread safety: none; the shard's lock guards the tables.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/uuid.h"
#include "broker/groups/common/detail/topic_index.h"
#include "broker/groups/consumer/group.h"
#include "broker/groups/share/group.h"
#include "broker/groups/streams/group.h"

namespace cordwood::broker::groups {
namespace detail {

// Implements the three tables below, whose methods are released.
template <class TypedGroup>
struct GroupMap {
  // Returns the record that undoes `record`. The first value creates its group and the last tombstone deletes it, so a
  // pointer to a group does not survive a tombstone.
  template <class Record>
  Record apply(const Record& record) {
    const auto entry = by_id.try_emplace(record.group).first;
    Record inverse{record.group, entry->second.apply(record.change)};
    if (!entry->second.has_records()) by_id.erase(entry);
    return inverse;
  }

  // Return null for an unknown group.
  TypedGroup* find(std::string_view id) { return const_cast<TypedGroup*>(std::as_const(*this).find(id)); }
  const TypedGroup* find(std::string_view id) const {
    const auto found = by_id.find(id);
    return found == by_id.end() ? nullptr : &found->second;
  }
  // Returns a group without records if the id is unknown. That is the state from which a new group starts.
  const TypedGroup& find_or_blank(std::string_view id) const {
    static const TypedGroup kBlank;
    const TypedGroup* group = find(id);
    return group == nullptr ? kBlank : *group;
  }

  std::map<std::string, TypedGroup, std::less<>> by_id;
};

}  // namespace detail

namespace consumer {

class GroupTable {
 public:
  Record apply(const Record& record) { return map_.apply(record); }
  Group* find(std::string_view id) { return map_.find(id); }
  const Group* find(std::string_view id) const { return map_.find(id); }
  const Group& find_or_blank(std::string_view id) const { return map_.find_or_blank(id); }
  const Group::ByName<Group>& groups() const { return map_.by_id; }

 private:
  detail::GroupMap<Group> map_;
};

// The records that delete a group, in an order that Kafka can replay.
std::vector<Record> tombstones(const std::string& group_id, const Group& group);

}  // namespace consumer

namespace share {

class GroupTable {
 public:
  Record apply(const Record& record);
  Group* find(std::string_view id) { return map_.find(id); }
  const Group* find(std::string_view id) const { return map_.find(id); }
  const Group& find_or_blank(std::string_view id) const { return map_.find_or_blank(id); }
  const Group::ByName<Group>& groups() const { return map_.by_id; }
  // The groups whose state partitions list the topic.
  const std::set<std::string>& groups_with_state(Uuid topic_id) const { return by_topic_.groups_of(topic_id); }

 private:
  detail::GroupMap<Group> map_;
  common::TopicIndex<Uuid> by_topic_;
};

std::vector<Record> tombstones(const std::string& group_id, const Group& group);

}  // namespace share

namespace streams {

class GroupTable {
 public:
  Record apply(const Record& record) { return map_.apply(record); }
  Group* find(std::string_view id) { return map_.find(id); }
  const Group* find(std::string_view id) const { return map_.find(id); }
  const Group& find_or_blank(std::string_view id) const { return map_.find_or_blank(id); }
  const Group::ByName<Group>& groups() const { return map_.by_id; }

 private:
  detail::GroupMap<Group> map_;
};

std::vector<Record> tombstones(const std::string& group_id, const Group& group);

}  // namespace streams
}  // namespace cordwood::broker::groups
