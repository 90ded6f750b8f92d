#include "broker/configs/config_providers.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>

#include "base/clock.h"
#include "base/regex/re2j_pattern.h"
#include "base/text/properties.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/placeholders.h"

namespace cordwood::broker::configs {
namespace {

constexpr std::string_view kEnvProviderClass = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
constexpr std::string_view kFileProviderClass = "org.apache.kafka.common.config.provider.FileConfigProvider";
constexpr std::string_view kDirectoryProviderClass = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
constexpr ByteCount kMaxProviderFileSize{16 * MiB};

template <class... Args>
Error unresolved(fmt::format_string<Args...> text, Args&&... args) {
  return {Errc::invalid, fmt::format(text, std::forward<Args>(args)...)};
}

class PlaceholderResolver {
 public:
  PlaceholderResolver(const std::vector<Setting>& settings, const ProviderSources& sources) : sources_(sources) {
    for (const Setting& setting : settings) given_[setting.key] = setting.value;
  }

  Result<Setting> resolve(const Setting& setting) {
    Setting resolved{setting.key, {}, setting.origin, {}};
    std::size_t copied = 0;
    for (const Placeholder& placeholder : find_placeholders(given_, setting.value)) {
      Result<std::string> text = text_of(placeholder);
      if (!text) {
        return unresolved("cannot resolve {} in {}{}: {}", placeholder.text, setting.key,
                          setting.origin.empty() ? "" : fmt::format(" ({})", setting.origin), text.error().message());
      }
      resolved.value += setting.value.substr(copied, placeholder.position - copied) + *text;
      copied = placeholder.position + placeholder.text.size();
      resolved.substitutions.push_back({std::string(placeholder.text), *std::move(text)});
    }
    resolved.value += setting.value.substr(copied);
    return resolved;
  }

 private:
  std::optional<std::string> given(const std::string& key) const {
    const auto found = given_.find(key);
    if (found == given_.end()) return std::nullopt;
    return std::string(trim(found->second));
  }

  io::Path located(std::string_view path) const {
    return sources_.locate ? sources_.locate(io::Path(path)) : io::Path(path);
  }

  Result<std::string> text_of(const Placeholder& placeholder) {
    const std::string key = fmt::format("config.providers.{}.class", placeholder.provider);
    std::optional<std::string> name = given(key);
    if (!name && placeholder.provider == "env") name = kEnvProviderClass;
    if (!name && placeholder.provider == "file") name = kFileProviderClass;
    if (!name)
      return unresolved("{} is not set; set it to one of Kafka's providers, such as {}", key, kFileProviderClass);
    if (*name == kEnvProviderClass) return from_variable(placeholder);
    if (*name == kFileProviderClass) return from_properties_file(placeholder);
    if (*name == kDirectoryProviderClass) return from_directory(placeholder);
    return unresolved(
        "Cordwood cannot load the Java class {}; use Kafka's EnvVarConfigProvider, FileConfigProvider or "
        "DirectoryConfigProvider",
        *name);
  }

  Result<std::string> from_variable(const Placeholder& placeholder) const {
    if (!placeholder.path.empty()) {
      return unresolved("this provider takes no path and no default value; write ${{{}:NAME}}", placeholder.provider);
    }
    const std::string key = fmt::format("config.providers.{}.param.allowlist.pattern", placeholder.provider);
    if (const std::optional<std::string> allowlist = given(key)) {
      const auto pattern = Re2jPattern::parse(*allowlist);
      if (!pattern) return unresolved("{} is invalid ({}); correct it", key, pattern.error().message());
      const ManualClock no_deadline;
      const auto matches = pattern->select({&placeholder.key, 1}, no_deadline);
      if (!matches || matches->empty()) return unresolved("{} does not allow this variable; extend the pattern", key);
    }
    std::optional<std::string> value = sources_.variable(placeholder.key);
    if (!value)
      return unresolved("the environment variable {} is not set; set it, or write the value itself", placeholder.key);
    return *std::move(value);
  }

  // Kafka compares real paths, so neither ".." nor a symbolic link leads out of an allowed directory.
  Result<void> check_allowed(const Placeholder& placeholder, const io::Path& file) const {
    const std::string key = fmt::format("config.providers.{}.param.allowed.paths", placeholder.provider);
    const std::vector<std::string> allowed = split_list(given(key).value_or(""));
    if (allowed.empty()) return {};
    const io::Path real_file = TRY(sources_.files.canonical(located(file)));
    bool is_allowed = false;
    for (const std::string& path : allowed) {
      const Result<io::Path> real = sources_.files.canonical(located(path));
      if (!path.starts_with('/') || !real)
        return unresolved("{} in {} must be an absolute path that exists", path, key);
      is_allowed = is_allowed || *real == "/" || real_file == *real || real_file.starts_with(*real + "/");
    }
    if (!is_allowed) return unresolved("{} does not include {}; add it", key, file);
    return {};
  }

  // A file is read once, because it may be a pipe.
  Result<std::string> content_of(const io::Path& file) {
    if (const auto known = contents_.find(file); known != contents_.end()) return known->second;
    const Result<ByteVector> bytes = io::read_file(sources_.files, located(file), kMaxProviderFileSize);
    if (!bytes) return unresolved("{}; check the path and its permissions", bytes.error().message());
    return contents_[file] = std::string(as_text(*bytes));
  }

  Result<std::string> from_properties_file(const Placeholder& placeholder) {
    if (placeholder.path.empty()) {
      return unresolved("this provider needs a properties file and a key; write ${{{}:PATH:KEY}}",
                        placeholder.provider);
    }
    const io::Path file(placeholder.path);
    TRY(check_allowed(placeholder, file));
    const std::string content = TRY(content_of(file));
    const Result<std::vector<Property>> properties = read_properties(content);
    // The parser's message could quote the file.
    if (!properties)
      return unresolved("{} is not a valid properties file; check its encoding and its \\u escapes", file);
    const auto last = std::ranges::find(properties->rbegin(), properties->rend(), placeholder.key, &Property::key);
    if (last == properties->rend())
      return unresolved("{0} has no key '{1}'; add a line {1}=VALUE", file, placeholder.key);
    return last->value;
  }

  Result<std::string> from_directory(const Placeholder& placeholder) {
    if (placeholder.path.empty() || placeholder.key.contains('/')) {
      return unresolved("this provider needs a directory and the name of a file in it; write ${{{}:DIRECTORY:FILE}}",
                        placeholder.provider);
    }
    TRY(check_allowed(placeholder, io::Path(placeholder.path)));
    return content_of(io::join(placeholder.path, placeholder.key));
  }

  const ProviderSources& sources_;
  std::map<std::string, std::string> given_;
  std::map<io::Path, std::string> contents_;
};

}  // namespace

std::optional<std::string> process_variable(std::string_view name) {
  const char* value = std::getenv(std::string(name).c_str());
  if (value == nullptr) return std::nullopt;
  return value;
}

Result<void> resolve_placeholders(std::vector<Setting>& settings, const ProviderSources& sources) {
  PlaceholderResolver resolver(settings, sources);
  std::set<std::string> seen;
  for (auto setting = settings.rbegin(); setting != settings.rend(); ++setting) {
    if (!seen.insert(setting->key).second || setting->key.starts_with("config.providers")) continue;
    Result<Setting> resolved = resolver.resolve(*setting);
    const BrokerKey* key = find_broker_key(setting->key);
    if (resolved) {
      *setting = *std::move(resolved);
    } else if (key != nullptr && key->effect != Effect::ignored) {
      return resolved.error();
    }
  }
  return {};
}

}  // namespace cordwood::broker::configs
