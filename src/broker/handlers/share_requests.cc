#include "broker/handlers/share_requests.h"

#include <algorithm>
#include <utility>

#include "broker/authorizer.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/share/admission.h"

namespace cordwood::broker {

using protocol::ErrorCode;

void start_share_request(Broker& broker, Exchange exchange, share_fetch::ShareRequest request,
                         RespondToShareRequest respond) {
  // Two pointers fit into a std::function, so this allocates nothing.
  share_fetch::run_share_request(
      broker.share_partitions(), std::move(exchange), std::move(request),
      [&broker, respond](Exchange& same, share_fetch::ShareRequest& served) { respond(broker, same, served); });
}

ErrorCode check_share_member(Broker& broker, const Exchange& exchange, const std::optional<std::string>& group_id,
                             const std::optional<std::string>& member_id) {
  if (!broker.groups().features().may_be_enabled(groups::GroupFeature::share)) return ErrorCode::UNSUPPORTED_VERSION;
  if (!group_id) return ErrorCode::INVALID_REQUEST;
  if (authorise(exchange, Operation::read, Resource::group, *group_id) == Verdict::denied) {
    return ErrorCode::GROUP_AUTHORIZATION_FAILED;
  }
  return member_id && groups::share::is_valid_member_id(*member_id) ? ErrorCode::NONE : ErrorCode::INVALID_REQUEST;
}

Located locate_for_share_request(Broker& broker, const Exchange& exchange, const share_fetch::PartitionKey& key) {
  Located located = locate(broker, key.topic_id, key.partition);
  if (authorize_by_topic_id(broker, exchange, Operation::read, key.topic_id, located) == Verdict::denied) {
    return {nullptr, ErrorCode::TOPIC_AUTHORIZATION_FAILED};
  }
  return located;
}

bool is_readable_somewhere(const Located& located) {
  return located.error != ErrorCode::UNKNOWN_TOPIC_ID && located.error != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION &&
         located.error != ErrorCode::TOPIC_AUTHORIZATION_FAILED;
}

void check_acknowledgements(Broker& broker, const Exchange& exchange, bool may_renew,
                            share_fetch::RequestAcknowledgements& acknowledgements) {
  using share_fetch::PartitionAcknowledgements;
  acknowledgements.sort_partitions();
  for (PartitionAcknowledgements& entry : acknowledgements.partitions) {
    const auto batches = acknowledgements.batches_of(entry);
    const Located located = locate_for_share_request(broker, exchange, entry.key);
    if (located.error != ErrorCode::UNKNOWN_TOPIC_ID && !share_fetch::are_well_formed(batches, may_renew)) {
      entry.status.error = ErrorCode::INVALID_REQUEST;
    } else if (!is_readable_somewhere(located)) {
      entry.status.error = located.error;
    } else if (!batches.empty()) {
      entry.is_submitted = true;
      entry.counts = share_fetch::count_by_type(batches);
    }
  }
  // Kafka lists the partitions without batches only beside one that it has submitted.
  if (std::ranges::none_of(acknowledgements.partitions, &PartitionAcknowledgements::is_submitted)) {
    std::erase_if(acknowledgements.partitions,
                  [](const PartitionAcknowledgements& entry) { return entry.status.is_ok(); });
  }
}

}  // namespace cordwood::broker
