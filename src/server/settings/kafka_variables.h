// Reads broker settings from KAFKA_* environment variables, as the apache/kafka container image does.
//
// The image turns every such variable into a setting, and Kafka ignores the keys that it does not know. Cordwood
// rejects misspelled keys, so it leaves those variables out here: they often belong to a client, a JVM or Kubernetes.
// unread_settings.h checks that none of them asks for protection.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "broker/config.h"
#include "server/settings/variables.h"

namespace cordwood::server {

inline constexpr std::string_view kJavaOptionsVariable = "KAFKA_OPTS";

// "KAFKA_A_B__C___D" gives "a.b_c-d". `name` must start with "KAFKA_".
std::string key_of_variable(std::string_view name);

// Returns the settings, each with its variable as the origin. Logs the names of the variables that it used and of those
// that it ignored, but no values. Fails only if the value of a broker setting is not valid properties text.
Result<std::vector<broker::Setting>> settings_from_variables(const Variables& variables, Logger& logger);

enum class LoopbackHosts { replace, keep };

// Returns `advertised` with the hosts replaced by 0.0.0.0: the image's default for KAFKA_LISTENERS. Outside a
// container, a loopback host should be kept, because nobody meant to open that port to other machines.
std::string listeners_from_advertised(std::string_view advertised, LoopbackHosts loopback);

// Applies KAFKA_LOG4J_ROOT_LOGLEVEL to `logger`.
void apply_log_level(const Variables& variables, Logger& logger);

}  // namespace cordwood::server
