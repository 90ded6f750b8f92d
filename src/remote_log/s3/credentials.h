// AWS credentials, and a cache that renews them when they are used. It has no thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/result.h"
#include "security/http/http_pool.h"

namespace cordwood::remote_log::s3 {

struct AwsCredentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;  // empty for a permanent key
  std::string origin;         // the settings to name if the credentials are rejected

  // Whether `text` shows one of the three values, which are all secret.
  bool appear_in(std::string_view text) const;
  // Whether the values fit into a request.
  bool are_well_formed() const;
  bool operator==(const AwsCredentials&) const = default;
};

struct CredentialLease {
  AwsCredentials credentials;
  DurationMs renew_after;
  DurationMs lifetime{INT64_MAX};
};

// Gets credentials from their source. Errors: io if it is worth another attempt, closed, and otherwise invalid.
using CredentialLoader =
    std::function<Result<CredentialLease>(const security::HttpTimeouts& timeouts, const std::stop_token& stop)>;

// If a renewal fails, the previous credentials are used until they expire.
// Thread safety: safe for all threads. The loader runs on one thread at a time, and under no lock.
class CredentialCache {
 public:
  // `clock` and `logger` must outlive the cache.
  CredentialCache(CredentialLoader load, const Clock& clock, Logger& logger)
      : load_(std::move(load)), clock_(clock), logger_(logger) {}

  // Runs the loader if that is due. Waits for another thread's run only if there are no valid credentials.
  Result<AwsCredentials> current(const security::HttpTimeouts& timeouts, const std::stop_token& stop) EXCLUDES(mu_);
  // Makes a renewal due, unless `rejected` has been replaced already.
  void reject(const AwsCredentials& rejected) EXCLUDES(mu_);

 private:
  bool has_valid() const REQUIRES(mu_) { return credentials_ && clock_.monotonic() < expiry_; }
  Result<AwsCredentials> finish_renewal(const Result<CredentialLease>& lease, MonotonicNs start) EXCLUDES(mu_);

  const CredentialLoader load_;
  const Clock& clock_;
  Logger& logger_;

  Mutex mu_;
  ConditionVariable renewed_;
  std::optional<AwsCredentials> credentials_ GUARDED_BY(mu_);
  MonotonicNs renewal_ GUARDED_BY(mu_);
  MonotonicNs expiry_ GUARDED_BY(mu_);
  bool is_renewing_ GUARDED_BY(mu_) = false;
  bool has_warned_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::remote_log::s3
