#include "remote_log/s3/s3_settings.h"

#include <algorithm>
#include <array>
#include <utility>

#include "remote_log/s3/s3_keys.h"

namespace cordwood::remote_log {

AwsVariables find_aws_variables(const std::function<std::optional<std::string>(std::string_view name)>& variable) {
  static constexpr std::array kNames{"AWS_ACCESS_KEY_ID",
                                     "AWS_CA_BUNDLE",
                                     "AWS_CONFIG_FILE",
                                     "AWS_CONTAINER_CREDENTIALS_FULL_URI",
                                     "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
                                     "AWS_DEFAULT_PROFILE",
                                     "AWS_DEFAULT_REGION",
                                     "AWS_ENDPOINT_URL",
                                     "AWS_ENDPOINT_URL_S3",
                                     "AWS_ENDPOINT_URL_STS",
                                     "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS",
                                     "AWS_MAX_ATTEMPTS",
                                     "AWS_PROFILE",
                                     "AWS_REGION",
                                     "AWS_ROLE_ARN",
                                     "AWS_ROLE_SESSION_NAME",
                                     "AWS_SECRET_ACCESS_KEY",
                                     "AWS_SESSION_TOKEN",
                                     "AWS_SHARED_CREDENTIALS_FILE",
                                     "AWS_USE_DUALSTACK_ENDPOINT",
                                     "AWS_USE_FIPS_ENDPOINT",
                                     "AWS_WEB_IDENTITY_TOKEN_FILE",
                                     "HOME"};
  AwsVariables found;
  for (const char* name : kNames) {
    if (std::optional<std::string> value = variable(name)) found.emplace(name, *std::move(value));
  }
  return found;
}

bool is_s3_setting(std::string_view key) {
  using namespace s3;
  static constexpr std::array kKeys{kS3BucketKey,      kRegionKey,           kEndpointKey,     kPathStyleKey,
                                    kStorageClassKey,  kPartSizeKey,         kCallTimeoutKey,  kAttemptTimeoutKey,
                                    kAccessKeyIdKey,   kSecretAccessKeyKey,  kSessionTokenKey, kCredentialsFileKey,
                                    kProviderClassKey, kCertificateCheckKey, kChecksumCheckKey};
  return std::ranges::find(kKeys, key) != kKeys.end();
}

}  // namespace cordwood::remote_log
