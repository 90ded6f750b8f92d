// The properties of the storage plugin, by their names without the prefix, such as "chunk.size".
//
// It remembers which names were asked for, so that the others can be reported. Thread safety: one thread.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/settings.h"

namespace cordwood::remote_log {

inline constexpr std::string_view kDefaultPluginPrefix = "rsm.config.";

class PluginProperties {
 public:
  // `properties` are all of the broker's, and must outlive this object.
  PluginProperties(const security::Settings& properties, std::string prefix);

  bool has(std::string_view name) { return properties_.find(use(name)).has_value(); }
  // A value that is not set is empty or false.
  std::string text(std::string_view name) { return properties_.text(use(name)); }
  std::vector<std::string> list(std::string_view name) { return properties_.list(use(name)); }
  Result<bool> flag(std::string_view name, bool fallback = false) { return properties_.flag(use(name), fallback); }
  Result<std::int64_t> number(std::string_view name, std::int64_t fallback) {
    return properties_.number(use(name), fallback);
  }
  // Fails if the value is empty or not set. `purpose` completes the sentence "set it to".
  Result<std::string> required_text(std::string_view name, std::string_view purpose);

  // Returns what S3Settings::properties needs: the keys of the S3 store under the default prefix, and the JVM's
  // options.
  security::Settings take_s3_properties();

  std::string describe(std::string_view name) const { return properties_.describe(key_of(name)); }
  Error error(std::string_view name, std::string_view why, Errc code = Errc::invalid) const {
    return properties_.error(key_of(name), why, code);
  }
  // One for each key that was not asked for. They contain no value.
  std::vector<std::string> warnings() const;

 private:
  std::string key_of(std::string_view name) const { return prefix_ + std::string(name); }
  std::string use(std::string_view name);
  std::vector<std::string> names() const;
  // Returns a name that was asked for and is spelt almost like `name`, or else an empty string.
  std::string similar_name(std::string_view name) const;

  const security::Settings& properties_;
  const std::string prefix_;
  std::set<std::string, std::less<>> used_;
};

}  // namespace cordwood::remote_log
