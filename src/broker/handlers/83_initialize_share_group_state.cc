// InitializeShareGroupState (key 83), version 0.
//
// A group coordinator creates the state of share partitions, or resets it with a higher state epoch.
#include "broker/handlers/api_table.h"
#include "broker/handlers/share_state_request.h"
#include "protocol/messages/initialize_share_group_state.h"

namespace cordwood::broker {

void handle_initialize_share_group_state(Broker& broker, Exchange exchange) {
  handle_share_state_request<protocol::InitializeShareGroupStateRequest, protocol::InitializeShareGroupStateResponse>(
      broker, std::move(exchange), share_state::Action::initialize);
}

}  // namespace cordwood::broker
