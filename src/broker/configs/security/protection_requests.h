// Recognizes a request for protection under a name that the broker does not read, so that it can stop the start
// (docs/contributing/decisions/0016-security-fails-closed.md).
//
// Only the settings whose absence lets more clients in, or lets them do more, count as such requests. Without a key
// store, a JAAS entry or a super user, the broker does not start or admits fewer clients.
// Thread safety: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/config.h"
#include "protocol/security_protocol.h"

namespace cordwood::broker::configs {

// Returns the key that `name` stands for, if `value` asks for protection that `config` does not give. The listeners of
// `config` must have been read.
//
// `name` is a key or a variable. Case, separators, the prefixes KAFKA_ and KAFKA_CFG_, "TLS" for "SSL" and a few wrong
// letters make no difference.
std::optional<std::string> find_unmet_protection(const Config& config, std::string_view name, std::string_view value);

// Whether the protocol of a listener for clients passes `test`.
bool has_listener_that(const Config& config, bool (*test)(protocol::SecurityProtocol));

// The variable that sets `key` in the apache/kafka image: "a.b_c-d" gives "KAFKA_A_B__C___D".
std::string variable_of_key(std::string_view key);

}  // namespace cordwood::broker::configs
