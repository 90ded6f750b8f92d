#include "security/oauth/key_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace cordwood::security::oauth {

KeyCache::KeyCache(Options options, Executor& executor, const Clock& clock, Logger& logger)
    : options_(std::move(options)), executor_(executor), clock_(clock), logger_(logger) {}

Result<void> KeyCache::start(const std::string& text) {
  TRY(install(text));
  const MutexLock lock(mu_);
  if (keys_->size() == 0 && !keys_->skipped().empty()) {
    return Error{Errc::invalid, fmt::format("{} has no usable key ({})", options_.source, keys_->skipped().front())};
  }
  schedule_by(clock_.monotonic() + to_ns(options_.refresh_interval));
  return {};
}

Result<void> KeyCache::verify(const Jwt& token) {
  std::shared_ptr<const KeySet> keys;
  {
    const MutexLock lock(mu_);
    keys = keys_;
  }
  Result<void> outcome = keys->verify(token);
  // Without a key id, a new key looks like a wrong signature.
  if (!outcome && (outcome.error().code == Errc::not_found || !token.header["kid"])) {
    const MonotonicNs now = clock_.monotonic();
    const MutexLock lock(mu_);
    if (!last_request_ || *last_request_ <= now) {
      last_request_ = last_request_ ? std::max(now, *last_request_ + to_ns(kMinRequestInterval)) : now;
    }
    schedule_by(*last_request_);
  }
  return outcome;
}

Result<void> KeyCache::install(const std::string& text) {
  Result<KeySet> parsed = KeySet::parse(text);
  if (!parsed) return Error{Errc::invalid, fmt::format("{}: {}", options_.source, parsed.error().what)};
  logger_.info("OAUTHBEARER: loaded {} signing key{} from {}", parsed->size(), parsed->size() == 1 ? "" : "s",
               options_.source);
  if (!parsed->skipped().empty()) {
    logger_.warn("OAUTHBEARER: skipped {} of the keys in {} ({})", parsed->skipped().size(), options_.source,
                 parsed->skipped().front());
  }
  text_ = text;
  auto keys = std::make_shared<const KeySet>(std::move(*parsed));
  const MutexLock lock(mu_);
  keys_.swap(keys);
  return {};
}

void KeyCache::refresh() {
  {
    const MutexLock lock(mu_);
    next_refresh_.reset();
  }
  const auto reload = [this]() -> Result<void> {
    const std::string text = TRY(options_.load());
    return text == text_ ? Result<void>() : install(text);
  };
  DurationMs wait = options_.refresh_interval;
  if (const Result<void> outcome = reload()) {
    if (failures_ > 0) logger_.info("OAUTHBEARER: {} is available again", options_.source);
    failures_ = 0;
    last_failure_.clear();
  } else {
    if (outcome.error().code == Errc::closed) return;
    if (std::exchange(last_failure_, outcome.error().message()) != outcome.error().message()) {
      logger_.warn("OAUTHBEARER: cannot refresh the signing keys, so the old ones stay in use: {}", last_failure_);
    }
    wait = std::min(wait, options_.backoff.after(failures_));
    failures_ = std::min(failures_ + 1, 100);
  }
  const MutexLock lock(mu_);
  schedule_by(clock_.monotonic() + to_ns(wait));
}

void KeyCache::schedule_by(MonotonicNs deadline) {
  if (next_refresh_ && *next_refresh_ <= deadline) return;
  executor_.cancel(timer_);
  next_refresh_ = deadline;
  timer_ = executor_.schedule(deadline, [this] { refresh(); });
}

}  // namespace cordwood::security::oauth
