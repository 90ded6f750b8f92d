#include "broker/configs/hints/key_suggestion.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/text/edit_distance.h"
#include "base/text/strings.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/hints/key_units.h"
#include "broker/configs/setting_messages.h"
#include "broker/configs/topic_config_keys.h"

namespace cordwood::broker::configs {
namespace {

// A name under which people know a broker key.
struct KeySpelling {
  std::string name;
  const BrokerKey* key = nullptr;
};

// Each broker key under its own name, and each default for topics under the topic's name, with and without "log.".
std::vector<KeySpelling> key_spellings(SettingTime time) {
  std::vector<KeySpelling> spellings;
  for (const BrokerKey& key : broker_keys()) spellings.push_back({std::string(key.name), &key});
  for (const TopicKey& topic_key : topic_keys()) {
    if (topic_key.broker_key == nullptr) continue;
    for (const std::string& synonym : broker_synonym_names(topic_key.broker_key)) {
      const BrokerKey* key = find_broker_key(synonym);
      if (key == nullptr) continue;
      spellings.push_back({std::string(topic_key.name), key});
      spellings.push_back({fmt::format("log.{}", topic_key.name), key});
    }
  }
  if (time == SettingTime::while_running) {
    std::erase_if(spellings, [](const KeySpelling& each) { return each.key->scope == Scope::read_only; });
  }
  return spellings;
}

// Returns the keys whose spelling is nearest to `stem` if its unit is left out, the largest unit first.
std::vector<const BrokerKey*> keys_with_stem(const std::vector<KeySpelling>& spellings, std::string_view stem,
                                             Quantity quantity, std::size_t max_distance) {
  std::vector<const BrokerKey*> keys;
  for (const KeySpelling& spelling : spellings) {
    const std::size_t distance = edit_distance(stem, without_last_word(spelling.name));
    if (distance > max_distance || unit_of_key(spelling.name) == nullptr) continue;
    const KeyUnit* unit = unit_of_key(spelling.key->name);
    if (unit == nullptr || unit->quantity != quantity) continue;
    if (std::exchange(max_distance, distance) > distance) keys.clear();
    keys.push_back(spelling.key);
  }
  std::ranges::stable_sort(keys, [](const BrokerKey* left, const BrokerKey* right) {
    return unit_of_key(left->name)->size > unit_of_key(right->name)->size;
  });
  return keys;
}

KeySuggestion with_named_unit(const BrokerKey& key) {
  const KeyUnit* unit = unit_of_key(key.name);
  return {.key = key.name, .unit = unit == nullptr ? "" : unit->name};
}

// `keys` is not empty, and has the largest unit first.
KeySuggestion in_best_unit(const std::vector<const BrokerKey*>& keys, const KeyUnit& given, std::string_view value) {
  for (const BrokerKey* key : keys) {
    if (unit_of_key(key->name) == &given) return {.key = key->name};
  }
  for (const BrokerKey* key : keys) {
    const std::optional<std::int64_t> converted = convert_quantity(value, given, *unit_of_key(key->name));
    if (converted && read_config_value(*key, std::to_string(*converted))) return {.key = key->name, .value = converted};
  }
  return with_named_unit(*keys.front());
}

// For a size whose key names no unit, such as log.cleaner.dedupe.buffer.size.
KeySuggestion in_bytes(const BrokerKey& key, const KeyUnit& given, std::string_view value) {
  const KeyUnit& bytes = *unit_of_key(".bytes");
  const std::optional<std::int64_t> converted = convert_quantity(value, given, bytes);
  return {.key = key.name, .value = converted, .unit = converted ? "" : bytes.name};
}

}  // namespace

std::string KeySuggestion::question(std::string_view spelling, std::string_view quote) const {
  return fmt::format("did you mean {0}{1}{2}{0}?{3}", quote, spelling, value ? fmt::format("={}", *value) : "",
                     unit.empty() ? "" : fmt::format(" Its value is in {}", unit));
}

std::optional<KeySuggestion> suggest_broker_key(std::string_view name, std::string_view value, SettingTime time) {
  constexpr std::size_t kMaxNameLength = 100;
  constexpr std::size_t kMaxWrongLettersInStem = 3;
  if (name.size() > kMaxNameLength) return std::nullopt;
  std::string plain = to_ascii_lower(name);
  std::ranges::replace(plain, '_', '.');
  std::ranges::replace(plain, '-', '.');
  const std::vector<KeySpelling> spellings = key_spellings(time);
  const auto exact = std::ranges::find(spellings, plain, &KeySpelling::name);
  if (exact != spellings.end()) return KeySuggestion{.key = exact->key->name};

  const std::string_view stem = without_last_word(plain);
  const KeyUnit* given = unit_meant_by_key(plain);
  if (given != nullptr) {
    const auto keys =
        keys_with_stem(spellings, stem, given->quantity, std::min(kMaxWrongLettersInStem, stem.size() / 4));
    if (!keys.empty()) return in_best_unit(keys, *given, value);
  }

  const BrokerKey* near = nearest_broker_key(name);
  if (near == nullptr) return std::nullopt;
  const KeyUnit* unit = unit_of_key(near->name);
  const bool lacks_only_a_dot = unit != nullptr && plain.size() + 1 == near->name.size() &&
                                plain.ends_with(near->name.substr(near->name.rfind('.') + 1)) && given == nullptr;
  if (unit != nullptr && unit != given && !lacks_only_a_dot) {
    // The intended unit is unknown. A number that is copied into the largest unit deletes no data early.
    const auto keys = keys_with_stem(spellings, without_last_word(near->name), unit->quantity, 0);
    return keys.empty() ? std::nullopt : std::optional(with_named_unit(*keys.front()));
  }
  if (time == SettingTime::while_running && near->scope == Scope::read_only) return std::nullopt;
  if (unit == nullptr && given != nullptr && given->quantity == Quantity::size) return in_bytes(*near, *given, value);
  return KeySuggestion{.key = near->name};
}

}  // namespace cordwood::broker::configs
