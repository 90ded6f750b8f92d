// StreamsGroupHeartbeat (key 88), versions 0-1. Version 1 adds the acceptable recovery lag and MISSING_CLIENT_TAGS.
//
// A member of a streams group (KIP-1071) joins, stays and leaves with this request. groups/streams/ has the rules.
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/streams/heartbeat_response.h"
#include "broker/groups/streams/validation.h"
#include "broker/handlers/api_table.h"
#include "broker/security/security.h"

namespace cordwood::broker {
namespace {

namespace streams = groups::streams;

streams::OrRejection<void> check_streams_heartbeat(Broker& broker, const Exchange& exchange,
                                                   const streams::HeartbeatRequest& request) {
  if (!broker.groups().features().is_available(groups::GroupFeature::streams)) {
    return streams::Rejection{protocol::ErrorCode::UNSUPPORTED_VERSION, ""};
  }
  if (authorise(exchange, Operation::read, Resource::group, request.group_id) == Verdict::denied) {
    return streams::Rejection{protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED, ""};
  }
  const std::vector<std::string_view> topics = TRY(streams::validate_topic_names(request));
  for (const std::string_view topic : topics) {
    if (authorise(exchange, Operation::describe, Resource::topic, topic) == Verdict::denied) {
      return streams::Rejection{protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED, ""};
    }
  }
  return streams::validate_heartbeat(request);
}

void respond_to_streams_heartbeat(Broker& broker, Exchange& exchange, streams::HeartbeatResult result) {
  if (result.incomplete_topology) {
    const DurationMs retry_backoff{std::int64_t{2} * result.response.heartbeat_interval_ms};
    streams::extend_status(result.response, streams::StatusCode::missing_internal_topics,
                           broker.groups().streams_topic_creator().start_creating(
                               broker.clock(), broker.cluster_role(), broker.security().quotas(), exchange,
                               result.incomplete_topology->missing_topics, retry_backoff));
  }
  respond_within_limit(broker.request_limiter(), exchange, result.response);
}

void run_streams_heartbeat(Broker& broker, const std::shared_ptr<Exchange>& exchange,
                           const streams::HeartbeatRequest& request) {
  const groups::Caller caller{exchange->version(), exchange->client_id(), exchange->peer().remote_host};
  broker.groups().runtime().execute(
      request.group_id,
      [&](groups::GroupShard& shard, coordinator::Operation& operation) {
        return shard.streams.heartbeat(request, caller, operation);
      },
      [&broker, exchange](streams::HeartbeatResult result, protocol::ErrorCode error) {
        if (error != protocol::ErrorCode::NONE) return exchange->answer(streams::to_heartbeat_response({error, ""}));
        respond_to_streams_heartbeat(broker, *exchange, std::move(result));
      });
}

}  // namespace

void handle_streams_group_heartbeat(Broker& broker, Exchange exchange) {
  streams::HeartbeatRequest request;
  if (!exchange.decode(request)) return;
  if (const auto checked = check_streams_heartbeat(broker, exchange, request); !checked) {
    return exchange.answer(streams::to_heartbeat_response(checked.error()));
  }

  const auto waiting = std::make_shared<Exchange>(std::move(exchange));
  // Only a join can create a group.
  if (request.member_epoch != groups::consumer::kJoinEpoch) return run_streams_heartbeat(broker, waiting, request);
  broker.groups().features().enable_on_first_use(
      groups::GroupFeature::streams, [&broker, waiting, request = std::move(request)](bool is_enabled) {
        if (is_enabled) return run_streams_heartbeat(broker, waiting, request);
        const protocol::ErrorCode error = broker.groups().features().first_use_error(groups::GroupFeature::streams);
        waiting->answer(streams::to_heartbeat_response({error, ""}));
      });
}

}  // namespace cordwood::broker
