// Released functions of the broker that have no caller in the product.
#include <string>
#include <utility>

#include "broker/broker.h"
#include "broker/configs/topic_config_keys.h"
#include "broker/configs/topic_configs.h"
#include "broker/preflight/preflight.h"
#include "broker/security/quotas/ip_rates.h"

namespace cordwood::broker {

ParkedFetches& Broker::parked_fetches() {
  return delayed_operations();
}

IpConnectionRates ip_connection_rates(const metadata::Image& image, const HostResolver& resolve) {
  return IpRateTracker(resolve).update(image).value_or(IpConnectionRates());
}

bool configs::is_topic_list_config(const std::string& name) {
  const TopicKey* key = find_topic_key(name);
  return key != nullptr && key->type == ConfigType::list;
}

Result<void> preflight::require_safe_start(storage::LogEnvironment environment, const Config& config) {
  TRY(examine_for_start(std::move(environment), config));
  return {};
}

}  // namespace cordwood::broker
