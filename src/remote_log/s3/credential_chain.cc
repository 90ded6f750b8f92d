#include "remote_log/s3/credential_chain.h"

#include <fmt/format.h>

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/text/log_escape.h"
#include "base/text/properties.h"
#include "remote_log/s3/aws_sources.h"
#include "remote_log/s3/s3_keys.h"
#include "remote_log/s3/web_identity.h"
#include "security/oauth/provider_endpoint.h"

namespace cordwood::remote_log::s3 {
namespace {

constexpr DurationMs kKeyFileRereadInterval{10'000};
constexpr std::string_view kSupportedCredentials = "give an access key or a web identity token instead";

struct AccessKeyNames {
  std::string_view id;
  std::string_view secret;
  std::string_view token;

  bool are_given_in(const security::Settings& sources) const { return first_given(sources, {id, secret}).has_value(); }
};
constexpr AccessKeyNames kKeyInSettings{kAccessKeyIdKey, kSecretAccessKeyKey, kSessionTokenKey};
constexpr AccessKeyNames kKeyInVariables{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"};
constexpr AccessKeyNames kKeyInProfile{"aws_access_key_id", "aws_secret_access_key", "aws_session_token"};

Result<AwsCredentials> read_access_key(const security::Settings& sources, const AccessKeyNames& names) {
  if (!names.are_given_in(sources)) {
    return Error{Errc::invalid, fmt::format("{} and {} are not set", names.id, names.secret)};
  }
  AwsCredentials key{sources.text(names.id), sources.text(names.secret), sources.text(names.token),
                     fmt::format("{} and {}", sources.describe(names.id), sources.describe(names.secret))};
  if (key.access_key_id.empty()) return sources.error(names.secret, fmt::format("{} must be set too", names.id));
  if (key.secret_access_key.empty()) return sources.error(names.id, fmt::format("{} must be set too", names.secret));
  if (!key.session_token.empty()) key.origin += ", and " + sources.describe(names.token);
  if (!key.are_well_formed()) {
    return Error{Errc::invalid, key.origin + ": a value contains a blank or a character that is not ASCII"};
  }
  return key;
}

// Aiven's file has the broker's keys, with or without their prefix.
Result<AwsCredentials> read_aiven_key_file(const std::string& path, io::FileSystem& fs) {
  const std::string text = TRY(security::oauth::read_text_file(fs, path));
  const auto properties = read_properties(text);
  // The parser's message may quote a secret.
  if (!properties) return Error{Errc::invalid, "it has a malformed \\u escape"};
  security::Settings file;
  for (const Property& property : *properties) {
    file.set(property.key, property.value, fmt::format("{} line {}", escape_for_log(path), property.line));
  }
  const auto bare = [](std::string_view key) { return key.substr(kStoragePrefix.size()); };
  return read_access_key(file.with_prefix(kStoragePrefix),
                         {bare(kAccessKeyIdKey), bare(kSecretAccessKeyKey), bare(kSessionTokenKey)});
}

Result<CredentialLoader> loader_of_key(std::function<Result<AwsCredentials>()> read) {
  TRY(read());
  return CredentialLoader([read = std::move(read)](const auto& /*timeouts*/, const auto& /*stop*/) {
    const Result<AwsCredentials> key = read();
    return key ? Result<CredentialLease>(CredentialLease{*key, kKeyFileRereadInterval}) : key.error();
  });
}

Result<CredentialLoader> loader_of_fixed_key(const security::Settings& sources, const AccessKeyNames& names) {
  return loader_of_key([key = read_access_key(sources, names)] { return key; });
}

Result<CredentialLoader> loader_of_aiven_file(const security::Settings& sources, io::FileSystem& fs) {
  if (kKeyInSettings.are_given_in(sources)) {
    return sources.error(kCredentialsFileKey, fmt::format("remove either this setting or {}", kAccessKeyIdKey));
  }
  return loader_of_key([sources, &fs] {
    const std::string path = sources.text(kCredentialsFileKey);
    Result<AwsCredentials> key = read_aiven_key_file(path, fs);
    if (key) return key;
    const std::string why = escape_for_log(fmt::format("cannot use {}: {}", path, key.error().message()));
    return Result<AwsCredentials>(sources.error(kCredentialsFileKey, why));
  });
}

Result<CredentialLoader> loader_of_profile_key(const S3Settings& settings, io::FileSystem& fs) {
  return loader_of_key([settings, &fs]() -> Result<AwsCredentials> {
    const security::Settings sources = TRY(gather_sources(settings, fs));
    return read_access_key(sources, kKeyInProfile);
  });
}

Error unsupported_credentials(const security::Settings& sources, std::string_view key, std::string_view what) {
  return sources.error(key, fmt::format("Cordwood does not support {}; {}", what, kSupportedCredentials),
                       Errc::unsupported);
}

Error missing_credentials(const security::Settings& sources) {
  if (sources.find("credential_process")) {
    return unsupported_credentials(sources, "credential_process", "programs that print credentials");
  }
  if (const auto key =
          first_given(sources, {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI"})) {
    return unsupported_credentials(sources, *key, "the credentials of ECS tasks and EKS Pod Identity");
  }
  return {
      Errc::invalid,
      fmt::format("there are no credentials for S3, and Cordwood does not support instance roles; set {} and {}, "
                  "or {} and {}, or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or add a key to ~/.aws/credentials",
                  kAccessKeyIdKey, kSecretAccessKeyKey, kKeyInVariables.id, kKeyInVariables.secret)};
}

}  // namespace

Result<CredentialLoader> choose_credential_loader(const S3Settings& settings, const security::Settings& sources,
                                                  const S3Config& config, const security::Environment& environment) {
  if (first_given(sources, {kProviderClassKey})) {
    return unsupported_credentials(sources, kProviderClassKey, "Java's credential providers");
  }
  if (first_given(sources, {kCredentialsFileKey})) return loader_of_aiven_file(sources, environment.fs);
  if (kKeyInSettings.are_given_in(sources)) return loader_of_fixed_key(sources, kKeyInSettings);
  if (kKeyInVariables.are_given_in(sources)) return loader_of_fixed_key(sources, kKeyInVariables);
  for (const WebIdentityNames& names :
       {WebIdentityNames{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN", "AWS_ROLE_SESSION_NAME"},
        WebIdentityNames{"web_identity_token_file", "role_arn", "role_session_name"}}) {
    if (first_given(sources, {names.token_file})) return open_web_identity(names, sources, config, environment);
  }
  // The profile's own key would be another identity than the one that it asks for.
  if (first_given(sources, {"role_arn"})) {
    return unsupported_credentials(sources, "role_arn", "assuming a role without web_identity_token_file");
  }
  if (const auto key = first_given(sources, {"sso_account_id", "sso_role_name", "login_session"})) {
    return unsupported_credentials(sources, *key, "single sign-on (SSO)");
  }
  if (kKeyInProfile.are_given_in(sources)) return loader_of_profile_key(settings, environment.fs);
  return missing_credentials(sources);
}

}  // namespace cordwood::remote_log::s3
