// The client's side of OAUTHBEARER.
#include <fmt/format.h>

#include <algorithm>
#include <stop_token>
#include <utility>

#include "base/executor.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/random.h"
#include "base/text/text_encoding.h"
#include "security/oauth/client_message.h"
#include "security/oauth/jwt.h"
#include "security/oauth/oauthbearer.h"
#include "security/oauth/provider_endpoint.h"
#include "security/oauth/refresh_policy.h"
#include "security/oauth/token_source.h"

namespace cordwood::security::oauth {
namespace {

// The wait after a failed fetch, and the least time for which a fetched token is used.
constexpr DurationMs kTokenRetryDelay{1000};

class BearerClient final : public SaslClient {
 public:
  explicit BearerClient(std::string first_message) : first_message_(std::move(first_message)) {}

  Result<std::optional<ByteVector>> step(BytesView reply) override {
    if (!first_message_.empty()) return std::optional(to_vector(as_bytes(std::exchange(first_message_, {}))));
    if (!status_.empty()) return Error{Errc::invalid, "the server rejected the token: " + quote_for_message(status_)};
    if (reply.empty()) return std::optional<ByteVector>();
    status_ = as_text(reply);
    return std::optional(ByteVector{std::byte{kFieldEnd}});
  }

 private:
  std::string first_message_;
  std::string status_;
};

// Keeps one token for all connections. A caller that may block replaces it itself when that is due. The first caller
// that may not block starts a thread, which replaces it from then on.
class BearerLogin final : public SaslLogin {
 public:
  BearerLogin(TokenSource source, RefreshPolicy policy, const Environment& environment)
      : source_(std::move(source)), policy_(policy), clock_(environment.clock), logger_(environment.logger) {}

  ~BearerLogin() override {
    stop_.request_stop();
    if (thread_) thread_->stop();
  }

  std::string_view mechanism() const override { return kOAuthBearerMechanism; }

  Result<std::unique_ptr<SaslClient>> begin(MayBlock may_block) override {
    if (may_block == MayBlock::yes || !source_.blocks) {
      refresh_if_due();
    } else {
      std::call_once(thread_started_, [this] {
        thread_ = std::make_unique<ThreadExecutor>(clock_, "oauth-login");
        thread_->post([this] { keep_fresh(); });
      });
    }
    const MutexLock lock(mu_);
    if (!token_ || clock_.now() >= token_->usable_until) {
      return failure_.value_or(Error{Errc::io, "waiting for a token from " + source_.name});
    }
    return std::make_unique<BearerClient>(
        format_client_message({.token = token_->text, .extensions = source_.extensions}));
  }

 private:
  struct Token {
    std::string text;
    TimestampMs refresh_at;
    TimestampMs usable_until;
  };

  // Only the server can verify a token. The client needs its expiry, and rejects one that could never work.
  Result<Token> inspect(const std::string& text) const {
    const Jwt jwt = TRY(Jwt::parse(text));
    if (!is_bearer_token(text)) return Error{Errc::invalid, "the token has characters that OAUTHBEARER cannot carry"};
    TRY(jwt.required_text(source_.subject_claim));
    const TimestampMs now = clock_.now();
    const TimestampMs expires = TRY(jwt.required_time("exp"));
    const TimestampMs issued = TRY(jwt.optional_time("iat")).value_or(now);
    const TimestampMs earliest = now + kTokenRetryDelay;
    if (expires <= earliest) {
      // Our clock may be the wrong one, so the server decides.
      constexpr DurationMs kGrace{30'000};
      return Token{text, earliest, now + kGrace};
    }
    const double jitter = static_cast<double>(SystemRandom().below(1000)) / 1000;
    return Token{text, std::max(earliest, policy_.refresh_time(issued, expires, now, jitter)), expires};
  }

  Result<Token> fetch() const {
    Result<Token> token = inspect(TRY(source_.fetch(stop_.get_token())));
    if (!token) return Error{Errc::invalid, fmt::format("{}: {}", source_.name, token.error().what)};
    return token;
  }

  void refresh_if_due() {
    const MutexLock fetching(fetch_mu_);
    if (clock_.now() < next_fetch_) return;
    Result<Token> token = fetch();
    if (stop_.stop_requested()) return;
    if (token) {
      failures_ = 0;
      next_fetch_ = token->refresh_at;
      const MutexLock lock(mu_);
      token_ = std::move(*token);
      failure_.reset();
      return;
    }
    const Error failure{token.error().code == Errc::invalid ? Errc::invalid : Errc::io,
                        "cannot get an OAuth token: " + token.error().message()};
    next_fetch_ = clock_.now() + Backoff{kTokenRetryDelay, {10'000}}.after(failures_);
    failures_ = std::min(failures_ + 1, 100);
    bool is_hidden = false;  // callers do not see the failure while the old token lasts
    {
      const MutexLock lock(mu_);
      is_hidden = !failure_ && token_ && clock_.now() < token_->usable_until;
      failure_ = failure;
    }
    if (is_hidden) logger_.warn("OAUTHBEARER: the current token stays in use; {}", failure.what);
  }

  void keep_fresh() {
    // The wall clock may jump, for example after a suspend, so long waits are split.
    constexpr DurationMs kMaxWait{10'000};
    refresh_if_due();
    const MutexLock fetching(fetch_mu_);
    const DurationMs wait = std::clamp(next_fetch_ - clock_.now(), DurationMs{1}, kMaxWait);
    thread_->schedule(clock_.monotonic() + to_ns(wait), [this] { keep_fresh(); });
  }

  const TokenSource source_;
  const RefreshPolicy policy_;
  const Clock& clock_;
  Logger& logger_;
  std::stop_source stop_;

  // Held during a fetch, so only callers that may wait for the source take it.
  Mutex fetch_mu_;
  TimestampMs next_fetch_ GUARDED_BY(fetch_mu_);
  int failures_ GUARDED_BY(fetch_mu_) = 0;

  Mutex mu_;
  std::optional<Token> token_ GUARDED_BY(mu_);
  std::optional<Error> failure_ GUARDED_BY(mu_);  // of the latest fetch

  std::once_flag thread_started_;
  std::unique_ptr<ThreadExecutor> thread_;
};

}  // namespace
}  // namespace cordwood::security::oauth

namespace cordwood::security {

Result<std::shared_ptr<SaslLogin>> open_oauthbearer_login(const Settings& settings, const OAuthOptions& options,
                                                          const Environment& environment) {
  const oauth::RefreshPolicy policy = TRY(oauth::RefreshPolicy::from(settings));
  oauth::TokenSource source = TRY(oauth::open_token_source(settings, options, environment));
  return std::make_shared<oauth::BearerLogin>(std::move(source), policy, environment);
}

}  // namespace cordwood::security
