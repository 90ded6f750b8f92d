// The ssl.* and sasl.* properties of one listener or one client, with the place where each was written.
//
// Thread safety: a value.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace cordwood {
class Clock;
class Logger;
namespace io {
class FileSystem;
}
}  // namespace cordwood

namespace cordwood::security {

// Everything in it must outlive the objects that are created with it.
struct Environment {
  io::FileSystem& fs;
  const Clock& clock;
  Logger& logger;
};

class Settings {
 public:
  // Replaces an earlier value. `origin` is like "client.properties line 3", and may be empty.
  void set(const std::string& key, std::string value, std::string origin = {});
  void erase(std::string_view key);

  // Returns a copy in which each key that starts with `prefix` also replaces the key without it. Messages still name
  // the key as it was written.
  Settings with_prefix(std::string_view prefix) const;

  // Returns only the keys that start with `prefix`, unchanged.
  Settings starting_with(std::string_view prefix) const;
  std::vector<std::string> keys() const;

  // Absent if the key is not set. The view lives until this object changes.
  std::optional<std::string_view> find(std::string_view key) const;
  // The trimmed value, as Kafka reads it, or `fallback` if the key is not set.
  std::string text(std::string_view key, std::string_view fallback = {}) const;
  // The trimmed, non-empty items of a comma-separated value.
  std::vector<std::string> list(std::string_view key, std::string_view fallback = {}) const;
  // These two fail with Errc::invalid for a value of another type.
  Result<std::int64_t> number(std::string_view key, std::int64_t fallback) const;
  Result<bool> flag(std::string_view key, bool fallback) const;

  // Names the key as it was written, and its origin: "listener.name.a.ssl.keystore.location (server.properties line
  // 7)".
  std::string describe(std::string_view key) const;
  // An error whose text is describe(key), a colon and `why`. Never put a secret in `why`.
  Error error(std::string_view key, std::string_view why, Errc code = Errc::invalid) const;

 private:
  struct Entry {
    std::string value;
    std::string written_key;
    std::string origin;
  };
  std::map<std::string, Entry, std::less<>> entries_;
};

}  // namespace cordwood::security
