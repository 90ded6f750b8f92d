// WriteShareGroupState (key 85), versions 0-1: v1 the delivery complete count (KIP-1226).
//
// A partition leader merges changes into the state of share partitions.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/share_state/request_call.h"
#include "protocol/messages/write_share_group_state.h"

namespace cordwood::broker {

void handle_write_share_group_state(Broker& broker, Exchange exchange) {
  serve_share_state_request<protocol::WriteShareGroupStateRequest, protocol::WriteShareGroupStateResponse>(
      broker.share_coordinator(), std::move(exchange), share_state::Action::write);
}

}  // namespace cordwood::broker
