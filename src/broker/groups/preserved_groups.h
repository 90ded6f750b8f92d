// The groups of one __consumer_offsets partition that have records which only Kafka can serve or delete.
//
// They do not expire, so Kafka finds them intact when it takes the directory back. Only a replay changes this class.
// Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cordwood::broker::groups {

// The kinds of group whose records Cordwood preserves but does not act on. `unknown` stands for a record type or a
// value version that Kafka 4.4.0 does not have.
enum class UnservedType : std::uint8_t { share, streams, unknown };
const char* to_string(UnservedType type);  // "share", "streams" or "unknown"

using UnservedGroups = std::map<std::string, UnservedType>;  // by group id

// Names the first few groups and says what to do. `groups` must not be empty.
std::string unserved_groups_warning(const UnservedGroups& groups);
// The same for a cluster member.
std::string set_aside_groups_warning(const UnservedGroups& groups);

class PreservedGroups {
 public:
  // Replays a record whose key type Cordwood does not serve.
  void add_foreign_record(std::int16_t key_type, BytesView key, std::optional<BytesView> value);
  // Replays a record of a served type whose value has an unknown version. Without it the group looks emptier than it
  // is.
  void add_unreadable_record(BytesView key);
  // Replays any other record, which replaces an unreadable one of the same key.
  void add_served_record(BytesView key);

  std::optional<UnservedType> unserved_type(const std::string& group) const;
  UnservedGroups all() const;

 private:
  void forget(const std::string& group, BytesView key);

  // By group id, then by record key: the records that no tombstone has deleted.
  std::map<std::string, std::map<std::string, UnservedType>> keys_;
};

}  // namespace cordwood::broker::groups
