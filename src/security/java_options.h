// Reads the -D options that Kafka's JVM would get from the environment.
//
// Each option becomes a setting under its own spelling, such as "-Djavax.net.ssl.trustStore", with its variable as the
// origin. Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "security/settings.h"

namespace cordwood::security {

// The start of the keys that add_java_variables() sets.
inline constexpr std::string_view kJavaOptionPrefix = "-D";

using JavaVariables = std::map<std::string, std::string>;  // by name
enum class JavaProgram : std::uint8_t { broker, command };

// Returns the variables that are set, of those that the JVM or Kafka's script for `program` reads.
JavaVariables find_java_variables(JavaProgram program,
                                  const std::function<std::optional<std::string>(std::string_view name)>& variable);

// Whether this variable has a JVM option that Cordwood acts on.
bool has_security_options(std::string_view name, std::string_view value);

// Adds the options with Java's precedence. An option also sets its name without "-D", unless that key is already set or
// starts with "ssl.", "sasl.", "security." or "listener.", which Kafka does not read from system properties.
void add_java_variables(Settings& settings, const JavaVariables& variables);

// Returns the security properties in the file of -Djava.security.properties, and the -D options under their bare names
// where the file has no such key. Fails if that file cannot be read, or if options are in a file of their own.
Result<Settings> read_java_security_properties(const Settings& settings, io::FileSystem& fs);

}  // namespace cordwood::security
