// The names of the S3 store's settings, which are those of Aiven's plugin.
#pragma once

#include <string_view>

namespace cordwood::remote_log::s3 {

inline constexpr std::string_view kStoragePrefix = "rsm.config.storage.";

inline constexpr std::string_view kRegionKey = "rsm.config.storage.s3.region";
inline constexpr std::string_view kEndpointKey = "rsm.config.storage.s3.endpoint.url";
inline constexpr std::string_view kPathStyleKey = "rsm.config.storage.s3.path.style.access.enabled";
inline constexpr std::string_view kStorageClassKey = "rsm.config.storage.s3.storage.class";
inline constexpr std::string_view kPartSizeKey = "rsm.config.storage.s3.multipart.upload.part.size";
inline constexpr std::string_view kCallTimeoutKey = "rsm.config.storage.s3.api.call.timeout";
inline constexpr std::string_view kAttemptTimeoutKey = "rsm.config.storage.s3.api.call.attempt.timeout";

inline constexpr std::string_view kAccessKeyIdKey = "rsm.config.storage.aws.access.key.id";
inline constexpr std::string_view kSecretAccessKeyKey = "rsm.config.storage.aws.secret.access.key";
inline constexpr std::string_view kSessionTokenKey = "rsm.config.storage.aws.session.token";
inline constexpr std::string_view kCredentialsFileKey = "rsm.config.storage.aws.credentials.file";
inline constexpr std::string_view kProviderClassKey = "rsm.config.storage.aws.credentials.provider.class";
inline constexpr std::string_view kCertificateCheckKey = "rsm.config.storage.aws.certificate.check.enabled";
// It has no effect, because the server is always asked to verify uploads.
inline constexpr std::string_view kChecksumCheckKey = "rsm.config.storage.aws.checksum.check.enabled";

}  // namespace cordwood::remote_log::s3
