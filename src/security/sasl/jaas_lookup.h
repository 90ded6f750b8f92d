// Finds the JAAS entries that apply to a client or a listener, in the order in which Kafka looks for them.
//
// Errors name the setting or the file and line, and contain no secret. Kerberos and login modules that Cordwood does
// not have are Errc::unsupported.
#pragma once

#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/sasl/jaas.h"
#include "security/settings.h"

namespace cordwood::security {

// The setting that names the JAAS file. For Kafka it is a system property; see add_java_options().
inline constexpr std::string_view kJaasFileKey = "java.security.auth.login.config";

// Sets NAME to VALUE for each -DNAME=VALUE in `options`, which is the value of the environment variable KAFKA_OPTS. It
// skips keys that are already set, and keys that start with "ssl.", "sasl.", "security." or "listener.", which Kafka
// does not read from system properties.
void add_java_options(Settings& settings, std::string_view options);

// Fails unless `mechanism` is PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER. The error names the setting `key`.
Result<void> check_mechanism(const Settings& settings, std::string_view key, std::string_view mechanism);

// Returns the entry in sasl.jaas.config, or else the one for `mechanism` in the KafkaClient section of the JAAS file.
Result<JaasEntry> find_client_jaas(const Settings& settings, std::string_view mechanism,
                                   const Environment& environment);

// Returns the entries for one mechanism of a listener; there is at least one. They come from the first of these:
//
//   1. listener.name.<listener>.<mechanism>.sasl.jaas.config
//   2. the section <listener>.KafkaServer of the JAAS file
//   3. its section KafkaServer
//
// `settings` are those of the listener, in which the listener's prefix has been applied.
Result<std::vector<JaasEntry>> find_server_jaas(const Settings& settings, std::string_view listener,
                                                std::string_view mechanism, const Environment& environment);

// Whether `entry` has the login module of `mechanism`.
bool is_entry_for(const JaasEntry& entry, std::string_view mechanism);

// Returns the entry with the options for logging in with `mechanism`, or for serving OAUTHBEARER. `entries` must not be
// empty.
Result<JaasEntry> choose_jaas_entry(const std::vector<JaasEntry>& entries, std::string_view mechanism);

// For PLAIN and SCRAM. Fails if the setting `key` names a Java class that would change how they work.
Result<void> check_default_class(const Settings& settings, std::string_view key);

}  // namespace cordwood::security
