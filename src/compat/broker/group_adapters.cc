// The declarations of groups/ that take a Broker.
#include <utility>

#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/offsets/transactional_commit.h"
#include "broker/groups/share/end_offsets.h"
#include "broker/groups/share/group_deletion.h"
#include "broker/groups/share/offset_changes.h"
#include "broker/groups/share/offset_reader.h"
#include "broker/groups/streams/topology/internal_topic_creator.h"
#include "broker/security/security.h"
#include "broker/share_state/coordinator.h"

namespace cordwood::broker::groups {

Coordinator::Coordinator(Broker& broker)
    : Coordinator(broker.service_environment(), broker.cluster_role(), broker.partitions(), broker.flusher(),
                  broker.share_coordinator()) {}

std::shared_ptr<GroupEnvironment> make_group_environment(Broker& broker) {
  return make_shard_environment(broker.service_environment(), broker.cluster_role(),
                                broker.share_coordinator().persister());
}

consumer::Environment consumer::Environment::of(Broker& broker) {
  return create(broker.service_environment());
}

share::Environment share::Environment::of(Broker& broker) {
  return create(broker.service_environment(), broker.cluster_role(), broker.share_coordinator().persister());
}

streams::Environment streams::Environment::of(Broker& broker) {
  return create(broker.service_environment());
}

std::string streams::InternalTopicCreator::create(Broker& broker, const Exchange& heartbeat, const Topics& topics,
                                                  DurationMs retry_backoff) {
  return start_creating(broker.clock(), broker.cluster_role(), broker.security().quotas(), heartbeat, topics,
                        retry_backoff);
}

void commit_in_transaction(Broker& broker, const protocol::TxnOffsetCommitRequest& request, const Caller& caller,
                           std::function<void(protocol::TxnOffsetCommitResponse)> done) {
  commit_transactional_offsets(
      {broker.service_environment(), broker.partitions(), broker.groups().runtime(), broker.verification_channel()},
      request, caller, std::move(done));
}

void RaisableFeatures::reload(Broker& broker) {
  load_from(broker.cluster_role());
}

bool is_enabled(const Broker& broker, GroupFeature feature) {
  return is_feature_enabled(broker.config(), *broker.image(), feature);
}

bool is_available(Broker& broker, GroupFeature feature) {
  return broker.groups().features().is_available(feature);
}

void enable_on_first_use(Broker& broker, GroupFeature feature, std::function<void(bool is_enabled)> done) {
  broker.groups().features().enable_on_first_use(feature, std::move(done));
}

protocol::ErrorCode first_use_error(Broker& broker, GroupFeature feature) {
  return broker.groups().features().first_use_error(feature);
}

}  // namespace cordwood::broker::groups

namespace cordwood::broker::groups::share {

void alter_offsets(Broker& broker, const AlterRequest& request, const std::function<void(AlterResponse)>& done) {
  alter_start_offsets(broker.groups().share_admin(), request, done);
}

void delete_offsets(Broker& broker, const DeleteRequest& request, const std::function<void(DeleteResponse)>& done) {
  delete_start_offsets(broker.groups().share_admin(), request, done);
}

void check_offset_deletion(Broker& broker, const DeleteRequest& request,
                           const std::function<void(DeleteResponse)>& done) {
  check_start_offset_deletion(broker.groups().share_admin(), request, done);
}

void describe_offsets(Broker& broker, const OffsetsQuery& query, std::function<void(DescribedOffsets)> done) {
  describe_start_offsets(broker.groups().share_admin(), query, std::move(done));
}

void delete_group_state(Broker& broker, const std::string& group_id,
                        const std::function<void(protocol::ErrorCode)>& done) {
  delete_persisted_state(broker.groups().share_admin(), group_id, done);
}

void find_end_offsets(Broker& broker, const std::set<TopicPartition>& partitions,
                      std::function<void(const EndOffsets&)> done) {
  query_end_offsets(broker.groups().share_admin(), partitions, std::move(done));
}

}  // namespace cordwood::broker::groups::share
