// The ObjectStore of an S3 bucket. Keys are relative to the bucket, and location() is "s3://BUCKET".
//
// It contacts only its S3 endpoint and, for a web identity, its STS endpoint. It follows no redirect.
#pragma once

#include <memory>

#include "base/result.h"
#include "remote_log/s3/s3_settings.h"
#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log {

// Checks the settings and reads the local files that they name. It uses no network and starts no thread.
// Fails with Errc::invalid or Errc::unsupported, and a message that names the setting and contains no secret.
Result<std::unique_ptr<ObjectStore>> open_s3_store(const S3Settings& settings, const StoreEnvironment& environment);

}  // namespace cordwood::remote_log
