// The variables with which the apache/kafka image names key stores and password files in /etc/kafka/secrets.
#pragma once

#include <string_view>

#include "base/result.h"
#include "io/file_system.h"
#include "server/settings/setting_list.h"
#include "server/settings/variables.h"

namespace cordwood::server {

// Whether `name` is one of them, such as KAFKA_SSL_KEYSTORE_FILENAME or KAFKA_SSL_KEY_CREDENTIALS.
bool is_secret_file_variable(std::string_view name);

// Adds the store locations and passwords, unless no listener is secured. --override takes precedence. So does a
// variable for the setting itself, except where the script of the apache/kafka image would replace it. Fails if a
// password file cannot be read. A trust store that nothing needs may be missing.
Result<void> add_secret_files(io::FileSystem& files, const Variables& variables, SettingList& settings);

}  // namespace cordwood::server
