// Passes the decision for a request to the controller of a single node.
#pragma once

#include "broker/metadata/controller/controller.h"

namespace cordwood::broker {

// On the request worker it also waits until the controller is done with the decision, so that large decoded requests do
// not pile up in the controller's queue.
void submit_to_controller(metadata::Controller& controller, metadata::Controller::Decide decide);

}  // namespace cordwood::broker
