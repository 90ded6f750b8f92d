#include "broker/pipeline/faults/fault_spec.h"

#include <fmt/format.h>

#include <cstddef>
#include <utility>

#include "base/text/log_escape.h"
#include "broker/api/served_apis.h"
#include "broker/metadata/topic_name.h"
#include "broker/pipeline/faults/api_shapes.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace cordwood::broker {
namespace {

bool is_login_api(std::int16_t api_key) {
  return api_key == protocol::SaslHandshakeRequest::kApiKey || api_key == protocol::SaslAuthenticateRequest::kApiKey;
}

// A broker's connections to other brokers have ids of the form broker-NODE-PURPOSE.
bool is_cordwood_client(std::string_view client_id) {
  constexpr std::string_view kPrefix = "broker-";
  if (!client_id.starts_with(kPrefix)) return client_id == "cordwood-inspector" || client_id == "cordwood-health";
  const std::size_t after_node = client_id.find_first_not_of("0123456789", kPrefix.size());
  return after_node > kPrefix.size() && after_node != std::string_view::npos && client_id[after_node] == '-';
}

Result<void> check_field_of_action(const FaultSpec& spec, std::string_view field, bool is_set, FaultAction owner) {
  if (is_set == (spec.action == owner)) return {};
  const std::string_view action = kFaultActionNames.at(std::to_underlying(owner));
  return Error{Errc::invalid, is_set ? fmt::format("{}: only the action {} takes this field", field, action)
                                     : fmt::format("{}: the action {} needs this field", field, action)};
}

Result<void> check_filters_of_api(const FaultSpec& spec, const ApiEntry& api) {
  if (is_login_api(api.key)) {
    return Error{Errc::invalid, fmt::format("api: faults apply after authentication, so not to {}", api.name)};
  }
  const TopicScope scope = topic_scope_of(api.key);
  if (spec.topic && scope == TopicScope::none) {
    return Error{Errc::invalid,
                 fmt::format("topic: {} requests cannot be matched by topic; remove this filter", api.name)};
  }
  if (spec.partition && scope != TopicScope::partitions) {
    return Error{Errc::invalid,
                 fmt::format("partition: {} requests cannot be matched by partition; remove this filter", api.name)};
  }
  return {};
}

}  // namespace

Result<void> check_fault_spec(const FaultSpec& spec) {
  TRY(check_field_of_action(spec, "error", spec.error.has_value(), FaultAction::error));
  TRY(check_field_of_action(spec, "delay_ms", spec.delay.has_value(), FaultAction::delay));
  if (spec.error == protocol::ErrorCode::NONE) {
    return Error{Errc::invalid, "error: NONE would report success for a request that was not applied; name an error"};
  }
  if (spec.topic) {
    if (const auto problem = metadata::topic_name_fault(*spec.topic)) {
      return Error{Errc::invalid, "topic: " + escape_for_log(*problem)};
    }
  }
  return spec.api_key ? check_filters_of_api(spec, *find_api(*spec.api_key)) : Result<void>();
}

bool matches_header(const FaultSpec& spec, NodeId broker, std::int16_t api_key, std::string_view client_id) {
  const bool is_handshake = api_key == protocol::ApiVersionsRequest::kApiKey || is_login_api(api_key);
  const bool has_api = spec.api_key ? *spec.api_key == api_key : !is_handshake;
  const bool has_client = spec.client_id ? *spec.client_id == client_id : !is_cordwood_client(client_id);
  return has_api && has_client && (!spec.broker || *spec.broker == broker);
}

std::string describe_action(const FaultSpec& spec) {
  if (spec.error) return fmt::format("error {}", protocol::name_of(*spec.error));
  if (spec.delay) return fmt::format("delay of {} ms", spec.delay->value);
  return std::string(kFaultActionNames.at(std::to_underlying(spec.action)));
}

}  // namespace cordwood::broker
