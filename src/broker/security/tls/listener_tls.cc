#include "broker/security/tls/listener_tls.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/mutex.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/security/listener_settings.h"
#include "broker/security/tls/reload_checks.h"
#include "security/tls/stores/store_loader.h"

namespace cordwood::broker {
namespace {

using security::TlsContext;

constexpr DurationMs kCertificateCheckInterval{std::int64_t{24} * 3600 * 1000};

// The dynamic settings of one broker and of all brokers. It is the only part of an image that TLS depends on.
using BrokerConfigs = std::map<metadata::ConfigResource, metadata::ConfigValues>;

struct TlsListener {
  std::string name;
  bool uses_sasl = false;
  bool is_served = false;
  bool is_connected_to = false;  // this broker is a client of the listener
  bool is_inter_broker = false;
};

struct ListenerContexts {
  BrokerConfigs configs;  // the dynamic ssl.* settings from which the contexts were built
  ListenerTls::Context server;
  ListenerTls::Context client;

  const security::TlsCertificates& certificates() const { return (server ? server : client)->certificates(); }
};

std::vector<TlsListener> tls_listeners_of(const Config& config) {
  std::vector<TlsListener> listeners;
  const auto add = [&](const ListenerAddress& address, bool is_served, bool is_inter_broker) {
    if (address.protocol != "SSL" && address.protocol != "SASL_SSL") return;
    // A listener may have two addresses, one for IPv4 and one for IPv6.
    if (std::ranges::count(listeners, address.name, &TlsListener::name) > 0) return;
    listeners.push_back(
        {address.name, address.protocol == "SASL_SSL", is_served, !is_served || is_inter_broker, is_inter_broker});
  };
  for (const ListenerAddress& address : config.listeners) {
    add(address, true, address.name == config.inter_broker_listener_name);
  }
  if (config.is_cluster_member) add(config.controller_listener, false, false);
  return listeners;
}

std::array<metadata::ConfigResource, 2> broker_resources(const Config& config) {
  return {
      {{metadata::ResourceType::broker, std::to_string(config.node_id.value)}, {metadata::ResourceType::broker, ""}}};
}

BrokerConfigs broker_configs_of(const Config& config, const metadata::Image& image) {
  BrokerConfigs configs;
  for (const metadata::ConfigResource& resource : broker_resources(config)) configs[resource] = image.config(resource);
  return configs;
}

// Returns the settings whose key, without the listener's prefix, starts with "ssl." and passes `keep`.
BrokerConfigs tls_configs_of(
    const BrokerConfigs& configs, const TlsListener& listener,
    const std::function<bool(std::string_view)>& keep = [](std::string_view) { return true; }) {
  const std::string prefix = listener_prefix(listener.name);
  BrokerConfigs selected;
  for (const auto& [resource, values] : configs) {
    for (const auto& [key, value] : values) {
      const std::string_view bare = std::string_view(key).substr(key.starts_with(prefix) ? prefix.size() : 0);
      if (bare.starts_with("ssl.") && keep(bare)) selected[resource][key] = value;
    }
  }
  return selected;
}

}  // namespace

class ListenerTls::State : public std::enable_shared_from_this<State> {
 public:
  State(const Config& config, std::vector<TlsListener> listeners, const security::Environment& environment,
        Executor& io)
      : config_(config), listeners_(std::move(listeners)), environment_(environment), io_(io) {}

  Result<void> start(const metadata::Image* image) {
    const MutexLock reload_lock(reload_mu_);
    const BrokerConfigs configs = image != nullptr ? broker_configs_of(config_, *image) : BrokerConfigs();
    for (const TlsListener& listener : listeners_) {
      ListenerContexts contexts = TRY(build_at_startup(listener, configs, environment_.logger));
      warn_about_validity(listener, contexts);
      const MutexLock lock(mu_);
      contexts_[listener.name] = std::move(contexts);
    }
    if (image != nullptr) startup_configs_ = configs;
    schedule_certificate_check();
    const MutexLock lock(mu_);
    if (image != nullptr) configs_ = configs;
    return {};
  }

  void close() {
    const MutexLock reload_lock(reload_mu_);
    is_closed_ = true;
    io_.cancel(timer_);
  }

