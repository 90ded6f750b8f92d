// DeleteShareGroupState (key 86), version 0.
//
// A group coordinator deletes the state of share partitions. Deleting state that does not exist succeeds.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/share_state/request_call.h"
#include "protocol/messages/delete_share_group_state.h"

namespace cordwood::broker {

void handle_delete_share_group_state(Broker& broker, Exchange exchange) {
  serve_share_state_request<protocol::DeleteShareGroupStateRequest, protocol::DeleteShareGroupStateResponse>(
      broker.share_coordinator(), std::move(exchange), share_state::Action::remove);
}

}  // namespace cordwood::broker
