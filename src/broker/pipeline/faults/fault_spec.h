// What a rule of fault injection does, and to which requests. docs/guide/faults.md describes it for users.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

enum class FaultAction : std::uint8_t { error, delay, disconnect, drop_response };
// In the order of the enum.
inline constexpr std::array<std::string_view, 4> kFaultActionNames{"error", "delay", "disconnect", "drop_response"};

struct FaultSpec {
  FaultAction action = FaultAction::disconnect;
  std::optional<protocol::ErrorCode> error;  // only for FaultAction::error
  std::optional<DurationMs> delay;           // only for FaultAction::delay

  // The filters. A request must pass all that are set.
  std::optional<std::int16_t> api_key;  // of a served API
  std::optional<std::string> topic;
  std::optional<std::int32_t> partition;
  std::optional<std::string> client_id;
  std::optional<NodeId> broker;

  std::optional<std::int64_t> count = 1;  // absent if the hits are unlimited
};

// Fails with Errc::invalid if the fields do not fit the action, or if no request could match. The message starts with
// the name that the field has in the control API.
Result<void> check_fault_spec(const FaultSpec& spec);

// Applies the filters that need no look at the request's body.
//
// ApiVersions matches only a rule that names it, because every connection begins with it. Cordwood's own clients, such
// as followers, match only a rule that names their client id.
bool matches_header(const FaultSpec& spec, NodeId broker, std::int16_t api_key, std::string_view client_id);

// Returns the effect for the log, such as "delay of 500 ms".
std::string describe_action(const FaultSpec& spec);

}  // namespace cordwood::broker
