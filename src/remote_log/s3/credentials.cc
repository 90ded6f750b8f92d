#include "remote_log/s3/credentials.h"

#include <algorithm>
#include <chrono>

namespace cordwood::remote_log::s3 {
namespace {

constexpr DurationMs kCredentialRetryPause{10'000};

}  // namespace

bool AwsCredentials::appear_in(std::string_view text) const {
  const auto appears = [text](std::string_view secret) { return !secret.empty() && text.contains(secret); };
  return appears(access_key_id) || appears(secret_access_key) || appears(session_token);
}

bool AwsCredentials::are_well_formed() const {
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  return !access_key_id.empty() && !secret_access_key.empty() && std::ranges::all_of(access_key_id, is_visible) &&
         std::ranges::all_of(session_token, is_visible);
}

Result<AwsCredentials> CredentialCache::current(const security::HttpTimeouts& timeouts, const std::stop_token& stop) {
  {
    const MutexLock lock(mu_);
    const auto can_go_on = [this] {
      mu_.assert_held();
      return !is_renewing_ || has_valid();
    };
    if (!renewed_.wait_for(mu_, stop, std::chrono::nanoseconds(to_ns(timeouts.total).value), can_go_on)) {
      if (stop.stop_requested()) return Error{Errc::closed, "the request was cancelled"};
      return Error{Errc::io, "the credentials were not renewed in time"};
    }
    if (is_renewing_ || (has_valid() && clock_.monotonic() < renewal_)) return *credentials_;
    is_renewing_ = true;
  }
  const MonotonicNs start = clock_.monotonic();
  return finish_renewal(load_(timeouts, stop), start);
}

Result<AwsCredentials> CredentialCache::finish_renewal(const Result<CredentialLease>& lease, MonotonicNs start) {
  AwsCredentials previous;
  {
    const MutexLock lock(mu_);
    is_renewing_ = false;
    renewed_.notify_all();
    if (lease) {
      credentials_ = lease->credentials;
      renewal_ = start + to_ns(lease->renew_after);
      expiry_ = start + to_ns(lease->lifetime);
      has_warned_ = false;
      return lease->credentials;
    }
    if (lease.error().code == Errc::closed || !has_valid()) return lease.error();
    renewal_ = clock_.monotonic() + to_ns(kCredentialRetryPause);
    previous = *credentials_;
    if (std::exchange(has_warned_, true)) return previous;
  }
  logger_.warn("cannot renew the credentials for S3, so the previous ones stay in use: {}", lease.error().message());
  return previous;
}

void CredentialCache::reject(const AwsCredentials& rejected) {
  const MutexLock lock(mu_);
  if (credentials_ == rejected) renewal_ = clock_.monotonic();
}

}  // namespace cordwood::remote_log::s3
