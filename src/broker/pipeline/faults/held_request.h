// Holds a request for the delay of a rule, without blocking its event loop.
//
// The connection starts no later request meanwhile, because a held request has not allowed pipelining.
#pragma once

#include <functional>
#include <memory>

#include "broker/exchange.h"
#include "broker/pipeline/faults/fault_rules.h"

namespace cordwood::broker {

// Call it on the event loop of the exchange. `resume` runs there when the delay has passed or the rule is removed. As
// on a slow broker, that also happens if the client has gone. If the broker shuts down first, the exchange is closed.
void hold_request(Broker& broker, Exchange exchange, std::shared_ptr<const FaultRule> rule,
                  std::function<void(Exchange)> resume);

}  // namespace cordwood::broker
