#include "broker/share_state/partition_state.h"

#include <algorithm>
#include <charconv>

namespace cordwood::broker::share_state {

std::string Key::to_string() const {
  constexpr std::size_t kMaxSuffixSize = 35;
  std::string text;
  text.reserve(group.size() + kMaxSuffixSize);
  text.append(group).append(1, ':').append(topic_id.to_string()).append(1, ':');
  return std::move(text.append(std::to_string(partition.value)));
}

std::optional<Key> Key::parse(std::string_view text) {
  while (text.ends_with(':')) text.remove_suffix(1);
  const std::size_t last_colon = text.rfind(':');
  if (last_colon == std::string_view::npos) return std::nullopt;
  const std::size_t middle_colon = text.substr(0, last_colon).rfind(':');
  if (middle_colon == std::string_view::npos) return std::nullopt;

  const std::string_view group = text.substr(0, middle_colon);
  if (std::ranges::all_of(group, [](unsigned char letter) { return letter <= ' '; })) return std::nullopt;
  std::string_view id_text = text.substr(middle_colon + 1, last_colon - middle_colon - 1);
  if (id_text.ends_with("==")) id_text.remove_suffix(2);
  const std::optional<Uuid> id = Uuid::parse(id_text);
  std::string_view number = text.substr(last_colon + 1);
  if (number.starts_with('+') && !number.starts_with("+-")) number.remove_prefix(1);
  std::int32_t index = 0;
  const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), index);
  if (!id || error != std::errc() || end != number.data() + number.size()) return std::nullopt;
  return Key{std::string(group), *id, PartitionId{index}};
}

}  // namespace cordwood::broker::share_state
