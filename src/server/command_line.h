// server/command_line.h — what the program was asked to do.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/result.h"
#include "command/command.h"

namespace cordwood::server {

struct ShowHelp {
  bool operator==(const ShowHelp&) const = default;
};
struct ShowVersion {
  bool operator==(const ShowVersion&) const = default;
};

// One --topic flag.
struct StartupTopic {
  std::string name;
  std::optional<std::int32_t> partitions;  // absent: num.partitions
  bool operator==(const StartupTopic&) const = default;
};

// One --broker-override flag.
struct BrokerOverride {
  std::int32_t broker = 0;  // from 1 to RunBroker::brokers
  std::string key;
  std::string value;
  bool operator==(const BrokerOverride&) const = default;
};

enum class LogFormat : std::uint8_t { text, json };

struct RunBroker {
  std::string properties_file;  // "" for none
  std::vector<std::pair<std::string, std::string>> overrides;  // in order; a later one of the same key wins
  std::optional<std::string> data_dir;
  std::optional<std::uint16_t> port;
  std::vector<StartupTopic> topics;  // with distinct, valid names
  bool ephemeral = false;
  LogFormat log_format = LogFormat::text;
  std::optional<std::int32_t> brokers;  // of a local cluster; absent for one broker by itself
  std::optional<std::string> remote_storage;
  bool faults = false;                           // only with `ephemeral`
  std::optional<std::string> from_dir;           // only with `ephemeral`, and only with a temporary data directory
  std::vector<BrokerOverride> broker_overrides;  // in order; only with `brokers`
  bool operator==(const RunBroker&) const = default;
};
using Command = std::variant<RunBroker, ShowHelp, ShowVersion>;

// `arguments` without the program's name. Errors: invalid with one sentence for the user.
Result<Command> parse_command_line(const std::vector<std::string>& arguments);

// Parses the value of --port. Fails with Errc::invalid.
Result<std::uint16_t> parse_port(std::string_view text);

// The declaration of `cordwood broker`, from which its parser, help, man page and completion are made.
const cli::Command& broker_command();

std::string help_text();
std::string version_text();  // "0.1.0"
std::string version_line();  // "cordwood 0.1.0 (COMMIT)\nOpenSSL 3.0.17\n"

}  // namespace cordwood::server
