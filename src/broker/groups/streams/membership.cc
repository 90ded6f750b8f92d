#include "broker/groups/streams/membership.h"

#include <memory>
#include <optional>
#include <utility>

#include "broker/groups/common/admission.h"
#include "broker/groups/consumer/member.h"
#include "broker/groups/conversion.h"
#include "broker/groups/group_store.h"
#include "broker/groups/streams/admission.h"
#include "broker/groups/streams/assignment/reconciliation.h"
#include "broker/groups/streams/decisions.h"
#include "broker/groups/streams/group_updater.h"
#include "broker/groups/streams/heartbeat_response.h"

namespace cordwood::broker::groups::streams {

using protocol::ErrorCode;

namespace {

using SharedConfiguration = std::shared_ptr<const ConfiguredTopology>;

// A heartbeat that nothing can reject any more.
struct AdmittedHeartbeat {
  std::optional<std::string> replaced_id;
  MemberMetadata previous_metadata;
  MemberMetadata metadata;
  std::optional<Topology> first_topology;
  SharedConfiguration configured;
  std::optional<Tasks> owned;
  std::optional<TaskOffsets> task_offsets;
};

// Reuses the last result while the topics of the topology stay the same.
OrRejection<SharedConfiguration> current_configuration(const SoftState& soft, const Topology& topology,
                                                       const metadata::Image& image) {
  if (soft.configured && (soft.configured_at == image.next_offset ||
                          soft.configured->metadata_hash == compute_metadata_hash(topology, image))) {
    return soft.configured;
  }
  return std::make_shared<const ConfiguredTopology>(TRY(configure_topology(topology, image)));
}

OrRejection<AdmittedHeartbeat> admit(GroupUpdater& updater, const HeartbeatRequest& request, const Caller& caller) {
  const Group& group = updater.group();
  const Admission admission = TRY(admit_member(group, request, updater.settings().max_size));
  AdmittedHeartbeat admitted;
  admitted.replaced_id = admission.replaced_id;
  admitted.previous_metadata = admission.member != nullptr ? admission.member->metadata : blank_metadata();
  admitted.metadata = TRY(updated_metadata(admission.member, request, caller));
  admitted.first_topology = TRY(admit_topology(group, request));
  const Topology& topology = admitted.first_topology ? *admitted.first_topology : *group.topology();
  admitted.configured = TRY(current_configuration(group.soft(), topology, updater.image()));
  if (group.topology() != nullptr) {
    // As in Kafka, StreamsGroupDescribe shows this result even if the heartbeat is then rejected for its tasks.
    updater.soft().configured = admitted.configured;
    updater.soft().configured_at = updater.image().next_offset;
  }
  admitted.owned = TRY(read_owned_tasks(request, admission.member, *admitted.configured));
  admitted.task_offsets = TRY(read_task_offsets(group, request));
  return admitted;
}

void note_shutdown_request(GroupUpdater& updater, const HeartbeatRequest& request) {
  if (!request.shutdown_application || updater.soft().shutdown_requested_by) return;
  updater.soft().shutdown_requested_by = request.member_id;
}

HeartbeatResult join_or_stay(GroupUpdater& updater, const HeartbeatRequest& request, const Caller& caller,
                             AdmittedHeartbeat admitted) {
  const std::string& member_id = request.member_id;
  if (updater.group().is_empty()) updater.start_initial_delay();
  // Replacing the only member empties the group for a moment, which ends a request to shut down. As in Kafka, the new
  // member still sees that request once.
  const std::optional<std::string> earlier_shutdown = updater.group().soft().shutdown_requested_by;
  if (admitted.replaced_id) updater.replace_static_member(*admitted.replaced_id, member_id);
  const bool is_shutdown_ending = earlier_shutdown && !updater.soft().shutdown_requested_by;
  if (admitted.metadata != admitted.previous_metadata) updater.write({MetadataChange{member_id, admitted.metadata}});
  if (admitted.first_topology) updater.write({TopologyChange{std::move(admitted.first_topology)}});

  SoftState& soft = updater.soft();
  soft.configured = admitted.configured;
  soft.configured_at = updater.image().next_offset;
  if (is_shutdown_ending) soft.shutdown_requested_by = earlier_shutdown;
  if (admitted.task_offsets) soft.task_offsets[member_id] = std::move(*admitted.task_offsets);
  note_shutdown_request(updater, request);

  updater.update_group_epoch(
      member_id, affects_assignment(admitted.previous_metadata, admitted.metadata, request.instance_id.has_value()));
  const std::optional<Status> delay = updater.update_targets();
  const bool has_other_tasks = updater.reconcile_member(member_id, admitted.owned);
  updater.restart_session(member_id);
  const auto& endpoint = admitted.metadata.user_endpoint;
  if (endpoint != admitted.previous_metadata.user_endpoint || (endpoint && has_other_tasks)) ++soft.endpoint_epoch;

  const Group& group = updater.group();
  HeartbeatResult result{member_response(group, member_id, delay, updater.settings(), caller.version), nullptr};
  if (is_shutdown_ending) soft.shutdown_requested_by.reset();
  if (has_other_tasks || request.member_epoch == consumer::kJoinEpoch) {
    set_assigned_tasks(result.response, group.find_member(member_id)->current.assigned);
  }
  if (request.endpoint_information_epoch != soft.endpoint_epoch) {
    result.response.partitions_by_user_endpoint = partitions_by_endpoint(group, member_id);
  }
  if (!admitted.configured->missing_topics.empty()) result.incomplete_topology = std::move(admitted.configured);
  return result;
}

OrRejection<HeartbeatResult> leave(GroupUpdater& updater, const HeartbeatRequest& request) {
  // A member that the group has already removed can still stop the application.
  note_shutdown_request(updater, request);
  const Member* member = TRY(identify_member(updater.group(), request));
  if (request.member_epoch == consumer::kStaticLeaveEpoch) {
    // Its session keeps running, and removes it unless it returns in time.
    updater.write({CurrentChange{request.member_id, after_static_leave(member->current)}});
  } else {
    updater.remove_member(request.member_id);
  }
  HeartbeatResult result;
  result.response.member_id = request.member_id;
  result.response.member_epoch = request.member_epoch;
  result.response.status = std::vector<HeartbeatResponse::Status>();
  return result;
}

OrRejection<HeartbeatResult> serve_heartbeat(GroupStore& store, GroupUpdater& updater, const HeartbeatRequest& request,
                                             const Caller& caller, coordinator::Operation& operation) {
  const auto* classic = store.find(request.group_id);
  const bool may_convert = classic != nullptr && classic->state() == GroupState::empty;
  TRY(common::check_group_id(store, GroupType::streams, request.group_id, request.member_epoch, may_convert));
  if (request.member_epoch < 0) return leave(updater, request);
  AdmittedHeartbeat admitted = TRY(admit(updater, request, caller));
  if (updater.group().has_records()) return join_or_stay(updater, request, caller, std::move(admitted));

  const bool was_classic = replace_empty_classic_group(store, request.group_id, operation);
  HeartbeatResult result = join_or_stay(updater, request, caller, std::move(admitted));
  // Kafka creates a group by replaying the records of its first heartbeat, so the soft state starts with the second.
  // Clients can see that in the endpoint epoch and in StreamsGroupDescribe.
  updater.soft() = {};
  if (!was_classic) result.response.endpoint_information_epoch = 0;
  return result;
}

}  // namespace

HeartbeatResult Membership::heartbeat(const HeartbeatRequest& request, const Caller& caller,
                                      coordinator::Operation& operation) {
  GroupUpdater updater(store_, environment_, request.group_id, operation);
  OrRejection<HeartbeatResult> result = serve_heartbeat(store_, updater, request, caller, operation);
  if (result) return *std::move(result);
  if (result.error().code == ErrorCode::UNKNOWN_SERVER_ERROR) {
    environment_.logger.warn("group {}: rejected a heartbeat of member {} because {}", request.group_id,
                             request.member_id, result.error().message);
  }
  return {to_heartbeat_response(result.error()), nullptr};
}

void Membership::start_sessions(coordinator::Operation& operation) {
  for (const auto& [id, group] : store_.streams_groups().groups()) {
    GroupUpdater(store_, environment_, id, operation).start_missing_timeouts();
  }
}

void Membership::after_rollback(const std::string& group_id, coordinator::Operation& operation) {
  GroupUpdater(store_, environment_, group_id, operation).start_missing_timeouts();
}

}  // namespace cordwood::broker::groups::streams
