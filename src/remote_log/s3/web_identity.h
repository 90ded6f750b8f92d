// Exchanges the token in a file for temporary credentials, with STS's AssumeRoleWithWebIdentity. Kubernetes replaces
// such a file regularly, so it is read for every exchange.
#pragma once

#include <string_view>

#include "base/result.h"
#include "remote_log/s3/credentials.h"
#include "remote_log/s3/s3_config.h"
#include "security/settings.h"

namespace cordwood::remote_log::s3 {

// The keys of the three values in the sources. They must be string literals.
struct WebIdentityNames {
  std::string_view token_file;
  std::string_view role_arn;
  std::string_view session_name;
};

// Checks the settings and the token file. Only the loader contacts STS.
Result<CredentialLoader> open_web_identity(const WebIdentityNames& names, const security::Settings& sources,
                                           const S3Config& config, const security::Environment& environment);

}  // namespace cordwood::remote_log::s3
