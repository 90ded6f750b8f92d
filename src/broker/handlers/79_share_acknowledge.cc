// ShareAcknowledge (key 79), versions 1-2: v2 renewals (KIP-1222).
//
// It continues or closes a share session, and cannot open one. See docs/contributing/internals/coordinators.md.
#include <utility>

#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/large_share_request.h"
#include "broker/handlers/share_requests.h"
#include "broker/share_fetch/delayed_request.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_fetch/session_cache.h"
#include "protocol/messages/share_acknowledge.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::ShareAcknowledgeRequest;
using protocol::ShareAcknowledgeResponse;

void respond_to_share_acknowledge(Broker& broker, Exchange& exchange, share_fetch::ShareRequest& request) {
  ShareResponseBuilder<ShareAcknowledgeResponse> builder(broker, exchange,
                                                         request.session->group()->record_lock_duration());
  for (share_fetch::PartitionAcknowledgements& entry : request.acknowledgements.partitions) {
    builder.set_error(entry.key, entry.status.error);
    builder.entry(entry.key).error_message = std::move(entry.status.message);
  }
  exchange.answer(builder.response());
}

// Returns false if it has rejected the request.
bool prepare_share_acknowledge(Broker& broker, Exchange& exchange, const ShareAcknowledgeRequest& request,
                               share_fetch::ShareRequest& work) {
  const auto reject = [&](ErrorCode error) {
    reject_share_request<ShareAcknowledgeResponse>(exchange, error);
    return false;
  };
  const ErrorCode error = check_share_member(broker, exchange, request.group_id, request.member_id);
  if (error != ErrorCode::NONE) return reject(error);
  if (request.share_session_epoch == share_fetch::kInitialShareEpoch)
    return reject(ErrorCode::INVALID_SHARE_SESSION_EPOCH);

  auto admission = broker.share_partitions().sessions().admit(
      {*request.group_id, *request.member_id, request.share_session_epoch, exchange.peer().connection_id, {}, {}},
      nullptr);
  if (admission.error != ErrorCode::NONE) return reject(admission.error);

  work.session = std::move(admission.session);
  work.epoch = request.share_session_epoch;
  collect_acknowledgements(broker, exchange, request, work.acknowledgements);
  return true;
}

}  // namespace

void handle_share_acknowledge(Broker& broker, Exchange exchange) {
  if (exchange.request_bytes() > kMaxLoopShareRequestBytes) {
    return handle_large_share_request<ShareAcknowledgeRequest, prepare_share_acknowledge, respond_to_share_acknowledge>(
        broker, std::move(exchange));
  }
  ReusedShareRequest<ShareAcknowledgeRequest> decoded(exchange);
  ShareAcknowledgeRequest& request = decoded.get();
  share_fetch::ShareRequest work;
  if (!exchange.decode(request) || !prepare_share_acknowledge(broker, exchange, request, work)) return;
  start_share_request(broker, std::move(exchange), std::move(work), respond_to_share_acknowledge);
}

}  // namespace cordwood::broker
