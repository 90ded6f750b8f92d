// The settings of an S3 store as the user wrote them. open_s3_store() checks them, and fills the gaps from the
// environment variables and from AWS's shared files.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "security/settings.h"

namespace cordwood::remote_log {

inline constexpr std::string_view kS3BucketKey = "rsm.config.storage.s3.bucket.name";

using AwsVariables = std::map<std::string, std::string>;  // by name

struct S3Settings {
  std::string bucket;
  std::string bucket_origin{kS3BucketKey};  // the setting that names the bucket, for messages
  // The keys of Aiven's plugin that start with "rsm.config.storage.s3." or "rsm.config.storage.aws.", and the JVM's
  // "-D" options, which can name a proxy and a trust store. Other keys are ignored, and so is kS3BucketKey.
  security::Settings properties;
  AwsVariables variables;
};

// Returns the variables that are set, of those that the store reads: HOME and several that start with "AWS_".
AwsVariables find_aws_variables(const std::function<std::optional<std::string>(std::string_view name)>& variable);

// Whether `key`, with its prefix "rsm.config.", is a setting of the S3 store.
bool is_s3_setting(std::string_view key);

}  // namespace cordwood::remote_log
