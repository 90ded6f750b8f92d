// The declarations of replication/, coordinator/, security/ and telemetry/ that take a Broker.
#include <memory>
#include <utility>

#include "broker/broker.h"
#include "broker/cluster/fetcher_setup.h"
#include "broker/coordinator/local_shard_log.h"
#include "broker/coordinator/remote/broker_channel.h"
#include "broker/coordinator/shard_table.h"
#include "broker/replication/follower/replica_fetchers.h"
#include "broker/replication/leader/isr_manager.h"
#include "broker/replication/local_marker_channel.h"
#include "broker/security/security.h"
#include "broker/security/tls_alteration.h"
#include "broker/telemetry/client_metrics.h"

namespace cordwood::broker {

IsrManager::IsrManager(Broker& broker)
    : IsrManager(broker.service_environment(), broker.cluster_role(), broker.partitions()) {}

Result<std::unique_ptr<ReplicaFetchers>> ReplicaFetchers::start(Broker& broker) {
  return std::make_unique<ReplicaFetchers>(fetcher_context_of(broker));
}

LocalMarkerChannel::LocalMarkerChannel(Broker& broker, OffsetsMarkerWriter write_offsets_marker)
    : LocalMarkerChannel(broker.service_environment(), broker.partitions(), broker.flusher(), broker.log_failures(),
                         std::move(write_offsets_marker)) {}

coordinator::ShardTable::ShardTable(Broker& broker, RuntimeOptions options, MakeMachine make_machine)
    : ShardTable(broker.service_environment(), broker.partitions(), broker.flusher(), std::move(options),
                 std::move(make_machine)) {}

coordinator::LocalShardLog::LocalShardLog(Broker& broker, std::shared_ptr<Partition> partition, LeaderEpoch epoch,
                                          std::string contents)
    : LocalShardLog(broker.logger(), broker.flusher(), std::move(partition), epoch, std::move(contents)) {}

coordinator::BrokerChannel::BrokerChannel(Broker& broker, const std::string& name, std::string purpose)
    : BrokerChannel(broker.service_environment(), broker.control_loop(), name, std::move(purpose)) {}

telemetry::ClientMetrics::ClientMetrics(Broker& broker) : ClientMetrics(broker.service_environment()) {}

bool concerns_tls(const Broker& broker, const configs::ResourceChange& resource) {
  return alters_tls_settings(broker.config(), resource);
}

metadata::Refusal check_tls_alteration(const Broker& broker, const metadata::Image& image,
                                       const std::vector<metadata::ConfigRecord>& records) {
  return validate_tls_alteration(broker.config(), broker.security().tls(), image, records);
}

}  // namespace cordwood::broker
