#include "broker/security/tokens/delegation_tokens.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/text/base64.h"
#include "broker/metadata/controller/controller.h"
#include "broker/security/tokens/token_decisions.h"
#include "broker/security/tokens/token_ids.h"
#include "security/sasl/scram.h"

namespace cordwood::broker {

// apply() derives this many new tokens itself, so that they are ready before their creators get a response. A larger
// number, as at a start, is left to the thread.
constexpr std::size_t kMaxTokensDerivedAtOnce = 8;

// The two SCRAM credentials of a token. Each takes milliseconds to derive, and is derived once, by its first user.
class TokenKeys {
 public:
  explicit TokenKeys(std::string password) : password_(std::move(password)) {}

  const metadata::ScramCredential& get(Sha2 hash) {
    Slot& slot = slots_.at(hash == Sha2::sha256 ? 0 : 1);
    std::call_once(slot.once, [&] {
      const auto mechanism = hash == Sha2::sha256 ? security::ScramMechanism::sha256 : security::ScramMechanism::sha512;
      const security::ScramCredential derived =
          security::derive_scram_credential(mechanism, password_, as_bytes(security::random_scram_text()));
      slot.credential = {derived.salt, derived.stored_key, derived.server_key, derived.iterations};
    });
    return slot.credential;
  }

  void derive_all() {
    get(Sha2::sha256);
    get(Sha2::sha512);
  }

 private:
  struct Slot {
    std::once_flag once;
    metadata::ScramCredential credential;
  };

  std::string password_;
  std::array<Slot, 2> slots_;
};

struct KnownToken {
  metadata::DelegationToken token;
  std::shared_ptr<TokenKeys> keys;
};
using KnownTokens = std::map<std::string, KnownToken, std::less<>>;

namespace {

void remove_expired_tokens(metadata::Controller& controller, const security::Environment& environment) {
  const TimestampMs now = environment.clock.now();
  const std::shared_ptr<const metadata::Image> current = controller.image();
  const auto expired = static_cast<std::size_t>(
      std::ranges::count_if(current->tokens, [now](const auto& entry) { return has_expired(entry.second, now); }));
  for (std::size_t submitted = 0; submitted < expired; submitted += kMaxTokenRemovals) {
    controller.submit([now, &logger = environment.logger](const metadata::Image& image) {
      metadata::Controller::Decision decision;
      decision.records = decide_token_removals(image, now);
      decision.done = [&logger, count = decision.records.size()](const auto& outcome) {
        if (!outcome) {
          logger.warn("Cannot remove expired delegation tokens: {}", outcome.error().message());
        } else if (count > 0) {
          logger.info("Removed {} expired delegation token{}", count, count == 1 ? "" : "s");
        }
      };
      return decision;
    });
  }
}

}  // namespace

struct DelegationTokens::State {
  State(TokenSettings token_settings, const security::Environment& given)
      : settings(std::move(token_settings)), environment(given) {}

  std::optional<KnownToken> find(std::string_view id) {
    const MutexLock lock(mu);
    const auto known = tokens.find(id);
    return known == tokens.end() ? std::nullopt : std::optional(known->second);
  }

  void schedule_expiry(metadata::Controller& controller) {
    thread->schedule(environment.clock.monotonic() + to_ns(settings.expiry_check_interval), [this, &controller] {
      remove_expired_tokens(controller, environment);
      schedule_expiry(controller);
    });
  }

  const TokenSettings settings;
  const security::Environment environment;
  Mutex mu;
  KnownTokens tokens GUARDED_BY(mu);
  TokenIds ids;
  std::atomic<bool> is_stopping = false;
  std::unique_ptr<ThreadExecutor> thread;  // null if tokens are disabled
};

Result<std::unique_ptr<DelegationTokens>> DelegationTokens::open(const Config& config,
                                                                 const security::Environment& environment) {
  auto state = std::make_unique<State>(TRY(TokenSettings::from(config)), environment);
  if (state->settings.is_enabled()) state->thread = std::make_unique<ThreadExecutor>(environment.clock, "tokens");
  return std::unique_ptr<DelegationTokens>(new DelegationTokens(std::move(state)));
}

DelegationTokens::DelegationTokens(std::unique_ptr<State> state) : state_(std::move(state)) {}

DelegationTokens::~DelegationTokens() {
  stop();
}

const TokenSettings& DelegationTokens::settings() const {
  return state_->settings;
}

void DelegationTokens::update(const metadata::Image& image) {
  metadata::Changed<std::string, metadata::DelegationToken> tokens(image.tokens.begin(), image.tokens.end());
  {
    const MutexLock lock(state_->mu);
    for (const auto& [id, known] : state_->tokens) tokens.try_emplace(id);
  }
  apply(tokens);
}

void DelegationTokens::apply(const metadata::Changed<std::string, metadata::DelegationToken>& tokens) {
  if (!state_->settings.is_enabled()) return;
  state_->ids.apply(state_->settings, tokens);
  std::vector<std::shared_ptr<TokenKeys>> added;
  for (const auto& [id, token] : tokens) {
    const MutexLock lock(state_->mu);
    if (!token) {
      state_->tokens.erase(id);
      continue;
    }
    KnownToken& known = state_->tokens[id];
    known.token = *token;
    if (known.keys) continue;
    known.keys = added.emplace_back(std::make_shared<TokenKeys>(to_base64(state_->settings.hmac_of(id))));
  }
  if (added.size() <= kMaxTokensDerivedAtOnce) {
    for (const std::shared_ptr<TokenKeys>& keys : added) keys->derive_all();
  } else {
    state_->thread->post([state = state_.get(), added = std::move(added)] {
      for (const std::shared_ptr<TokenKeys>& keys : added) {
        if (!state->is_stopping) keys->derive_all();
      }
    });
  }
}

const TokenIds& DelegationTokens::ids() const {
  return state_->ids;
}

std::optional<TokenCredential> DelegationTokens::find(std::string_view token_id, Sha2 hash) const {
  const std::optional<KnownToken> found = state_->find(token_id);
  if (!found) return std::nullopt;
  const metadata::DelegationToken& token = found->token;
  // If the thread has not reached this token yet, the login pays for the derivation instead of failing.
  return TokenCredential{found->keys->get(hash), split_token_principal(token.owner).second,
                         TimestampMs{std::min(token.expiration_timestamp, token.max_timestamp)}};
}

void DelegationTokens::start_expiry(metadata::Controller& controller) {
  if (state_->thread) state_->schedule_expiry(controller);
}

void DelegationTokens::stop() {
  state_->is_stopping = true;
  if (state_->thread) state_->thread->stop();
}

}  // namespace cordwood::broker
