// ShareFetch (key 78), versions 1-2: v2 acquire modes (KIP-1206) and renewals (KIP-1222).
//
// See docs/contributing/internals/coordinators.md.
#include <utility>

#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/handlers/api_table.h"
#include "broker/share_fetch/requests/admission.h"
#include "broker/share_fetch/requests/serving.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

ErrorCode check_share_fetch(Broker& broker, const Exchange& exchange, const protocol::ShareFetchRequest& request) {
  const ErrorCode error =
      share_fetch::check_share_member(broker.groups().features(), exchange, request.group_id, request.member_id);
  if (error != ErrorCode::NONE) return error;
  // A renewal must not wait for records, because the renewed locks could time out meanwhile.
  const bool fetches =
      request.max_bytes != 0 || request.min_bytes != 0 || request.max_records != 0 || request.max_wait_ms != 0;
  if (request.is_renew_ack && fetches) return ErrorCode::INVALID_REQUEST;
  const bool opens_session = request.share_session_epoch == share_fetch::kInitialShareEpoch;
  return opens_session && share_fetch::has_acknowledgement_batches(request) ? ErrorCode::INVALID_REQUEST
                                                                            : ErrorCode::NONE;
}

}  // namespace

void handle_share_fetch(Broker& broker, Exchange exchange) {
  share_fetch::serve_share_fetch(
      broker.share_partitions(), std::move(exchange),
      [&broker](const Exchange& same, const auto& request) { return check_share_fetch(broker, same, request); });
}

}  // namespace cordwood::broker
