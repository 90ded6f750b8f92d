// Keeps a provider's key set fresh in the background. A failed refresh leaves the old keys in use.
//
// A URL is read every sasl.oauthbearer.jwks.endpoint.refresh.ms. A file is read twice a second, and parsed only if its
// text has changed. A failed refresh is repeated with an exponential backoff.
//
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/executor.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/result.h"
#include "security/oauth/key_set.h"
#include "security/oauth/provider_endpoint.h"

namespace cordwood::security::oauth {

class KeyCache {
 public:
  // The least time between two refreshes that tokens with unknown keys cause.
  static constexpr DurationMs kMinRequestInterval{10'000};

  struct Options {
    std::string source;                         // for messages
    std::function<Result<std::string>()> load;  // returns the key set's text, and may block
    DurationMs refresh_interval;
    Backoff backoff;  // after a failed refresh
  };

  // `executor` runs the refreshes. It must have stopped before the cache is destroyed.
  KeyCache(Options options, Executor& executor, const Clock& clock, Logger& logger);

  // Takes the first key set and schedules the refreshes. Call it once, before the other methods.
  Result<void> start(const std::string& text);

  // See KeySet::verify(). It does not block. An unknown key causes an early refresh, which helps a later login.
  Result<void> verify(const Jwt& token);

 private:
  Result<void> install(const std::string& text);
  void refresh();
  void schedule_by(MonotonicNs deadline) REQUIRES(mu_);

  const Options options_;
  Executor& executor_;
  const Clock& clock_;
  Logger& logger_;

  // After start(), only the executor uses these three.
  std::string text_;
  std::string last_failure_;
  int failures_ = 0;

  Mutex mu_;
  std::shared_ptr<const KeySet> keys_ GUARDED_BY(mu_);
  TimerId timer_ GUARDED_BY(mu_) = 0;
  std::optional<MonotonicNs> next_refresh_ GUARDED_BY(mu_);
  std::optional<MonotonicNs> last_request_ GUARDED_BY(mu_);  // the time of the latest early refresh; it may lie ahead
};

}  // namespace cordwood::security::oauth