  Context find(std::string_view listener, Context ListenerContexts::* which) const {
    const MutexLock lock(mu_);
    const auto found = contexts_.find(listener);
    return found == contexts_.end() ? nullptr : found->second.*which;
  }

  void observe(Observer observer) {
    const MutexLock lock(mu_);
    observers_.push_back(std::move(observer));
  }

  Result<void> validate(const metadata::Image& proposed) const {
    const BrokerConfigs after = broker_configs_of(config_, proposed);
    const BrokerConfigs before = latest_configs().value_or(BrokerConfigs());
    for (const TlsListener& listener : listeners_) {
      // A broken store of one listener must not block the alteration of other settings.
      if (tls_configs_of(after, listener) == tls_configs_of(before, listener)) continue;
      MemoryLogger unused;
      TRY(build_replacement(listener, after, unused));
    }
    return {};
  }

  void on_image(const metadata::Image& image) {
    BrokerConfigs configs = broker_configs_of(config_, image);
    {
      const MutexLock lock(mu_);
      if (configs_ == configs) return;
      configs_ = std::move(configs);
    }
    request_reload();
  }

  void request_reload() {
    {
      const MutexLock lock(mu_);
      if (std::exchange(is_reload_due_, true)) return;
    }
    io_.post([self = shared_from_this()] { self->reload_if_due(); });
  }

  void reload_if_due() {
    const MutexLock reload_lock(reload_mu_);
    {
      const MutexLock lock(mu_);
      if (is_closed_ || !std::exchange(is_reload_due_, false)) return;
    }
    const std::optional<BrokerConfigs> configs = latest_configs();
    const bool is_first_image = configs && !startup_configs_;
    if (is_first_image) startup_configs_ = configs;
    for (const TlsListener& listener : listeners_) {
      if (!is_first_image) {
        reload(listener, configs.value_or(BrokerConfigs()), &State::build_replacement);
      } else if (!tls_configs_of(*configs, listener).empty()) {
        // These settings were checked against their predecessors when they were made.
        reload(listener, *configs, &State::build_at_startup);
      }
    }
  }

  // The first image may have been only the start of the metadata log, so the rules of a start apply once more.
  void finish_startup() {
    reload_if_due();
    const MutexLock reload_lock(reload_mu_);
    const BrokerConfigs configs = latest_configs().value_or(BrokerConfigs());
    if (configs == startup_configs_) return;
    for (const TlsListener& listener : listeners_) {
      if (current(listener).configs != tls_configs_of(configs, listener)) {
        reload(listener, configs, &State::build_at_startup);
      }
    }
  }

 private:
  using Builder = Result<ListenerContexts> (State::*)(const TlsListener&, const BrokerConfigs&, Logger&) const;

  std::optional<BrokerConfigs> latest_configs() const {
    const MutexLock lock(mu_);
    return configs_;
  }

  ListenerContexts current(const TlsListener& listener) const {
    const MutexLock lock(mu_);
    return contexts_.at(listener.name);
  }

  security::Settings settings_of(const TlsListener& listener, const BrokerConfigs& configs) const {
    metadata::Image image;
    image.configs = configs;
    security::Settings settings = listener_settings(config_, &image, listener.name);
    // There the principal comes from SASL, so a certificate need not match a rule.
    if (listener.uses_sasl) settings.erase("ssl.principal.mapping.rules");
    return settings;
  }

  Result<ListenerContexts> build(const TlsListener& listener, const BrokerConfigs& configs, Logger& logger) const {
    const security::Settings settings = settings_of(listener, configs);
    const security::Environment environment{environment_.fs, environment_.clock, logger};
    ListenerContexts contexts{tls_configs_of(configs, listener), nullptr, nullptr};
    if (!listener.is_served) {
      contexts.client = TRY(TlsContext::for_client(settings, environment));
      return contexts;
    }
    contexts.server = TRY(TlsContext::for_server(settings, environment));
    // A single node never connects to itself, so it does not pay for reading the system's CA bundle.
    if (listener.is_connected_to && (config_.is_cluster_member || contexts.certificates().has_trust_store)) {
      contexts.client = TRY(contexts.server->as_client(settings, environment));
    }
    return contexts;
  }

