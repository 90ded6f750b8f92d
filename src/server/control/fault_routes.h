// The routes of the control API that add, read and remove the rules of fault injection:
//
//   POST /faults, /faults/ID/remove, /faults/clear
//   GET  /faults, /faults/ID
//
// docs/reference/control-api.md describes the bodies. Thread safety: safe for all threads.
#pragma once

#include <span>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "broker/pipeline/faults/fault_rules.h"
#include "server/control/control_request.h"

namespace cordwood::server {

// The path of `request` starts with "faults". `rules` is null without --faults. `brokers` are the ids that a rule may
// name.
Result<std::string> handle_fault_request(const ControlRequest& request, broker::FaultRules* rules,
                                         std::span<const NodeId> brokers);

}  // namespace cordwood::server
