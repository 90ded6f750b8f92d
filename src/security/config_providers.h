// Config providers (KIP-421): placeholders such as ${env:PASSWORD} that keep secrets out of a properties file.
//
// Brokers and clients resolve them as Kafka's EnvVarConfigProvider, FileConfigProvider and DirectoryConfigProvider do.
// Thread safety: none.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::security {

// ${provider:path:key} or ${provider:key}. All views point into the value.
struct Placeholder {
  std::size_t position = 0;
  std::string_view text;  // with the braces
  std::string_view provider;
  std::string_view path;
  std::string_view key;
};

// Returns the placeholders in `value` whose provider is `env`, `file`, or named in the config.providers setting of
// `given`. Any other text in braces is literal, as it is for Kafka.
std::vector<Placeholder> find_placeholders(const std::map<std::string, std::string>& given, std::string_view value);

struct ProviderSources {
  io::FileSystem& files;
  std::function<std::optional<std::string>(std::string_view name)> variable;
  // Optional. Translates a path in the settings, for a caller that reads the settings of another process.
  std::function<io::Path(const io::Path&)> locate;
};

class ConfigProviders {
 public:
  // `settings` include the config.providers.* keys. `sources` must outlive this object.
  ConfigProviders(std::map<std::string, std::string> settings, const ProviderSources& sources)
      : sources_(sources), given_(std::move(settings)) {}

  std::vector<Placeholder> placeholders_in(std::string_view value) const { return find_placeholders(given_, value); }
  // Errors: invalid. The message says what to correct, and never contains resolved text.
  Result<std::string> text_of(const Placeholder& placeholder);

 private:
  std::optional<std::string> given(const std::string& key) const;
  io::Path located(std::string_view path) const;
  Result<std::string> from_variable(const Placeholder& placeholder) const;
  Result<void> check_allowed(const Placeholder& placeholder, const io::Path& file) const;
  Result<std::string> content_of(const io::Path& file);
  Result<std::string> from_properties_file(const Placeholder& placeholder);
  Result<std::string> from_directory(const Placeholder& placeholder);

  const ProviderSources& sources_;
  std::map<std::string, std::string> given_;
  std::map<io::Path, std::string> contents_;
};

}  // namespace cordwood::security
