// Parses JAAS configurations: the value of sasl.jaas.config, and the file that java.security.auth.login.config names.
//
//   KafkaServer {                                    // only a file has sections
//     org.apache.kafka.common.security.plain.PlainLoginModule required
//       user_alice="a secret";
//   };
//
// Errors have Errc::invalid and start with the position. They quote nothing from the text, because any part of a
// malformed configuration may be a password.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace cordwood::security {

// One login module with its options. Its control flag is checked and dropped.
struct JaasEntry {
  std::string module;  // the name of the Java class
  std::map<std::string, std::string, std::less<>> options;
  std::size_t line = 1;
  // Where the entry was written, for messages, such as "kafka.jaas line 2". The parsers leave it empty.
  std::string origin;

  // The view lives as long as the entry.
  std::optional<std::string_view> option(std::string_view key) const;
  // An error whose text is `origin`, a colon and `why`. Never put a secret in `why`.
  Error error(std::string_view why, Errc code = Errc::invalid) const;
};

// The entries of each section.
using JaasFile = std::map<std::string, std::vector<JaasEntry>, std::less<>>;

// Returns the value of the system property NAME for "${NAME}" in a file, or nothing if it is not set.
using JaasProperties = std::function<std::optional<std::string>(std::string_view name)>;

inline constexpr std::size_t kMaxJaasBytes = std::size_t{16} << 20;

// Parses the value of sasl.jaas.config, which has at least one entry.
Result<std::vector<JaasEntry>> parse_jaas_line(std::string_view text);

// Parses the bytes of a JAAS file, in any encoding that decode_text() reads.
Result<JaasFile> parse_jaas_file(std::string_view bytes, const JaasProperties& properties = {});

}  // namespace cordwood::security
