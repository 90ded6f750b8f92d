#include "decoding/settings.h"

#include <fmt/format.h>

#include <charconv>
#include <cstddef>
#include <utility>

#include "base/text/base64.h"

namespace cordwood::decoding {
namespace {

constexpr std::string_view kRegistryPrefix = "schema.registry.";
constexpr std::string_view kRegistryUrlKey = "schema.registry.url";
constexpr std::string_view kRegistryTlsPrefix = "schema.registry.ssl.";
constexpr std::string_view kUserInfoKey = "basic.auth.user.info";
constexpr std::string_view kCredentialsSourceKey = "basic.auth.credentials.source";
constexpr std::string_view kConnectTimeoutKey = "http.connect.timeout.ms";
constexpr std::string_view kReadTimeoutKey = "http.read.timeout.ms";
constexpr std::string_view kSchemasTopicKey = "schemas.topic";
constexpr std::string_view kSchemaFilesKey = "schema.files";

// A key such as "value.format" or "topic.eu.orders.key.schema.file".
struct PartKey {
  std::string_view topic;  // empty for all topics
  Part part;
  std::string_view setting;
};

std::optional<PartKey> parse_part_key(std::string_view key) {
  constexpr std::string_view kTopicPrefix = "topic.";
  for (const Part part : {Part::key, Part::value}) {
    for (const std::string_view setting : {"format", "schema.file", "message"}) {
      const std::string ending = fmt::format(".{}.{}", part_name(part), setting);
      if (key == ending.substr(1)) return PartKey{"", part, setting};
      const std::size_t fixed_size = kTopicPrefix.size() + ending.size();
      if (key.size() > fixed_size && key.starts_with(kTopicPrefix) && key.ends_with(ending)) {
        return PartKey{key.substr(kTopicPrefix.size(), key.size() - fixed_size), part, setting};
      }
    }
  }
  return std::nullopt;
}

Result<void> read_part_setting(const security::Settings& properties, const std::string& key, DecodingSettings& into) {
  const std::optional<PartKey> parsed = parse_part_key(key);
  const std::string value = properties.text(key);
  if (!parsed || value.empty()) return {};
  auto& parts = parsed->topic.empty() ? into.all_topics : into.topics[std::string(parsed->topic)];
  PartSettings& settings = parts[static_cast<std::size_t>(parsed->part)];
  if (parsed->setting == "format") {
    const Result<Format> format = parse_format(value);
    if (!format) return properties.error(key, format.error().what);
    settings.format = *format;
  } else {
    (parsed->setting == "message" ? settings.message : settings.schema_file) = value;
  }
  return {};
}

std::string percent_decoded(std::string_view text) {
  std::string decoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char* const at = text.data() + i;
    std::uint8_t byte = 0;
    const bool is_escape = *at == '%' && i + 2 < text.size() && std::from_chars(at + 1, at + 3, byte, 16).ptr == at + 3;
    decoded += is_escape ? static_cast<char>(byte) : *at;
    if (is_escape) i += 2;
  }
  return decoded;
}

struct RegistryAddress {
  security::Url url;
  std::string user_info;
};

// The errors quote nothing, because any part of a malformed URL may belong to the password.
Result<RegistryAddress> parse_registry_url(std::string_view text) {
  const std::size_t scheme_end = text.find("://");
  Error not_http{Errc::invalid, "each URL must start with https:// or http://; write a comma in a password as %2C"};
  if (scheme_end == std::string_view::npos) return not_http;
  const std::string_view rest = text.substr(scheme_end + 3);
  const std::size_t at = rest.rfind('@');
  if (rest.find_first_of("?#") != std::string_view::npos || (at != std::string_view::npos && rest.find('/') < at)) {
    return Error{Errc::invalid, "the URL must have no query, and a password must have /, ? and # percent-encoded"};
  }
  RegistryAddress address{.url = TRY(security::Url::parse(text))};
  if (address.url.scheme == security::Url::Scheme::file) return not_http;
  while (address.url.target.ends_with('/')) address.url.target.pop_back();
  if (at != std::string_view::npos) address.user_info = percent_decoded(rest.substr(0, at));
  return address;
}

Result<std::vector<RegistrySettings::Server>> read_registry_servers(const security::Settings& properties) {
  const std::string source = properties.text(kCredentialsSourceKey);
  if (!source.empty() && source != "URL" && source != "USER_INFO") {
    return properties.error(kCredentialsSourceKey, "use URL or USER_INFO");
  }
  const std::string user_info = properties.text(kUserInfoKey);
  if ((source == "USER_INFO" || !user_info.empty()) && !user_info.contains(':')) {
    return properties.error(kUserInfoKey, "the value must have the form user:password");
  }
  std::vector<RegistrySettings::Server> servers;
  for (const std::string& text : properties.list(kRegistryUrlKey)) {
    Result<RegistryAddress> address = parse_registry_url(text);
    if (!address) return properties.error(kRegistryUrlKey, address.error().what);
    const bool uses_url = source == "URL" || (source.empty() && !address->user_info.empty());
    const std::string& credentials = uses_url ? address->user_info : user_info;
    servers.push_back(
        {std::move(address->url), credentials.empty() ? "" : "Basic " + to_base64(as_bytes(credentials))});
  }
  return servers;
}

Result<DurationMs> read_registry_timeout(const security::Settings& properties, std::string_view key,
                                         DurationMs fallback) {
  constexpr std::int64_t kMaxTimeoutMs = 600'000;
  const std::int64_t value = TRY(properties.number(key, fallback.value));
  if (value < 1 || value > kMaxTimeoutMs) {
    return properties.error(key, fmt::format("the value must be between 1 and {}", kMaxTimeoutMs));
  }
  return DurationMs{value};
}

Result<security::Settings> read_registry_tls(const security::Settings& properties) {
  constexpr std::string_view kAuthoritiesKey = "ssl.ca.location";
  security::Settings tls = properties.starting_with(kRegistryTlsPrefix).with_prefix(kRegistryPrefix);
  const std::string authorities = tls.text(kAuthoritiesKey);
  if (authorities.empty()) return tls;
  if (tls.find("ssl.truststore.location")) {
    return tls.error(kAuthoritiesKey, tls.describe("ssl.truststore.location") + " is set too; remove one of them");
  }
  const std::string origin = "from " + tls.describe(kAuthoritiesKey);
  tls.set("ssl.truststore.type", "PEM", origin);
  tls.set("ssl.truststore.location", authorities, origin);
  return tls;
}

Result<RegistrySettings> read_registry_settings(const security::Settings& own) {
  const security::Settings properties = own.with_prefix(kRegistryPrefix);
  RegistrySettings registry;
  registry.servers = TRY(read_registry_servers(properties));
  registry.tls = TRY(read_registry_tls(properties));
  registry.connect_timeout = TRY(read_registry_timeout(properties, kConnectTimeoutKey, registry.connect_timeout));
  registry.read_timeout = TRY(read_registry_timeout(properties, kReadTimeoutKey, registry.read_timeout));
  return registry;
}

}  // namespace

