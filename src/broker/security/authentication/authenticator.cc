#include "broker/security/authentication/authenticator.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/log.h"
#include "base/mutex.h"
#include "broker/metadata/image.h"
#include "broker/security/authentication/listener_mechanisms.h"
#include "broker/security/authentication/login_monitor.h"
#include "broker/security/authentication/sasl_session.h"

namespace cordwood::broker {
namespace authenticator_parts {

// The SCRAM users in the newest metadata image. Only logins take its lock.
class ScramUsers {
 public:
  void apply(std::shared_ptr<const metadata::Image> image) {
    const MutexLock lock(mu_);
    image_.swap(image);  // the old image is freed after the lock is released
  }

  std::optional<security::ScramAccount> find(security::ScramMechanism mechanism, std::string_view name) const {
    const std::shared_ptr<const metadata::Image> image = current_image();
    if (!image) return std::nullopt;
    const auto found = image->scram.find({std::string(name), std::to_underlying(mechanism)});
    if (found == image->scram.end()) return std::nullopt;
    const metadata::ScramCredential& stored = found->second;
    return security::ScramAccount{{stored.salt, stored.stored_key, stored.server_key, stored.iterations},
                                  {.user = std::string(name)}};
  }

 private:
  std::shared_ptr<const metadata::Image> current_image() const {
    const MutexLock lock(mu_);
    return image_;
  }

  mutable Mutex mu_;
  std::shared_ptr<const metadata::Image> image_ GUARDED_BY(mu_);
};

}  // namespace authenticator_parts

struct Authenticator::State {
  explicit State(const security::Environment& environment) : clock(environment.clock), logger(environment.logger) {}

  const Clock& clock;
  Logger& logger;
  std::vector<std::string> scram_only_listeners;  // emptied by the first image
  authenticator_parts::ScramUsers users;
  std::vector<ListenerMechanisms> listeners;
  std::unique_ptr<LoginMonitor> monitor;
};

Authenticator::Authenticator(std::unique_ptr<State> state) : state_(std::move(state)) {}
Authenticator::~Authenticator() = default;

Result<std::unique_ptr<Authenticator>> Authenticator::open(Options options, const security::Environment& environment,
                                                           metrics::Registry& registry) {
  auto state = std::make_unique<State>(environment);
  const ScramAccounts accounts{
      .find_user = [users = &state->users](security::ScramMechanism mechanism,
                                           std::string_view name) { return users->find(mechanism, name); },
      .find_token = std::move(options.find_token)};
  std::vector<std::string> names;
  for (const Listener& listener : options.listeners) {
    state->listeners.push_back(TRY(ListenerMechanisms::open(listener.name, listener.settings, accounts, environment)));
    names.push_back(listener.name);
    if (std::ranges::all_of(listener.settings.list("sasl.enabled.mechanisms"),
                            [](const std::string& mechanism) { return mechanism.starts_with("SCRAM-"); })) {
      state->scram_only_listeners.push_back(listener.name);
    }
  }
  state->monitor = std::make_unique<LoginMonitor>(names, registry, environment.clock, environment.logger);
  return std::unique_ptr<Authenticator>(new Authenticator(std::move(state)));
}

void Authenticator::apply(const std::shared_ptr<const metadata::Image>& image) {
  state_->users.apply(image);
  for (const std::string& listener : std::exchange(state_->scram_only_listeners, {})) {
    if (!image->scram.empty()) break;
    state_->logger.warn(
        "nobody can log in on the listener {}: it accepts only SCRAM, and there is no SCRAM user. Add one with "
        "kafka-configs on another listener, or format a new directory with `storage format --add-scram`",
        listener);
  }
}

bool Authenticator::admit(protocol::Request& request, const ApiVersionsHandler& api_versions) const {
  std::shared_ptr<protocol::LoginState>& login = request.peer->login;
  if (!login) [[unlikely]] {
    const std::vector<ListenerMechanisms>& listeners = state_->listeners;
    const auto found = std::ranges::find(listeners, request.peer->listener_name, &ListenerMechanisms::listener);
    if (found == listeners.end()) {
      request.responder.close("the listener has no SASL configuration");
      return false;
    }
    const auto index = static_cast<std::size_t>(found - listeners.begin());
    login = std::make_shared<SaslSession>(*found, index, *state_->monitor, state_->clock);
  }
  // A response may destroy the connection before the session returns, so the session must not depend on it.
  const std::shared_ptr<protocol::LoginState> session = login;
  return static_cast<SaslSession&>(*session).admit(request, api_versions);
}

}  // namespace cordwood::broker