  static Result<void> check_inter_broker(const TlsListener& listener, const ListenerContexts& connecting,
                                         const ListenerContexts& accepting) {
    const Result<void> outcome = TlsContext::try_handshake(*connecting.client, *accepting.server);
    if (outcome) return {};
    return Error{Errc::invalid, fmt::format("brokers could not connect to each other through the inter-broker "
                                            "listener {} with these TLS settings: {}",
                                            listener.name, outcome.error().what)};
  }

  Result<ListenerContexts> build_first(const TlsListener& listener, const BrokerConfigs& configs,
                                       Logger& logger) const {
    ListenerContexts contexts = TRY(build(listener, configs, logger));
    if (listener.is_inter_broker && config_.is_cluster_member) TRY(check_inter_broker(listener, contexts, contexts));
    return contexts;
  }

  // Dynamic settings can only be repaired through a running broker. If they do not work, this drops as few as possible.
  Result<ListenerContexts> build_at_startup(const TlsListener& listener, const BrokerConfigs& configs,
                                            Logger& logger) const {
    Result<ListenerContexts> wanted = build_first(listener, configs, logger);
    if (wanted || tls_configs_of(configs, listener).empty()) return wanted;
    struct Fallback {
      std::string_view dropped;
      bool (*keeps)(std::string_view key);
    };
    static constexpr std::array<Fallback, 4> kFallbacks = {{
        {"key store", [](std::string_view key) { return !key.starts_with("ssl.key"); }},
        {"trust store", [](std::string_view key) { return !key.starts_with("ssl.trust"); }},
        {"key store and trust store",
         [](std::string_view key) { return !key.starts_with("ssl.key") && !key.starts_with("ssl.trust"); }},
        {"TLS settings", [](std::string_view key) { return key == "ssl.client.auth"; }},
    }};
    for (const Fallback& fallback : kFallbacks) {
      Result<ListenerContexts> contexts =
          build_first(listener, tls_configs_of(configs, listener, fallback.keeps), logger);
      // Neither a listener without a key nor one that trusts all public authorities replaces what was configured.
      if (!contexts || (listener.is_served && contexts->certificates().chains.empty())) continue;
      if (security::has_trust_store(settings_of(listener, configs)) && !contexts->certificates().has_trust_store)
        continue;
      logger.error("listener {} uses the {} of the static configuration, because its dynamic settings do not work: {}",
                   listener.name, fallback.dropped, wanted.error().what);
      return contexts;
    }
    return wanted;
  }

  Result<ListenerContexts> build_replacement(const TlsListener& listener, const BrokerConfigs& configs,
                                             Logger& logger) const {
    const ListenerContexts before = current(listener);
    ListenerContexts after = TRY(build(listener, configs, logger));
    TRY(check_certificate_change(before.certificates(), after.certificates(), settings_of(listener, configs),
                                 environment_.clock.now()));
    if (!listener.is_inter_broker || !before.client || !after.client) return after;
    // The brokers of a cluster change one at a time, so old and new settings must work together. If the old ones have
    // stopped working, as after an expiry, only the new ones count.
    if (check_inter_broker(listener, before, before)) {
      TRY(check_inter_broker(listener, before, after));
      TRY(check_inter_broker(listener, after, before));
    } else if (config_.is_cluster_member) {
      TRY(check_inter_broker(listener, after, after));
    }
    return after;
  }

  void reload(const TlsListener& listener, const BrokerConfigs& configs, Builder builder) REQUIRES(reload_mu_) {
    const Result<ListenerContexts> after = (this->*builder)(listener, configs, environment_.logger);
    if (!after) {
      environment_.logger.error("listener {} keeps its TLS certificates and settings: {}", listener.name,
                                after.error().what);
      return;
    }
    const ListenerContexts before = current(listener);
    if (after->configs == before.configs && after->certificates() == before.certificates()) return;
    std::vector<Observer> observers;
    {
      const MutexLock lock(mu_);
      contexts_[listener.name] = *after;
      observers = observers_;
    }
    for (const Observer& observer : observers) observer(listener.name);
    environment_.logger.info("listener {} has reloaded its TLS certificates and settings", listener.name);
    warn_about_validity(listener, *after);
  }

