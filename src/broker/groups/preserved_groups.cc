#include "broker/groups/preserved_groups.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/metadata/topic_name.h"
#include "broker/preflight/record_types.h"

namespace cordwood::broker::groups {
namespace {

UnservedType unserved_type_of(std::int16_t key_type) {
  for (const preflight::RecordType& type : preflight::record_types()) {
    if (type.id != key_type || type.topic != metadata::kConsumerOffsets) continue;
    if (type.name.starts_with("ShareGroup")) return UnservedType::share;
    if (type.name.starts_with("StreamsGroup")) return UnservedType::streams;
  }
  return UnservedType::unknown;
}

// A tombstone for ShareGroupMetadata or StreamsGroupMetadata deletes the whole group.
bool is_group_metadata_key(std::int16_t key_type) {
  return key_type == 11 || key_type == 17;
}

// Every key in __consumer_offsets starts with its type and the group id.
std::optional<std::string> group_id_of_key(BytesView key) {
  ByteReader reader(key);
  reader.i16();
  const std::int16_t length = reader.i16();
  const BytesView id = reader.bytes(length);
  if (!reader.ok()) return std::nullopt;
  return std::string(as_text(id));
}

std::string list_unserved_groups(const UnservedGroups& groups) {
  constexpr std::size_t kMaxNamed = 10;
  std::string list;
  std::size_t named = 0;
  for (const auto& [id, type] : groups) {
    if (named == kMaxNamed) break;
    list += fmt::format("{}{} ({})", named++ > 0 ? ", " : "", id, to_string(type));
  }
  if (named < groups.size()) list += fmt::format(" and {} more", groups.size() - named);
  return list;
}

}  // namespace

const char* to_string(UnservedType type) {
  switch (type) {
    case UnservedType::share:
      return "share";
    case UnservedType::streams:
      return "streams";
    case UnservedType::unknown:
      break;
  }
  return "unknown";
}

std::string unserved_groups_warning(const UnservedGroups& groups) {
  return fmt::format(
      "__consumer_offsets holds groups of a type that Cordwood does not support: {}. Their records and offsets are "
      "preserved for Kafka and do not expire. Streams applications can resume from these offsets with "
      "group.protocol=classic; share consumers need Kafka",
      list_unserved_groups(groups));
}

std::string set_aside_groups_warning(const UnservedGroups& groups) {
  return fmt::format(
      "This broker has become the coordinator of groups of a type that Cordwood does not support: {}. Their records "
      "and "
      "offsets are preserved, but their members cannot work until a Kafka broker leads their partition of "
      "__consumer_offsets. Keep that topic on Kafka brokers while such groups are in use",
      list_unserved_groups(groups));
}

void PreservedGroups::add_foreign_record(std::int16_t key_type, BytesView key, std::optional<BytesView> value) {
  const std::optional<std::string> group = group_id_of_key(key);
  if (!group) return;
  const UnservedType type = unserved_type_of(key_type);
  if (value) {
    keys_[*group][std::string(as_text(key))] = type;
    return;
  }
  if (const auto keys = keys_.find(*group); keys != keys_.end() && is_group_metadata_key(key_type)) {
    std::erase_if(keys->second, [&](const auto& entry) { return entry.second == type; });
  }
  forget(*group, key);
}

void PreservedGroups::add_unreadable_record(BytesView key) {
  if (const auto group = group_id_of_key(key)) keys_[*group][std::string(as_text(key))] = UnservedType::unknown;
}

void PreservedGroups::add_served_record(BytesView key) {
  if (keys_.empty()) return;
  if (const auto group = group_id_of_key(key)) forget(*group, key);
}

void PreservedGroups::forget(const std::string& group, BytesView key) {
  const auto keys = keys_.find(group);
  if (keys == keys_.end()) return;
  keys->second.erase(std::string(as_text(key)));
  if (keys->second.empty()) keys_.erase(keys);
}

std::optional<UnservedType> PreservedGroups::unserved_type(const std::string& group) const {
  const auto keys = keys_.find(group);
  if (keys == keys_.end()) return std::nullopt;
  // `unknown` sorts last, so a group is named by its known type if it has one.
  return std::ranges::min_element(keys->second, {}, [](const auto& entry) { return entry.second; })->second;
}

UnservedGroups PreservedGroups::all() const {
  UnservedGroups groups;
  for (const auto& [id, keys] : keys_) groups.emplace(id, *unserved_type(id));
  return groups;
}

}  // namespace cordwood::broker::groups
