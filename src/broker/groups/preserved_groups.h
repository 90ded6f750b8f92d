// The groups of one __consumer_offsets partition that have a record whose type or version Kafka 4.4.0 does not have.
//
// They do not expire, so a newer Kafka finds them intact when it takes the directory back. Only a replay changes this
// class.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/bytes.h"

namespace cordwood::broker::groups {

// Only `unknown` occurs. The other two stay for programs that were written against an earlier release.
enum class UnservedType : std::uint8_t { share, streams, unknown };
const char* to_string(UnservedType type);  // "share", "streams" or "unknown"

using UnservedGroups = std::map<std::string, UnservedType>;  // by group id

// Names the first few groups and says what to do. `groups` must not be empty.
std::string unserved_groups_warning(const UnservedGroups& groups);
// The same for a cluster member.
std::string set_aside_groups_warning(const UnservedGroups& groups);

class PreservedGroups {
 public:
  // Replays a value or a tombstone whose key type is unknown.
  void add_foreign_record(std::int16_t key_type, BytesView key, std::optional<BytesView> value);
  // Replays a value whose version is unknown. Without it the group looks emptier than it is.
  void add_unreadable_record(BytesView key);
  // Replays any other value or tombstone, which replaces an unreadable record of the same key.
  void add_served_record(BytesView key);

  bool contains(const std::string& group) const { return keys_.contains(group); }
  std::optional<UnservedType> unserved_type(const std::string& group) const;
  UnservedGroups all() const;

 private:
  // By group id: the keys whose last record is unreadable.
  std::map<std::string, std::set<std::string>> keys_;
};

}  // namespace cordwood::broker::groups
