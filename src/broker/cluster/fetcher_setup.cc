#include "broker/cluster/fetcher_setup.h"

#include <algorithm>
#include <cstdint>

#include "broker/tiering/remote_log_manager.h"

namespace cordwood::broker {

RemoteTier* remote_tier_of(const Broker& broker) {
  return broker.remote_logs() != nullptr ? &broker.remote_logs()->remote_tier() : nullptr;
}

FetcherContext fetcher_context_of(Broker& broker) {
  // Each fetcher holds one response at a time, and each leader has its own fetchers.
  const std::int64_t per_leader = broker.memory().responses().value / 2;
  const std::int64_t per_fetcher = per_leader / std::max<std::int64_t>(broker.config().num_replica_fetchers, 1);
  return {.config = broker.config(),
          .clock = broker.clock(),
          .logger = broker.logger(),
          .network = broker.network(),
          .logs = broker.logs(),
          .partitions = broker.partitions(),
          .quota = broker.replication_quotas().follower(),
          .broker_epoch = [&broker] { return broker.broker_epoch(); },
          .log_failed = [&broker](const storage::PartitionLog& log, const Error& why) { broker.log_failed(log, why); },
          .timers = broker.control_loop(),
          .fs = broker.environment().fs,
          .max_response_bytes = {std::max<std::int64_t>(per_fetcher, 1 * MiB)},
          .remote_tier = remote_tier_of(broker),
          .io_pool = &broker.io_pool()};
}

}  // namespace cordwood::broker
