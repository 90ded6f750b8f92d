#include "broker/groups/preserved_groups.h"

#include <fmt/format.h>

#include <optional>

namespace cordwood::broker::groups {
namespace {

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
    list += fmt::format("{}{}", named++ > 0 ? ", " : "", id);
  }
  if (named < groups.size()) list += fmt::format(" and {} more", groups.size() - named);
  return list;
}

}  // namespace

const char* to_string(UnservedType type) {
  if (type == UnservedType::unknown) return "unknown";
  return type == UnservedType::share ? "share" : "streams";
}

std::string unserved_groups_warning(const UnservedGroups& groups) {
  return fmt::format(
      "__consumer_offsets holds groups of a type that Cordwood does not support: {}. They have records that Kafka "
      "4.4.0 does not know. Their records and offsets are preserved for a newer Kafka and do not expire",
      list_unserved_groups(groups));
}

std::string set_aside_groups_warning(const UnservedGroups& groups) {
  return fmt::format(
      "This broker has become the coordinator of groups of a type that Cordwood does not support: {}. Their records "
      "and offsets are preserved, but their members cannot work until a Kafka broker leads their partition of "
      "__consumer_offsets. Keep that topic on Kafka brokers while such groups are in use",
      list_unserved_groups(groups));
}

void PreservedGroups::add_foreign_record(std::int16_t /*key_type*/, BytesView key, std::optional<BytesView> value) {
  if (value) return add_unreadable_record(key);
  add_served_record(key);
}

void PreservedGroups::add_unreadable_record(BytesView key) {
  if (const auto group = group_id_of_key(key)) keys_[*group].emplace(as_text(key));
}

void PreservedGroups::add_served_record(BytesView key) {
  if (keys_.empty()) return;
  const std::optional<std::string> group = group_id_of_key(key);
  const auto keys = group ? keys_.find(*group) : keys_.end();
  if (keys == keys_.end()) return;
  keys->second.erase(std::string(as_text(key)));
  if (keys->second.empty()) keys_.erase(keys);
}

std::optional<UnservedType> PreservedGroups::unserved_type(const std::string& group) const {
  if (!contains(group)) return std::nullopt;
  return UnservedType::unknown;
}

UnservedGroups PreservedGroups::all() const {
  UnservedGroups groups;
  for (const auto& [id, keys] : keys_) groups.emplace(id, UnservedType::unknown);
  return groups;
}

}  // namespace cordwood::broker::groups
