#include "server/settings/secret_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>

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

}  // namespace

bool is_secret_file_variable(std::string_view name) {
  return std::ranges::count(kSecretFileVariables, name, &SecretFileVariable::name) > 0;
}

Result<void> add_secret_files(io::FileSystem& files, const Variables& variables, SettingList& settings) {
  std::map<std::string, std::string> given;
  for (const broker::Setting& setting : settings) given[setting.key] = setting.value;
  for (const auto& [name, key, is_password] : kSecretFileVariables) {
    const std::string file(java_trimmed(find_variable(variables, name).value_or("")));
    if (file.empty() || !broker::configs::has_secured_listener(given)) continue;
    const broker::Setting* present = find_setting(settings, key);
    if (present != nullptr && (present->origin.starts_with("KAFKA_") || present->origin == kOverrideOrigin)) continue;
    const io::Path path = file.starts_with('/') ? file : io::join(kSecretsDirectory, file);
    std::string value = is_password ? TRY(read_password_file(files, path, name)) : path;
    settings.push_back({std::string(key), std::move(value), std::string(name)});
  }
  return {};
}

}  // namespace cordwood::server
