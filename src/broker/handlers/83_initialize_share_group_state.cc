// InitializeShareGroupState (key 83), version 0.
//
// A group coordinator creates the state of share partitions, or resets it with a higher state epoch.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/share_state/request_call.h"
#include "protocol/messages/initialize_share_group_state.h"

namespace cordwood::broker {

void handle_initialize_share_group_state(Broker& broker, Exchange exchange) {
  serve_share_state_request<protocol::InitializeShareGroupStateRequest, protocol::InitializeShareGroupStateResponse>(
      broker.share_coordinator(), std::move(exchange), share_state::Action::initialize);
}

}  // namespace cordwood::broker
