// The routes of the control API that add, read and remove the rules of fault injection:
//
//   POST /faults, /faults/ID/remove, /faults/clear
//   GET  /faults, /faults/ID
//
// docs/reference/control-api.md describes the bodies. Thread safety: safe for all threads.
#pragma once

#include <span>
#include <string>

#include "base/types.h"
#include "broker/pipeline/faults/fault_rules.h"
#include "net/http/http_server.h"

namespace cordwood::server {

// Responds to a request that has passed the guard, and whose decoded `path` starts with "faults". An error has its
// reason as plain text. `rules` is null without --faults, which gives 409. `brokers` are the ids that a rule may name.
net::HttpAnswer answer_fault_route(broker::FaultRules* rules, std::span<const NodeId> brokers,
                                   const net::HttpRequest& request, std::span<const std::string> path);

}  // namespace cordwood::server
