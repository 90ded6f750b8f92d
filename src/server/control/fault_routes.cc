#include "server/control/fault_routes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/text/log_escape.h"
#include "command/options.h"
#include "server/control/fault_json.h"
#include "server/control/json_body.h"

namespace cordwood::server {
namespace {

Result<std::string> add_fault_rule(broker::FaultRules& rules, std::span<const NodeId> brokers, std::string_view body) {
  broker::FaultSpec spec = TRY(parse_fault_spec(body));
  if (spec.broker && std::ranges::count(brokers, *spec.broker) == 0) {
    std::vector<std::int32_t> ids;
    for (const NodeId id : brokers) ids.push_back(id.value);
    return Error{Errc::not_found,
                 fmt::format("broker: there is no broker {}; use {}", spec.broker->value, fmt::join(ids, " or "))};
  }
  const std::shared_ptr<broker::FaultRule> rule = TRY(rules.add(std::move(spec)));
  return fault_rule_json(*rule);
}

std::string list_fault_rules(const broker::FaultRules& rules) {
  std::vector<std::string> objects;
  for (const auto& rule : rules.all()) objects.push_back(fault_rule_json(*rule));
  return fmt::format("[{}]", fmt::join(objects, ","));
}

Result<std::string> clear_fault_rules(const broker::FaultRules& rules, std::string_view body) {
  TRY(JsonBody::parse(body, {}));
  // Also those that are used up, because they may still hold requests.
  for (const auto& rule : rules.all()) rule->remove();
  return std::string("{}");
}

// Reads or removes the rule that the path names.
Result<std::string> handle_one_fault_rule(const broker::FaultRules& rules, const ControlRequest& request) {
  const std::optional<std::int64_t> id = cli::parse_number<std::int64_t>(request.path[1]);
  const std::shared_ptr<broker::FaultRule> rule = id ? rules.find(*id) : nullptr;
  if (!rule) return Error{Errc::not_found, fmt::format("there is no fault rule {}", escape_for_log(request.path[1]))};
  if (request.is_post) {
    TRY(JsonBody::parse(request.body, {}));
    rule->remove();
  }
  return fault_rule_json(*rule);
}

}  // namespace

Result<std::string> handle_fault_request(const ControlRequest& request, broker::FaultRules* rules,
                                         std::span<const NodeId> brokers) {
  if (rules == nullptr) return Error{Errc::unsupported, "fault injection is off; start the broker with --faults"};
  const std::span<const std::string> path = request.path;
  if (request.is_post) {
    if (path.size() == 1) return add_fault_rule(*rules, brokers, request.body);
    if (path.size() == 2 && path[1] == "clear") return clear_fault_rules(*rules, request.body);
    if (path.size() == 3 && path[2] == "remove") return handle_one_fault_rule(*rules, request);
  } else {
    if (path.size() == 1) return list_fault_rules(*rules);
    if (path.size() == 2 && path[1] != "clear") return handle_one_fault_rule(*rules, request);
  }
  return Error{Errc::not_found,
               "use POST with /faults, /faults/ID/remove or /faults/clear, or GET with /faults or /faults/ID"};
}

}  // namespace cordwood::server
