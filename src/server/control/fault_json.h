// A rule of fault injection in the JSON of the control API.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "broker/pipeline/faults/fault_rules.h"

namespace cordwood::server {

// Checks each field by itself; check_fault_spec() checks how they combine. Fails with Errc::invalid.
Result<broker::FaultSpec> parse_fault_spec(std::string_view body);

// Returns a flat object with all fields. Those that are not set are null.
std::string fault_rule_json(const broker::FaultRule& rule);

}  // namespace cordwood::server
