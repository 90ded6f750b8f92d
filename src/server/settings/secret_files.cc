#include "server/settings/secret_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/text/strings.h"
#include "broker/configs/security/security_settings.h"

namespace cordwood::server {
namespace {

constexpr const char* kSecretsDirectory = "/etc/kafka/secrets";
constexpr ByteCount kMaxPasswordFileSize{64 * KiB};

struct SecretFileVariable {
  std::string_view name;
  std::string_view key;
  bool is_password;  // the setting gets the content of the file instead of its path

  bool is_for_trust_store() const { return key.starts_with("ssl.truststore."); }
};
constexpr SecretFileVariable kSecretFileVariables[] = {
    {"KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location", false},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password", true},
    {"KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password", true},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location", false},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password", true},
};

// Returns the first line, without a byte order mark.
Result<std::string> read_password_file(io::FileSystem& files, const io::Path& path, std::string_view variable) {
  const Result<ByteVector> bytes = io::read_file(files, path, kMaxPasswordFileSize);
  // The path stays out of the message, because the variable is easily mistaken for the password itself.
  if (!bytes) {
    return Error{bytes.error().code,
                 fmt::format("cannot read the file that {} names; it must be a readable file in {} that holds the "
                             "password",
                             variable, kSecretsDirectory)};
  }
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  std::string_view text = as_text(*bytes);
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  return std::string(java_trimmed(text.substr(0, text.find_first_of("\r\n"))));
}

std::optional<io::Path> secret_path(const Variables& variables, std::string_view name) {
  const std::string file(java_trimmed(find_variable(variables, name).value_or("")));
  if (file.empty()) return std::nullopt;
  return file.starts_with('/') ? file : io::join(kSecretsDirectory, file);
}

bool asks_for_certificates(std::string_view client_auth) {
  return to_ascii_lower(client_auth).contains("requ");
}

// A broker needs its trust store to check clients, and to check the other nodes of a cluster.
bool needs_trust_store(const std::map<std::string, std::string>& given) {
  return std::ranges::any_of(given, [](const auto& setting) {
    const auto& [key, value] = setting;
    return (key.ends_with("ssl.client.auth") && asks_for_certificates(value)) ||
           (key == "process.roles" && !value.contains("controller"));
  });
}

bool has_trust_store_files(io::FileSystem& files, const Variables& variables) {
  return std::ranges::all_of(kSecretFileVariables, [&](const SecretFileVariable& variable) {
    const std::optional<io::Path> path = secret_path(variables, variable.name);
    return !variable.is_for_trust_store() || !path || files.status(*path).has_value();
  });
}

}  // namespace

bool is_secret_file_variable(std::string_view name) {
  return std::ranges::count(kSecretFileVariables, name, &SecretFileVariable::name) > 0;
}

Result<void> add_secret_files(io::FileSystem& files, const Variables& variables, SettingList& settings) {
  std::map<std::string, std::string> given;
  for (const broker::Setting& setting : settings) given[setting.key] = setting.value;
  if (!broker::configs::has_secured_listener(given)) return {};
  // These are the conditions under which the script of the apache/kafka image reads the variables.
  const bool script_runs = find_variable(variables, "KAFKA_ADVERTISED_LISTENERS").value_or("").contains("SSL://");
  const bool script_trusts = asks_for_certificates(find_variable(variables, "KAFKA_SSL_CLIENT_AUTH").value_or(""));
  // A store that nothing needs yet is still used if it exists. Otherwise a dynamic ssl.client.auth would admit the
  // certificates of all public CAs.
  const bool uses_trust_store = needs_trust_store(given) || has_trust_store_files(files, variables);

  for (const SecretFileVariable& variable : kSecretFileVariables) {
    const std::optional<io::Path> path = secret_path(variables, variable.name);
    if (!path || (variable.is_for_trust_store() && !uses_trust_store)) continue;
    if (const broker::Setting* present = find_setting(settings, variable.key)) {
      if (present->origin == kOverrideOrigin || present->origin.starts_with(kBrokerOverrideOrigin)) continue;
      const bool setting_wins =
          script_runs ? variable.is_for_trust_store() && !script_trusts : present->origin.starts_with("KAFKA_");
      if (setting_wins && !present->value.empty()) continue;
    }
    std::string value = variable.is_password ? TRY(read_password_file(files, *path, variable.name)) : *path;
    settings.push_back({std::string(variable.key), std::move(value), std::string(variable.name)});
  }
  return {};
}

}  // namespace cordwood::server
