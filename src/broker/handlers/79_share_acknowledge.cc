// ShareAcknowledge (key 79), versions 1-2: v2 renewals (KIP-1222).
//
// It continues or closes a share session, and cannot open one. See docs/contributing/internals/coordinators.md.
#include <utility>

#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/api_table.h"
#include "broker/share_fetch/requests/admission.h"
#include "broker/share_fetch/requests/serving.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

ErrorCode check_share_acknowledge(Broker& broker, const Exchange& exchange,
                                  const protocol::ShareAcknowledgeRequest& request) {
  const ErrorCode error =
      share_fetch::check_share_member(broker.groups().features(), exchange, request.group_id, request.member_id);
  if (error != ErrorCode::NONE) return error;
  const bool opens_session = request.share_session_epoch == share_fetch::kInitialShareEpoch;
  return opens_session ? ErrorCode::INVALID_SHARE_SESSION_EPOCH : ErrorCode::NONE;
}

}  // namespace

void handle_share_acknowledge(Broker& broker, Exchange exchange) {
  share_fetch::serve_share_acknowledge(
      broker.share_partitions(), std::move(exchange),
      [&broker](const Exchange& same, const auto& request) { return check_share_acknowledge(broker, same, request); });
}

}  // namespace cordwood::broker
