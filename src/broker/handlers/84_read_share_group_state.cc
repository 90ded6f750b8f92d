// ReadShareGroupState (key 84), version 0.
//
// A partition leader reads the state of share partitions. A new leader epoch is stored, and fences earlier leaders.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/share_state/request_call.h"
#include "protocol/messages/read_share_group_state.h"

namespace cordwood::broker {

void handle_read_share_group_state(Broker& broker, Exchange exchange) {
  serve_share_state_request<protocol::ReadShareGroupStateRequest, protocol::ReadShareGroupStateResponse>(
      broker.share_coordinator(), std::move(exchange), share_state::Action::read);
}

}  // namespace cordwood::broker