  void warn_about_validity(const TlsListener& listener, const ListenerContexts& contexts) const {
    const TimestampMs now = environment_.clock.now();
    for (const std::vector<security::CertificateInfo>& chain : contexts.certificates().chains) {
      for (const security::CertificateInfo& certificate : chain) {
        if (const auto warning = certificate.validity_warning(now)) {
          environment_.logger.warn("key store of listener {}: {}", listener.name, *warning);
        }
      }
    }
    // A large bundle always has some expired certificates, so one line must do.
    std::vector<std::string> warnings;
    for (const security::CertificateInfo& certificate : contexts.certificates().trusted) {
      if (auto warning = certificate.validity_warning(now)) warnings.push_back(*std::move(warning));
    }
    if (warnings.empty()) return;
    environment_.logger.warn("trust store of listener {}: {}{}", listener.name, warnings.front(),
                             warnings.size() > 1 ? fmt::format(" (and {} more)", warnings.size() - 1) : "");
  }

  void schedule_certificate_check() REQUIRES(reload_mu_) {
    const MonotonicNs deadline = environment_.clock.monotonic() + to_ns(kCertificateCheckInterval);
    timer_ = io_.schedule(deadline, [weak = weak_from_this()] {
      if (const std::shared_ptr<State> self = weak.lock()) self->check_certificates();
    });
  }

  void check_certificates() {
    const MutexLock reload_lock(reload_mu_);
    if (is_closed_) return;
    for (const TlsListener& listener : listeners_) warn_about_validity(listener, current(listener));
    schedule_certificate_check();
  }

  const Config& config_;
  const std::vector<TlsListener> listeners_;
  const security::Environment environment_;
  Executor& io_;

  // Held while files are read, so no event loop may wait for it. It is taken before mu_.
  Mutex reload_mu_;
  bool is_closed_ GUARDED_BY(reload_mu_) = false;
  std::optional<BrokerConfigs> startup_configs_ GUARDED_BY(reload_mu_);  // of the first image
  TimerId timer_ GUARDED_BY(reload_mu_) = 0;

  mutable Mutex mu_;
  std::map<std::string, ListenerContexts, std::less<>> contexts_ GUARDED_BY(mu_);
  std::optional<BrokerConfigs> configs_ GUARDED_BY(mu_);  // of the last image
  bool is_reload_due_ GUARDED_BY(mu_) = false;
  std::vector<Observer> observers_ GUARDED_BY(mu_);
};

ListenerTls::ListenerTls(std::shared_ptr<State> state) : state_(std::move(state)) {}

ListenerTls::~ListenerTls() {
  if (state_) state_->close();
}

Result<std::unique_ptr<ListenerTls>> ListenerTls::open(const Config& config, const metadata::Image* image,
                                                       const security::Environment& environment, Executor& io) {
  std::shared_ptr<State> state;
  if (std::vector<TlsListener> listeners = tls_listeners_of(config); !listeners.empty()) {
    state = std::make_shared<State>(config, std::move(listeners), environment, io);
    TRY(state->start(image));
  }
  return std::unique_ptr<ListenerTls>(new ListenerTls(std::move(state)));
}

ListenerTls::Context ListenerTls::server_context(std::string_view listener) const {
  return state_ ? state_->find(listener, &ListenerContexts::server) : nullptr;
}

ListenerTls::Context ListenerTls::client_context(std::string_view listener) const {
  return state_ ? state_->find(listener, &ListenerContexts::client) : nullptr;
}

void ListenerTls::observe(Observer observer) {
  if (state_) state_->observe(std::move(observer));
}

Result<void> ListenerTls::validate(const metadata::Image& proposed) const {
  return state_ ? state_->validate(proposed) : Result<void>();
}

void ListenerTls::on_image(const metadata::Image& image) {
  if (state_) state_->on_image(image);
}

void ListenerTls::reload() {
  if (state_) state_->request_reload();
}

void ListenerTls::finish_reload() {
  if (state_) state_->finish_startup();
}

}  // namespace cordwood::broker
