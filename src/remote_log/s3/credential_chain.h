// Chooses the source of the credentials. The first of these that is configured wins:
//
//   1. the keys in the broker's settings, or in Aiven's credentials file
//   2. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
//   3. AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN
//   4. the profile's web identity, or its keys
//
// Files are read again every ten seconds, and after the server has rejected their keys. The SDKs' further sources need
// a metadata address, another program or a JVM, and are errors.
#pragma once

#include "base/result.h"
#include "remote_log/s3/credentials.h"
#include "remote_log/s3/s3_config.h"
#include "remote_log/s3/s3_settings.h"
#include "security/settings.h"

namespace cordwood::remote_log::s3 {

// Checks that the source's files are usable, without any network. `sources` comes from gather_sources(settings).
// Errors are Errc::invalid or Errc::unsupported, and name the setting.
Result<CredentialLoader> choose_credential_loader(const S3Settings& settings, const security::Settings& sources,
                                                  const S3Config& config, const security::Environment& environment);

}  // namespace cordwood::remote_log::s3
