#include "security/settings.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "base/text/strings.h"

namespace cordwood::security {

void Settings::set(const std::string& key, std::string value, std::string origin) {
  entries_.insert_or_assign(key, Entry{std::move(value), key, std::move(origin)});
}

void Settings::erase(std::string_view key) {
  if (const auto found = entries_.find(key); found != entries_.end()) entries_.erase(found);
}

Settings Settings::with_prefix(std::string_view prefix) const {
  Settings result = *this;
  for (const auto& [key, entry] : entries_) {
    if (key.starts_with(prefix)) result.entries_.insert_or_assign(key.substr(prefix.size()), entry);
  }
  return result;
}

Settings Settings::starting_with(std::string_view prefix) const {
  Settings result;
  for (const auto& entry : entries_) {
    if (entry.first.starts_with(prefix)) result.entries_.insert(entry);
  }
  return result;
}

std::vector<std::string> Settings::keys() const {
  std::vector<std::string> keys;
  keys.reserve(entries_.size());
  for (const auto& [key, entry] : entries_) keys.push_back(key);
  return keys;
}

std::optional<std::string_view> Settings::find(std::string_view key) const {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return std::nullopt;
  return found->second.value;
}

std::string Settings::text(std::string_view key, std::string_view fallback) const {
  return std::string(java_trimmed(find(key).value_or(fallback)));
}

std::vector<std::string> Settings::list(std::string_view key, std::string_view fallback) const {
  std::vector<std::string> items;
  for (const std::string_view piece : split_at(find(key).value_or(fallback), ',')) {
    if (const std::string_view item = java_trimmed(piece); !item.empty()) items.emplace_back(item);
  }
  return items;
}

Result<std::int64_t> Settings::number(std::string_view key, std::int64_t fallback) const {
  if (!find(key)) return fallback;
  const std::string digits = text(key);
  const char* const end = digits.data() + digits.size();
  std::int64_t value = 0;
  const auto [stop, failure] = std::from_chars(digits.data(), end, value);
  if (failure != std::errc() || stop != end) return error(key, "the value must be a whole number");
  return value;
}

Result<bool> Settings::flag(std::string_view key, bool fallback) const {
  if (!find(key)) return fallback;
  const std::string word = to_ascii_lower(text(key));
  if (word != "true" && word != "false") return error(key, "the value must be true or false");
  return word == "true";
}

std::string Settings::describe(std::string_view key) const {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return std::string(key);
  const Entry& entry = found->second;
  return entry.origin.empty() ? entry.written_key : fmt::format("{} ({})", entry.written_key, entry.origin);
}

Error Settings::error(std::string_view key, std::string_view why, Errc code) const {
  return Error{code, fmt::format("{}: {}", describe(key), why)};
}

}  // namespace cordwood::security
