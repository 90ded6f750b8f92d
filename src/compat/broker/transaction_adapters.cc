// The declarations of transactions/ that take a Broker, or a CoordinatorContext with one.
#include <memory>
#include <utility>

#include "broker/broker.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/producer_ids_in_use.h"
#include "broker/transactions/remote/remote_channels.h"
#include "broker/transactions/shard_dependencies.h"
#include "broker/transactions/timely_producer_id.h"
#include "broker/transactions/transaction_shard.h"

namespace cordwood::broker {

void skip_producer_ids_in_use(Broker& broker) {
  skip_producer_ids_below(broker, survey_producers(broker.logs(), *broker.environment().fs, *broker.image(),
                                                   broker.transactions().loaded_epochs()));
  if (broker.cluster_role().is_own_controller()) broker.controller().wait_until_idle();
}

void skip_producer_ids_of(Broker& broker, const TopicPartition& partition) {
  const std::shared_ptr<storage::PartitionLog> log = broker.logs().find(partition);
  if (log) skip_producer_ids_below(broker, survey_producers(*log, broker.transactions().loaded_epochs()));
}

void skip_producer_ids_below(Broker& broker, std::int64_t first_unused) {
  broker.producer_ids().skip_to(first_unused);
  broker.cluster_role().reserve_producer_ids_below(first_unused);
}

}  // namespace cordwood::broker

namespace cordwood::broker::transactions {
namespace {

std::shared_ptr<const ShardDependencies> dependencies_of(CoordinatorContext& context) {
  Broker& broker = context.broker;
  MarkerChannel& markers = context.cluster_markers != nullptr ? *context.cluster_markers : broker.marker_channel();
  return std::make_shared<const ShardDependencies>(
      ShardDependencies{broker.service_environment(), broker.cluster_role(), broker.partitions(), markers,
                        broker.producer_ids(), context.feature_level, context.loaded_epochs, context.committed,
                        context.aborted, context.timed_out, context.expired_ids, context.marker_retries});
}

}  // namespace

Coordinator::Coordinator(Broker& broker)
    : Coordinator(broker.service_environment(), broker.cluster_role(), broker.partitions(), broker.flusher(),
                  broker.marker_channel(), broker.producer_ids()) {}

TransactionShard::TransactionShard(CoordinatorContext& context, LeaderEpoch coordinator_epoch)
    : TransactionShard(dependencies_of(context), coordinator_epoch) {}

MarkerWriter::MarkerWriter(CoordinatorContext& context, LeaderEpoch coordinator_epoch, OnWritten on_written)
    : MarkerWriter(dependencies_of(context), coordinator_epoch, std::move(on_written)) {}

RemoteChannels::RemoteChannels(Broker& broker)
    : RemoteChannels(broker.service_environment(), broker.control_loop(), broker.marker_channel()) {}

ClusterMarkerChannel::ClusterMarkerChannel(Broker& broker, coordinator::BrokerClient& client)
    : ClusterMarkerChannel(broker.service_environment(), broker.control_loop(), client, broker.marker_channel()) {}

RemoteVerifier::RemoteVerifier(Broker& broker, coordinator::BrokerClient& client)
    : RemoteVerifier(broker.service_environment(), broker.control_loop(), client) {}

void allocate_timely_producer_id(Broker& broker, std::function<void(std::optional<ProducerId>)> done) {
  allocate_producer_id_in_time(broker.service_environment(), broker.cluster_role(), broker.producer_ids(),
                               std::move(done));
}

}  // namespace cordwood::broker::transactions
