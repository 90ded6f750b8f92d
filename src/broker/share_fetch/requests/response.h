// Builds the responses to ShareFetch and ShareAcknowledge. As in Kafka, only the errors of acknowledgements have
// messages.
#pragma once

#include "broker/exchange.h"
#include "broker/share_fetch/delayed_request.h"
#include "broker/share_fetch/dependencies.h"

namespace cordwood::broker::share_fetch {

// Sends the response, and moves the records and messages out of `request`. For a ShareFetch it also updates the
// session.
void respond_to_share_request(const Dependencies& deps, Exchange& exchange, ShareRequest& request);

}  // namespace cordwood::broker::share_fetch