Result<DecodingSettings> DecodingSettings::parse(const security::Settings& properties, std::string_view prefix) {
  const security::Settings own = properties.starting_with(prefix).with_prefix(prefix);
  DecodingSettings settings;
  settings.registry = TRY(read_registry_settings(own));
  settings.schemas_topic = own.text(kSchemasTopicKey, settings.registry.servers.empty() ? settings.schemas_topic : "");
  settings.schema_files = own.list(kSchemaFilesKey);
  for (const std::string& key : own.keys()) TRY(read_part_setting(own, key, settings));
  return settings;
}

PartSettings DecodingSettings::of(std::string_view topic, Part part) const {
  const PartSettings& general = all_topics[static_cast<std::size_t>(part)];
  const auto found = topics.find(topic);
  if (found == topics.end()) return general;
  PartSettings own = found->second[static_cast<std::size_t>(part)];
  if (!own.schema_file.empty()) return own;  // the general format and message describe other payloads
  own.schema_file = general.schema_file;
  if (!own.format) own.format = general.format;
  if (own.message.empty()) own.message = general.message;
  return own;
}

bool is_decoding_setting(std::string_view name) {
  if (name == kRegistryUrlKey || name == kSchemasTopicKey || name == kSchemaFilesKey) return true;
  if (name.starts_with(kRegistryTlsPrefix) || parse_part_key(name)) return true;
  if (name.starts_with(kRegistryPrefix)) name.remove_prefix(kRegistryPrefix.size());
  return name == kUserInfoKey || name == kCredentialsSourceKey || name == kConnectTimeoutKey || name == kReadTimeoutKey;
}

}  // namespace cordwood::decoding
