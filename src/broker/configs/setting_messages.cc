#include "broker/configs/setting_messages.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "base/text/edit_distance.h"
#include "base/text/strings.h"

namespace cordwood::broker::configs {
namespace {

bool is_word_character(char c) {
  return (c >= '0' && c <= '9') || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z');
}

// "listeners" is not named by a message about "advertised.listeners".
bool names_key(std::string_view message, std::string_view key) {
  if (key.empty()) return false;
  for (std::size_t at = message.find(key); at != std::string_view::npos; at = message.find(key, at + 1)) {
    std::string_view after = message.substr(at + key.size());
    if (after.starts_with('.')) after.remove_prefix(1);
    const bool starts_here = at == 0 || !(is_word_character(message[at - 1]) || message[at - 1] == '.');
    if (starts_here && (after.empty() || !is_word_character(after.front()))) return true;
  }
  return false;
}

// The settings in force, not those that a later one overrides.
std::vector<const Setting*> settings_named_in(std::string_view message, const std::vector<Setting>& settings) {
  std::vector<const Setting*> named;
  std::set<std::string_view> seen;
  for (auto setting = settings.rbegin(); setting != settings.rend(); ++setting) {
    if (seen.insert(setting->key).second && names_key(message, setting->key)) named.push_back(&*setting);
  }
  std::ranges::reverse(named);
  return named;
}

// Messages quote a whole value, an item of a list, or the name or host of a listener. The longest parts come first.
std::vector<Setting::Substitution> quotable_parts(const std::vector<Setting>& settings, std::string_view message) {
  std::vector<Setting::Substitution> parts;
  std::vector<const Setting*> named = settings_named_in(message, settings);
  // A message that names no key may be about any of them.
  if (named.empty() || message.contains("listener")) {
    for (const Setting& setting : settings) named.push_back(&setting);
  }
  for (const Setting* setting : named) {
    for (const auto& [placeholder, text] : setting->substitutions) {
      parts.push_back({placeholder, std::string(java_trimmed(text))});
      for (const std::string_view item : split_at(text, ',')) {
        parts.push_back({placeholder, std::string(java_trimmed(item))});
        for (const std::string_view piece : split_at(item, ':')) {
          parts.push_back({placeholder, std::string(trim_characters(piece, " /"))});
        }
      }
    }
  }
  std::erase_if(parts, [](const Setting::Substitution& part) { return part.text.empty(); });
  std::ranges::stable_sort(parts, std::greater(), [](const Setting::Substitution& part) { return part.text.size(); });
  return parts;
}

// Short texts such as "1" or "on" also occur by chance inside the message's own words.
bool is_quoted_at(std::string_view message, std::size_t at, std::string_view text) {
  constexpr std::size_t kMinUnambiguousLength = 6;
  if (!equals_ignoring_case(message.substr(at, text.size()), text)) return false;
  if (text.size() >= kMinUnambiguousLength) return true;
  const std::size_t end = at + text.size();
  return (at == 0 || !is_word_character(message[at - 1])) &&
         (end == message.size() || !is_word_character(message[end]));
}

// Kafka's "Invalid value  for configuration KEY" is easy to misread when the value is empty or blank.
std::string name_empty_value(std::string message) {
  constexpr std::string_view kBefore = "Invalid value ";
  constexpr std::string_view kAfter = "for configuration ";
  if (!message.starts_with(kBefore)) return message;
  const std::size_t end = message.find_first_not_of(" \t\r\n", kBefore.size());
  if (end == std::string::npos || end == kBefore.size() || message.compare(end, kAfter.size(), kAfter) != 0)
    return message;
  return "Invalid empty value " + message.substr(end);
}

}  // namespace

const BrokerKey* nearest_broker_key(std::string_view name) {
  // A misspelling changes at most this many letters of a name, and never more than a third of it.
  constexpr std::size_t kMaxWrongLetters = 3;
  const BrokerKey* nearest = nullptr;
  std::size_t least = std::min(kMaxWrongLetters, name.size() / 3) + 1;
  for (const BrokerKey& key : broker_keys()) {
    if (std::max(key.name.size(), name.size()) - std::min(key.name.size(), name.size()) >= least) continue;
    const std::size_t distance = edit_distance(name, key.name);
    if (distance < least) {
      least = distance;
      nearest = &key;
    }
  }
  return nearest;
}

bool has_free_name(std::string_view key) {
  constexpr std::string_view kPrefixes[] = {"listener.name.", "rsm.config.", "rlmm.config.", "config.providers.",
                                            "confluent."};
  return std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return key.starts_with(prefix); });
}

std::string redact_substitutions(std::string_view message, const std::vector<Setting>& settings) {
  if (std::ranges::all_of(settings, [](const Setting& setting) { return setting.substitutions.empty(); })) {
    return std::string(message);
  }
  const std::vector<Setting::Substitution> parts = quotable_parts(settings, message);
  std::string redacted;
  for (std::size_t at = 0; at < message.size();) {
    const auto part =
        std::ranges::find_if(parts, [&](const auto& each) { return is_quoted_at(message, at, each.text); });
    if (part == parts.end()) {
      redacted += message[at++];
    } else {
      redacted += part->placeholder;
      at += part->text.size();
    }
  }
  return redacted;
}

std::string explain_setting_error(std::string_view message, const std::vector<Setting>& settings) {
  std::vector<std::string_view> origins;
  // An error about one listener names the listener instead of the key.
  const std::string_view subject = message.starts_with("listener ") ? "listeners" : message;
  for (const Setting* setting : settings_named_in(subject, settings)) {
    if (!setting->origin.empty() && std::ranges::count(origins, setting->origin) == 0)
      origins.push_back(setting->origin);
  }
  std::string text = redact_substitutions(message, settings);
  if (origins.empty()) return text;
  text = name_empty_value(std::move(text));
  if (text.ends_with('.')) text.pop_back();
  return fmt::format("{}; change it in {}", text, fmt::join(origins, " or "));
}

}  // namespace cordwood::broker::configs
