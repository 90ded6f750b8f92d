#include "server/lifecycle/setting_warnings.h"

#include <string>
#include <string_view>

#include "broker/configs/groups/group_settings.h"
#include "broker/metadata/topic_name.h"
#include "broker/role/cluster_role.h"

namespace cordwood::server {

void warn_about_replication_factors(broker::Broker& broker) {
  if (broker.cluster_role().has_followers()) return;
  const auto check = [&](std::string_view topic, std::string_view key, int factor, std::string_view feature) {
    if (factor <= 1 || broker.image()->topic(std::string(topic)) != nullptr) return;
    broker.logger().warn("{} is {}, so this single broker cannot create {}, and {} will not work; set it to 1", key,
                         factor, topic, feature);
  };
  check(broker::metadata::kConsumerOffsets, "offsets.topic.replication.factor",
        broker.config().offsets_topic_replication_factor, "consumer groups");
  check(broker::metadata::kTransactionState, "transaction.state.log.replication.factor",
        broker.config().transaction_state_log_replication_factor, "transactions");
  constexpr std::string_view kShareFactor = "share.coordinator.state.topic.replication.factor";
  check(broker::metadata::kShareGroupState, kShareFactor,
        static_cast<int>(broker::configs::static_broker_value(broker.config(), kShareFactor).integer), "share groups");
  if (const int factor = broker.config().default_replication_factor; factor > 1) {
    broker.logger().warn(
        "default.replication.factor is {}, so this single broker cannot create topics with the default; set it to 1, "
        "or "
        "start a cluster with --brokers {}",
        factor, factor);
  }
}

}  // namespace cordwood::server
