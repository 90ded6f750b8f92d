// ReadShareGroupStateSummary (key 87), versions 0-1: v1 the delivery complete count (KIP-1226).
//
// A group coordinator reads the start offsets of share partitions. It fences nobody.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/share_state/request_call.h"
#include "protocol/messages/read_share_group_state_summary.h"

namespace cordwood::broker {

void handle_read_share_group_state_summary(Broker& broker, Exchange exchange) {
  serve_share_state_request<protocol::ReadShareGroupStateSummaryRequest, protocol::ReadShareGroupStateSummaryResponse>(
      broker.share_coordinator(), std::move(exchange), share_state::Action::read_summary);
}

}  // namespace cordwood::broker
