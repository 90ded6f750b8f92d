#include "broker/transactions/remote/remote_channels.h"

#include <fmt/format.h>

#include "broker/broker.h"

namespace cordwood::broker::transactions {

RemoteChannels::RemoteChannels(Broker& broker)
    : loop_(broker.control_loop()),
      client_(loop_, broker.logger(),
              {.client_id = fmt::format("broker-{}-transactions", broker.config().node_id),
               .listener_name = broker.config().inter_broker_listener_name,
               .request_timeout = broker.config().request_timeout_ms,
               .image = [&broker] { return broker.image(); },
               .purpose = "Transaction markers and verifications"}),
      markers_(broker, client_),
      verifier_(broker, client_) {}

void RemoteChannels::on_image() {
  loop_.post([this] { client_.drop_departed_brokers(); });
}

void RemoteChannels::stop() {
  client_.close();
  markers_.stop();
  verifier_.stop();
}

}  // namespace cordwood::broker::transactions
