// Builds the TLS contexts of one listener from the broker's static and dynamic settings.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "security/settings.h"
#include "security/tls/tls_context.h"

namespace cordwood::broker {

// The dynamic settings of one broker and of all brokers. It is the only part of an image that TLS depends on.
using BrokerConfigs = std::map<metadata::ConfigResource, metadata::ConfigValues>;

struct TlsListener {
  std::string name;
  bool uses_sasl = false;
  bool is_served = false;  // false for the controller's listener, of which this broker is only a client
  bool is_inter_broker = false;
};

struct ListenerContexts {
  BrokerConfigs configs;  // the dynamic ssl.* settings from which the contexts were built
  std::shared_ptr<const security::TlsContext> server;
  std::shared_ptr<const security::TlsContext> client;

  const security::TlsCertificates& certificates() const { return (server ? server : client)->certificates(); }
};

std::vector<TlsListener> tls_listeners_of(const Config& config);
BrokerConfigs broker_configs_of(const Config& config, const metadata::Image& image);
// Returns the ssl.* settings that apply to `listener`.
BrokerConfigs tls_configs_of(const BrokerConfigs& configs, const TlsListener& listener);

// Thread safety: immutable. Its methods read files.
class ListenerContextBuilder {
 public:
  // The arguments must outlive the builder.
  ListenerContextBuilder(const Config& config, io::FileSystem& fs, const Clock& clock)
      : config_(config), fs_(fs), clock_(clock) {}

  // Dynamic settings can only be repaired through a running broker. If they do not work, this logs an error and drops
  // as few of them as possible.
  Result<ListenerContexts> build_at_startup(const TlsListener& listener, const BrokerConfigs& configs,
                                            Logger& logger) const;

  // Fails unless the result may replace `before` on a running broker.
  Result<ListenerContexts> build_replacement(const TlsListener& listener, const ListenerContexts& before,
                                             const BrokerConfigs& configs, Logger& logger) const;

 private:
  security::Settings settings_of(const TlsListener& listener, const BrokerConfigs& configs) const;
  Result<ListenerContexts> build(const TlsListener& listener, const BrokerConfigs& configs, Logger& logger) const;
  Result<ListenerContexts> build_first(const TlsListener& listener, const BrokerConfigs& configs, Logger& logger) const;

  const Config& config_;
  io::FileSystem& fs_;
  const Clock& clock_;
};

}  // namespace cordwood::broker
