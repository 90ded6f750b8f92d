// The declarations of share_state/ and share_fetch/ that take a Broker, or a struct with one.
#include <utility>

#include "broker/broker.h"
#include "broker/share_fetch/dead_letters/producer.h"
#include "broker/share_fetch/dead_letters/topic.h"
#include "broker/share_fetch/dead_letters/writer.h"
#include "broker/share_fetch/delayed_request.h"
#include "broker/share_fetch/dependencies.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_fetch/session_cache.h"
#include "broker/share_state/pruning.h"
#include "broker/share_state/remote_coordinators.h"
#include "broker/share_state/state_shard.h"

namespace cordwood::broker::share_state {

Coordinator::Coordinator(Broker& broker)
    : Coordinator(broker.service_environment(), broker.cluster_role(), broker.partitions(), broker.flusher(),
                  broker.log_failures(), broker.topic_creator()) {}

RemoteCoordinators::RemoteCoordinators(Broker& broker, coordinator::BrokerClient& client)
    : RemoteCoordinators(broker.control_loop(), broker.clock(), client) {}

StateShard::StateShard(const ShardContext& context, PartitionId partition, LeaderEpoch epoch)
    : StateShard(Dependencies{context.broker.service_environment(), context.writes,
                              [&broker = context.broker](PartitionId id, LeaderEpoch leader_epoch, Offset offset) {
                                prune_log(broker, id, leader_epoch, offset);
                              },
                              context.updates_per_snapshot, context.prune_interval, context.cold_snapshot_interval},
                 partition, epoch) {}

void prune_log(Broker& broker, PartitionId partition, LeaderEpoch epoch, Offset offset) {
  prune_state_log(broker.service_environment(), broker.partitions(), broker.log_failures(), partition, epoch, offset);
}

}  // namespace cordwood::broker::share_state

namespace cordwood::broker::share_fetch {

Manager::Manager(Broker& broker) : Manager(broker.share_partitions().dependencies()) {}

SharePartitionFactory::SharePartitionFactory(Broker& broker)
    : SharePartitionFactory(broker.share_partitions().dependencies()) {}

DeadLetterProducer::DeadLetterProducer(Broker& broker) : DeadLetterProducer(broker.share_partitions().dependencies()) {}

DeadLetterWriter::DeadLetterWriter(Broker& broker) : DeadLetterWriter(broker.share_partitions().dependencies()) {}

GroupPartitions::GroupPartitions(const Environment& environment, std::string group_id)
    : GroupPartitions(environment.broker.service_environment(), environment.factory, environment.metrics,
                      std::move(group_id)) {}

SessionCache::SessionCache(const GroupPartitions::Environment& environment, std::size_t max_sessions)
    : SessionCache(environment.broker.service_environment(), environment.factory, environment.metrics, max_sessions) {}

void create_dead_letter_topic(Broker& broker, const std::string& name, std::function<void(const Status&)> done) {
  request_dead_letter_topic(broker.cluster_role(), name, std::move(done));
}

void run_share_request(Broker& broker, Exchange exchange, ShareRequest request, RespondToShareRequest respond) {
  start_share_request(broker.share_partitions(), std::move(exchange), std::move(request),
                      [&broker, respond](Exchange& same, ShareRequest& served) { respond(broker, same, served); });
}

}  // namespace cordwood::broker::share_fetch
