// The clients that push their metrics to this broker, and their subscriptions (KIP-714).
//
// Kafka advertises the two APIs only if a plug-in takes the metrics, but always serves them. Here the setting
// cordwood.client.metrics.log takes the place of that plug-in: it writes each payload to the broker's log.
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/mutex.h"
#include "broker/telemetry/instance_cache.h"
#include "protocol/exchange.h"
#include "protocol/messages/get_telemetry_subscriptions.h"
#include "protocol/messages/push_telemetry.h"

namespace cordwood::broker {
class Broker;
struct ServiceEnvironment;
}  // namespace cordwood::broker

namespace cordwood::broker::telemetry {

class Subscriptions;
struct ClientSubscription;

struct Sender {
  const protocol::Peer& peer;
  const std::string& client_id;
};

class ClientMetrics {
 public:
  explicit ClientMetrics(const ServiceEnvironment& env);
  // For released programs (compat/).
  explicit ClientMetrics(Broker& broker);
  ~ClientMetrics();

  // Whether ApiVersions lists the two APIs, which makes clients use them.
  bool is_advertised() const { return logs_payloads_; }

  // Remembers what a connection said about itself in ApiVersions, if a subscription may come to need it.
  void note_software(std::uint64_t connection_id, const std::string& name, const std::string& version) EXCLUDES(mu_);
  void disconnected(std::uint64_t connection_id) EXCLUDES(mu_);

  // These two match regular expressions and decompress, so do not call them on an event loop.
  protocol::GetTelemetrySubscriptionsResponse subscribe(const Sender& sender, Uuid instance_id) EXCLUDES(mu_);
  protocol::ErrorCode push(const Sender& sender, const protocol::PushTelemetryRequest& request) EXCLUDES(mu_);

 private:
  struct Software {
    std::string name = "unknown";
    std::string version = "unknown";
  };

  // Forgets all instances if the subscriptions have changed, so that their clients fetch the new ones.
  std::shared_ptr<const Subscriptions> current_subscriptions() EXCLUDES(mu_);
  ClientSubscription match(const Subscriptions& subscriptions, const Sender& sender, Uuid instance_id) EXCLUDES(mu_);
  ClientInstance& find_or_add(Uuid id, const ClientSubscription& subscription, const Sender& sender) REQUIRES(mu_);
  protocol::ErrorCode admit_push(const Sender& sender, Uuid instance_id, const Push& push) EXCLUDES(mu_);
  protocol::ErrorCode export_payload(const Sender& sender, const protocol::PushTelemetryRequest& request) const;

  const ServiceEnvironment& env_;
  const bool logs_payloads_;
  const std::int32_t max_payload_bytes_;
  std::atomic<bool> is_in_use_ = false;  // spares other brokers the lock at each disconnection

  Mutex mu_;
  std::shared_ptr<const Subscriptions> subscriptions_ GUARDED_BY(mu_);
  InstanceCache instances_ GUARDED_BY(mu_);
  std::map<std::uint64_t, Software> software_ GUARDED_BY(mu_);  // by connection
};

}  // namespace cordwood::broker::telemetry
