#include "security/config_providers.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/clock.h"
#include "base/regex/re2j_pattern.h"
#include "base/text/properties.h"
#include "base/text/strings.h"

namespace cordwood::security {
namespace {

constexpr std::string_view kEnvProviderClass = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
constexpr std::string_view kFileProviderClass = "org.apache.kafka.common.config.provider.FileConfigProvider";
constexpr std::string_view kDirectoryProviderClass = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
constexpr ByteCount kMaxProviderFileSize{16 * MiB};

template <class... Args>
Error provider_error(fmt::format_string<Args...> text, Args&&... args) {
  return {Errc::invalid, fmt::format(text, std::forward<Args>(args)...)};
}

std::vector<std::string> provider_list(std::string_view text) {
  std::vector<std::string> items;
  if (java_trimmed(text).empty()) return items;
  for (const std::string_view item : split_at(text, ',')) items.emplace_back(java_trimmed(item));
  return items;
}

}  // namespace

std::vector<Placeholder> find_placeholders(const std::map<std::string, std::string>& given, std::string_view value) {
  std::vector<Placeholder> found;
  if (!value.contains("${")) return found;
  const auto declared = given.find("config.providers");
  std::vector<std::string> providers = provider_list(declared == given.end() ? "" : declared->second);
  providers.insert(providers.end(), {"env", "file"});
  for (std::size_t start = value.find("${"); start != std::string_view::npos;) {
    const std::size_t close = value.find('}', start);
    if (close == std::string_view::npos) break;
    const std::string_view inside = value.substr(start + 2, close - start - 2);
    const std::size_t colon = inside.find(':');
    if (colon != std::string_view::npos && std::ranges::count(providers, inside.substr(0, colon)) > 0) {
      Placeholder placeholder{
          start, value.substr(start, close + 1 - start), inside.substr(0, colon), {}, inside.substr(colon + 1)};
      if (const std::size_t second = placeholder.key.find(':'); second != std::string_view::npos) {
        placeholder.path = placeholder.key.substr(0, second);
        placeholder.key.remove_prefix(second + 1);
      }
      found.push_back(placeholder);
    }
    start = value.find("${", close);
  }
  return found;
}

std::optional<std::string> ConfigProviders::given(const std::string& key) const {
  const auto found = given_.find(key);
  if (found == given_.end()) return std::nullopt;
  return std::string(java_trimmed(found->second));
}

io::Path ConfigProviders::located(std::string_view path) const {
  return sources_.locate ? sources_.locate(io::Path(path)) : io::Path(path);
}

Result<std::string> ConfigProviders::text_of(const Placeholder& placeholder) {
  const std::string key = fmt::format("config.providers.{}.class", placeholder.provider);
  std::optional<std::string> name = given(key);
  if (!name && placeholder.provider == "env") name = kEnvProviderClass;
  if (!name && placeholder.provider == "file") name = kFileProviderClass;
  if (!name)
    return provider_error("{} is not set; set it to one of Kafka's providers, such as {}", key, kFileProviderClass);
  if (*name == kEnvProviderClass) return from_variable(placeholder);
  if (*name == kFileProviderClass) return from_properties_file(placeholder);
  if (*name == kDirectoryProviderClass) return from_directory(placeholder);
  return provider_error(
      "Cordwood cannot load the Java class {}; use Kafka's EnvVarConfigProvider, FileConfigProvider or "
      "DirectoryConfigProvider",
      *name);
}

Result<std::string> ConfigProviders::from_variable(const Placeholder& placeholder) const {
  if (!placeholder.path.empty()) {
    return provider_error("this provider takes no path and no default value; write ${{{}:NAME}}", placeholder.provider);
  }
  const std::string key = fmt::format("config.providers.{}.param.allowlist.pattern", placeholder.provider);
  if (const std::optional<std::string> allowlist = given(key)) {
    const auto pattern = Re2jPattern::parse(*allowlist);
    if (!pattern) return provider_error("{} is invalid ({}); correct it", key, pattern.error().message());
    const ManualClock no_deadline;
    const auto matches = pattern->select({&placeholder.key, 1}, no_deadline);
    if (!matches || matches->empty()) return provider_error("{} does not allow this variable; extend the pattern", key);
  }
  std::optional<std::string> value = sources_.variable(placeholder.key);
  if (!value)
    return provider_error("the environment variable {} is not set; set it, or write the value itself", placeholder.key);
  return *std::move(value);
}

// Kafka compares real paths, so neither ".." nor a symbolic link leads out of an allowed directory.
Result<void> ConfigProviders::check_allowed(const Placeholder& placeholder, const io::Path& file) const {
  const std::string key = fmt::format("config.providers.{}.param.allowed.paths", placeholder.provider);
  const std::vector<std::string> allowed = provider_list(given(key).value_or(""));
  if (allowed.empty()) return {};
  const io::Path real_file = TRY(sources_.files.canonical(located(file)));
  bool is_allowed = false;
  for (const std::string& path : allowed) {
    const Result<io::Path> real = sources_.files.canonical(located(path));
    if (!path.starts_with('/') || !real)
      return provider_error("{} in {} must be an absolute path that exists", path, key);
    is_allowed = is_allowed || *real == "/" || real_file == *real || real_file.starts_with(*real + "/");
  }
  if (!is_allowed) return provider_error("{} does not include {}; add it", key, file);
  return {};
}

// A file is read once, because it may be a pipe.
Result<std::string> ConfigProviders::content_of(const io::Path& file) {
  if (const auto known = contents_.find(file); known != contents_.end()) return known->second;
  const Result<ByteVector> bytes = io::read_file(sources_.files, located(file), kMaxProviderFileSize);
  if (!bytes) return provider_error("{}; check the path and its permissions", bytes.error().message());
  return contents_[file] = std::string(as_text(*bytes));
}

Result<std::string> ConfigProviders::from_properties_file(const Placeholder& placeholder) {
  if (placeholder.path.empty()) {
    return provider_error("this provider needs a properties file and a key; write ${{{}:PATH:KEY}}",
                          placeholder.provider);
  }
  const io::Path file(placeholder.path);
  TRY(check_allowed(placeholder, file));
  const std::string content = TRY(content_of(file));
  const Result<std::vector<Property>> properties = read_properties(content);
  // The parser's message could quote the file.
  if (!properties)
    return provider_error("{} is not a valid properties file; check its encoding and its \\u escapes", file);
  const auto last = std::ranges::find(properties->rbegin(), properties->rend(), placeholder.key, &Property::key);
  if (last == properties->rend())
    return provider_error("{0} has no key '{1}'; add a line {1}=VALUE", file, placeholder.key);
  return last->value;
}

Result<std::string> ConfigProviders::from_directory(const Placeholder& placeholder) {
  if (placeholder.path.empty() || placeholder.key.contains('/')) {
    return provider_error("this provider needs a directory and the name of a file in it; write ${{{}:DIRECTORY:FILE}}",
                          placeholder.provider);
  }
  TRY(check_allowed(placeholder, io::Path(placeholder.path)));
  return content_of(io::join(placeholder.path, placeholder.key));
}

}  // namespace cordwood::security
