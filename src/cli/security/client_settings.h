// The parts of a client's properties that concern security: config providers, TLS and SASL.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "cli/support/admin_client.h"
#include "command/session.h"

namespace cordwood::cli {

// Replaces the placeholders of the providers that the properties declare, as Kafka's clients do.
//
// Fails with Errc::invalid if a placeholder in an ssl.*, sasl.* or security.* property cannot be resolved. In any other
// property it stays as it is. The message contains no resolved text.
Result<void> resolve_config_providers(Properties& properties, Session& session);

// Loads the stores and credentials that security.protocol calls for. Returns null for PLAINTEXT, without any work.
//
// System properties, such as the name of the JAAS file, come from the -D options in KAFKA_OPTS and the JVM's other
// variables. The clock and the file system of `session` must outlive the result. Errors name the property and contain
// no secret.
Result<std::shared_ptr<const security::ClientSecurity>> open_client_security(const Properties& properties,
                                                                             Session& session);

// Returns `argument`, a word of a command line, or "[hidden]" if it may set a secret.
std::string without_secret(std::string_view argument);

}  // namespace cordwood::cli
