#include "broker/transactions/remote/remote_channels.h"

#include <fmt/format.h>

#include "broker/common/service_environment.h"

namespace cordwood::broker::transactions {

RemoteChannels::RemoteChannels(const ServiceEnvironment& env, protocol::ClientLoop& loop, MarkerChannel& local_markers)
    : loop_(loop),
      client_(loop_, env.logger,
              {.client_id = fmt::format("broker-{}-transactions", env.config.node_id),
               .listener_name = env.config.inter_broker_listener_name,
               .request_timeout = env.config.request_timeout_ms,
               .image = [&env] { return env.image(); },
               .purpose = "Transaction markers and verifications"}),
      markers_(env, loop, client_, local_markers),
      verifier_(env, loop, client_) {}

void RemoteChannels::on_image() {
  loop_.post([this] { client_.drop_departed_brokers(); });
}

void RemoteChannels::stop() {
  client_.close();
  markers_.stop();
  verifier_.stop();
}

}  // namespace cordwood::broker::transactions
