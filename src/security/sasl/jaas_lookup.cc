#include "security/sasl/jaas_lookup.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "io/file_system.h"
#include "security/java_options.h"

namespace cordwood::security {
namespace {

constexpr std::string_view kJaasLineKey = "sasl.jaas.config";
constexpr std::string_view kSupportedMechanisms = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER";

struct LoginModule {
  std::string_view mechanism;
  std::string_view name;
};
constexpr std::array<LoginModule, 4> kLoginModules = {{
    {"PLAIN", "org.apache.kafka.common.security.plain.PlainLoginModule"},
    {"SCRAM-SHA-256", "org.apache.kafka.common.security.scram.ScramLoginModule"},
    {"SCRAM-SHA-512", "org.apache.kafka.common.security.scram.ScramLoginModule"},
    {"OAUTHBEARER", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"},
}};

// Empty for a mechanism that is not supported.
std::string_view login_module_of(std::string_view mechanism) {
  const auto* const found = std::ranges::find(kLoginModules, mechanism, &LoginModule::mechanism);
  return found == kLoginModules.end() ? std::string_view() : found->name;
}

// Kafka reads the list of disallowed modules only if there is no list of allowed ones.
Result<void> check_module_lists(const Settings& settings, const JaasEntry& entry) {
  constexpr std::string_view kAllowedKey = "-Dorg.apache.kafka.allowed.login.modules";
  const bool has_allowed = settings.find(kAllowedKey).has_value();
  const std::string_view key = has_allowed ? kAllowedKey : "-Dorg.apache.kafka.disallowed.login.modules";
  if ((std::ranges::count(settings.list(key), entry.module) > 0) == has_allowed) return {};
  return entry.error(fmt::format("{} does not allow {}", settings.describe(key), entry.module));
}

Result<void> check_not_disabled(const Settings& settings, std::string_view mechanism, io::FileSystem& fs) {
  constexpr std::string_view kKey = "jdk.sasl.disabledMechanisms";
  const Settings properties = TRY(read_java_security_properties(settings, fs));
  if (std::ranges::count(properties.list(kKey), mechanism) == 0) return {};
  return properties.error(kKey, fmt::format("it disables {}; choose another SASL mechanism", mechanism));
}

Result<void> check_login_module(const Settings& settings, const JaasEntry& entry) {
  if (std::ranges::find(kLoginModules, entry.module, &LoginModule::name) != kLoginModules.end()) {
    return check_module_lists(settings, entry);
  }
  if (entry.module.ends_with("Krb5LoginModule")) {
    return entry.error(fmt::format("Kerberos is not supported. Use {}", kSupportedMechanisms), Errc::unsupported);
  }
  // Other text in this position could be a misplaced password.
  const std::string shown = entry.module.ends_with("Module") ? quote_for_message(entry.module) + " " : "";
  return entry.error(
      fmt::format("the login module {}is not supported, because Cordwood cannot load Java classes. Use {}, "
                  "{} or {}",
                  shown, login_module_of("PLAIN"), login_module_of("SCRAM-SHA-256"), login_module_of("OAUTHBEARER")),
      Errc::unsupported);
}

Result<std::vector<JaasEntry>> jaas_entries_in_setting(const Settings& settings, std::string_view key) {
  Result<std::vector<JaasEntry>> entries = parse_jaas_line(settings.find(key).value_or(""));
  if (!entries) return settings.error(key, entries.error().what);
  if (entries->size() != 1) {
    return settings.error(key, fmt::format("the value has {} login modules, and must have one", entries->size()));
  }
  entries->front().origin = settings.describe(key);
  TRY(check_login_module(settings, entries->front()));
  return entries;
}

// Java accepts a path or a URL, and a second '=' in front of either.
std::string jaas_file_path(const Settings& settings) {
  std::string path = settings.text(kJaasFileKey);
  for (const std::string_view prefix : {"=", "file://", "file:"}) {
    if (path.starts_with(prefix)) path.erase(0, prefix.size());
  }
  return path;
}

// Returns the first of `sections` that has entries, or no entry.
Result<std::vector<JaasEntry>> jaas_entries_in_file(const Settings& settings, const std::vector<std::string>& sections,
                                                    const Environment& environment) {
  const std::string path = jaas_file_path(settings);
  if (path.empty()) return std::vector<JaasEntry>();
  const std::string shown_path = escape_for_log(path);
  const Result<ByteVector> bytes = io::read_file(environment.fs, path, ByteCount{std::int64_t{kMaxJaasBytes}});
  if (!bytes)
    return settings.error(kJaasFileKey, "cannot read the JAAS file: " + escape_for_log(bytes.error().message()));
  const auto property = [&settings](std::string_view name) { return std::optional<std::string>(settings.find(name)); };
  Result<JaasFile> file = parse_jaas_file(as_text(*bytes), property);
  if (!file) return Error{Errc::invalid, fmt::format("JAAS file {} {}", shown_path, file.error().what)};
  for (const std::string& section : sections) {
    std::vector<JaasEntry>& entries = (*file)[section];
    for (JaasEntry& entry : entries) {
      entry.origin = fmt::format("JAAS file {} line {}", shown_path, entry.line);
      TRY(check_login_module(settings, entry));
    }
    if (!entries.empty()) return std::move(entries);
  }
  return std::vector<JaasEntry>();
}

Error missing_jaas(const Settings& settings, std::string_view key, std::string_view mechanism, std::string_view options,
                   std::string_view section) {
  const std::string path = jaas_file_path(settings);
  const std::string file = path.empty() ? fmt::format("a JAAS file, and name that file in {}", kJaasFileKey)
                                        : "the JAAS file " + escape_for_log(path);
  return {Errc::invalid, fmt::format("SASL mechanism {} has no JAAS configuration. Set {}={} required{}; or add a {} "
                                     "section to {}",
                                     mechanism, key, login_module_of(mechanism), options, section, file)};
}

}  // namespace

void add_java_options(Settings& settings, std::string_view options) {
  add_java_variables(settings, {{"KAFKA_OPTS", std::string(options)}});
}

Result<void> check_mechanism(const Settings& settings, std::string_view key, std::string_view mechanism) {
  if (!login_module_of(mechanism).empty()) return {};
  std::string why = fmt::format("the SASL mechanism {} is not supported", quote_for_message(mechanism));
  if (mechanism == "GSSAPI") {
    why = settings.find(key) ? "Kerberos (GSSAPI) is not supported"
                             : "the default is Kerberos (GSSAPI), which is not supported";
  }
  return settings.error(key, fmt::format("{}. Use {}", why, kSupportedMechanisms), Errc::unsupported);
}

Result<JaasEntry> find_client_jaas(const Settings& settings, std::string_view mechanism,
                                   const Environment& environment) {
  TRY(check_not_disabled(settings, mechanism, environment.fs));
  const std::vector<JaasEntry> entries =
      TRY(settings.find(kJaasLineKey) ? jaas_entries_in_setting(settings, kJaasLineKey)
                                      : jaas_entries_in_file(settings, {"KafkaClient"}, environment));
  if (!entries.empty()) return choose_jaas_entry(entries, mechanism);
  const std::string_view options = mechanism == "OAUTHBEARER" ? "" : R"( username="NAME" password="PASSWORD")";
  return missing_jaas(settings, kJaasLineKey, mechanism, options, "KafkaClient");
}

Result<std::vector<JaasEntry>> find_server_jaas(const Settings& settings, std::string_view listener,
                                                std::string_view mechanism, const Environment& environment) {
  TRY(check_not_disabled(settings, mechanism, environment.fs));
  const std::string key = fmt::format("{}.{}", to_ascii_lower(mechanism), kJaasLineKey);
  if (settings.find(key)) return jaas_entries_in_setting(settings, key);
  const std::string lower_listener = to_ascii_lower(listener);
  const std::string full_key = fmt::format("listener.name.{}.{}", lower_listener, key);
  if (settings.find(kJaasLineKey)) {
    environment.logger.warn("{} has no effect on a listener. The setting for {} on listener {} is {}",
                            settings.describe(kJaasLineKey), mechanism, listener, full_key);
  }
  std::vector<JaasEntry> entries =
      TRY(jaas_entries_in_file(settings, {lower_listener + ".KafkaServer", "KafkaServer"}, environment));
  if (!entries.empty()) return entries;
  const std::string_view options = mechanism == "PLAIN" ? R"( user_NAME="PASSWORD")" : "";
  return missing_jaas(settings, full_key, mechanism, options, "KafkaServer");
}

bool is_entry_for(const JaasEntry& entry, std::string_view mechanism) {
  return entry.module == login_module_of(mechanism);
}

Result<JaasEntry> choose_jaas_entry(const std::vector<JaasEntry>& entries, std::string_view mechanism) {
  const JaasEntry* fallback = nullptr;
  const bool needs_password = mechanism != "OAUTHBEARER";
  for (const JaasEntry& entry : entries) {
    const bool is_own = is_entry_for(entry, mechanism);
    if (is_own && (!needs_password || entry.option("username"))) return entry;
    // In Java, PLAIN and SCRAM find the user name and the password in whichever module has them.
    if (needs_password && (entry.option("username") || (is_own && fallback == nullptr))) fallback = &entry;
  }
  if (fallback != nullptr) return *fallback;
  return entries.front().error(
      fmt::format("SASL mechanism {} needs the login module {}", mechanism, login_module_of(mechanism)));
}

Result<void> check_default_class(const Settings& settings, std::string_view key) {
  constexpr std::array<std::string_view, 6> kDefaults = {
      "",
      "org.apache.kafka.common.security.authenticator.AbstractLogin$DefaultLoginCallbackHandler",
      "org.apache.kafka.common.security.authenticator.DefaultLogin",
      "org.apache.kafka.common.security.authenticator.SaslClientCallbackHandler",
      "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler",
      "org.apache.kafka.common.security.scram.internals.ScramServerCallbackHandler",
  };
  const std::string name = settings.text(key);
  if (std::ranges::find(kDefaults, name) != kDefaults.end()) return {};
  // A listener with several mechanisms may have such a class in a setting without the mechanism's prefix.
  if (name.starts_with("org.apache.kafka.common.security.oauthbearer.")) return {};
  return settings.error(
      key, fmt::format("Cordwood cannot load the Java class {}. Remove the setting", quote_for_message(name)),
      Errc::unsupported);
}

}  // namespace cordwood::security
