// Gathers every source of the S3 store's configuration into one security::Settings, which remembers their origins.
//
// The names of the sources cannot collide:
//   rsm.config.storage.s3.region   a setting of the broker
//   -Dhttps.proxyHost              an option of the JVM
//   AWS_REGION                     an environment variable
//   region                         a key of the chosen profile in AWS's shared files
//   s3.endpoint_url                a nested key of that profile, or of its `services` section
#pragma once

#include <initializer_list>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "io/file_system.h"
#include "remote_log/s3/s3_settings.h"
#include "security/settings.h"

namespace cordwood::remote_log::s3 {

// Reads the shared files, if they exist. Fails with Errc::invalid if one is malformed, or if neither has the profile
// that AWS_PROFILE names.
Result<security::Settings> gather_sources(const S3Settings& settings, io::FileSystem& fs);

// Returns the first of `keys` whose value is not empty.
std::optional<std::string_view> first_given(const security::Settings& sources,
                                            std::initializer_list<std::string_view> keys);

}  // namespace cordwood::remote_log::s3
