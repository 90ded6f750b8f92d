#include "broker/security/tls/listener_tls.h"

#include <fmt/format.h>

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
#include "broker/security/tls/listener_contexts.h"

namespace cordwood::broker {
namespace {

constexpr DurationMs kCertificateCheckInterval{std::int64_t{24} * 3600 * 1000};

}  // namespace

class ListenerTls::State : public std::enable_shared_from_this<State> {
 public:
  State(const Config& config, std::vector<TlsListener> listeners, const security::Environment& environment,
        Executor& io)
      : config_(config),
        listeners_(std::move(listeners)),
        environment_(environment),
        builder_(config, environment.fs, environment.clock),
        io_(io) {}

  Result<void> start(const metadata::Image* image) {
    const MutexLock reload_lock(reload_mu_);
    const BrokerConfigs configs = image != nullptr ? broker_configs_of(config_, *image) : BrokerConfigs();
    for (const TlsListener& listener : listeners_) {
      ListenerContexts contexts = TRY(builder_.build_at_startup(listener, configs, environment_.logger));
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
      TRY(builder_.build_replacement(listener, current(listener), after, unused));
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
        install(listener, builder_.build_replacement(listener, current(listener), configs.value_or(BrokerConfigs()),
                                                     environment_.logger));
      } else if (!tls_configs_of(*configs, listener).empty()) {
        // These settings were checked against their predecessors when they were made.
        install(listener, builder_.build_at_startup(listener, *configs, environment_.logger));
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
        install(listener, builder_.build_at_startup(listener, configs, environment_.logger));
      }
    }
  }

 private:
  std::optional<BrokerConfigs> latest_configs() const {
    const MutexLock lock(mu_);
    return configs_;
  }

  ListenerContexts current(const TlsListener& listener) const {
    const MutexLock lock(mu_);
    return contexts_.at(listener.name);
  }

  void install(const TlsListener& listener, const Result<ListenerContexts>& after) REQUIRES(reload_mu_) {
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
  const ListenerContextBuilder builder_;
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
