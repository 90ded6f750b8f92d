#include "server/stop_brokers.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdint>
#include <fstream>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/text/log_escape.h"
#include "base/text/properties.h"
#include "broker/config.h"
#include "broker/configs/config_value.h"
#include "server/command_line.h"
#include "server/server_commands.h"

namespace cordwood::server {
namespace {

struct BrokerProcess {
  pid_t pid = 0;
  io::Path directory;  // in /proc
  std::vector<std::string> command_line;
};

struct StopSelection {
  std::optional<NodeId> node_id;
  bool roles_match = true;
};

// Lists the brokers of this user, whichever copy of the program they run.
Result<std::vector<BrokerProcess>> running_brokers(io::FileSystem& fs) {
  std::vector<BrokerProcess> brokers;
  for (const io::DirectoryEntry& entry : TRY(fs.list("/proc"))) {
    const std::optional<std::int32_t> pid = cli::parse_number<std::int32_t>(entry.name);
    if (!pid || *pid == ::getpid()) continue;
    BrokerProcess process{*pid, io::join("/proc", entry.name), {}};
    struct stat status{};
    if (::stat(process.directory.c_str(), &status) != 0 || status.st_uid != ::getuid()) continue;
    std::ifstream file(io::join(process.directory, "cmdline"), std::ios::binary);
    for (std::string word; std::getline(file, word, '\0');) process.command_line.push_back(word);
    if (is_broker_command_line(process.command_line)) brokers.push_back(std::move(process));
  }
  return brokers;
}

Result<NodeId> parse_node_id(std::string_view text, std::string_view source) {
  const std::optional<std::int32_t> id = cli::parse_number<std::int32_t>(broker::configs::trim(text));
  if (!id || *id < 0) {
    return Error{Errc::invalid, fmt::format("{} must be a number from 0 to {}, not '{}'", source, INT32_MAX, text)};
  }
  return NodeId{*id};
}

// As in Kafka's script, the roles must equal process.roles: "broker" does not select a combined node.
Result<bool> roles_select_cordwood(const std::string& text) {
  const std::vector<std::string> listed = broker::configs::split_list(text);
  const std::set<std::string> roles(listed.begin(), listed.end());
  if (roles.empty() || roles.size() != roles.count("broker") + roles.count("controller")) {
    return Error{Errc::invalid,
                 fmt::format("--process-role must be broker, controller or broker,controller, not '{}'", text)};
  }
  return roles.size() == 2;
}

Result<StopSelection> read_stop_selection(const cli::Options& options, cli::Session& session) {
  if (!options.words().empty()) {
    return Error{Errc::invalid,
                 fmt::format("unexpected argument '{}'; use --node-id=ID to select a broker", options.words().front())};
  }
  const std::vector<std::string> ids = options.values("node-id");
  const std::vector<std::string> roles = options.values("process-role");
  if (ids.size() > 1 || roles.size() > 1) return Error{Errc::invalid, "give --node-id and --process-role at most once"};
  StopSelection selection;
  if (!ids.empty()) selection.node_id = TRY(parse_node_id(ids.front(), "--node-id"));
  if (!roles.empty()) selection.roles_match = TRY(roles_select_cordwood(roles.front()));
  if (!ids.empty() && !roles.empty()) {
    session.out.write("When both node-id and process-role are provided, the value for node-id will take precedence\n");
    selection.roles_match = true;
  }
  return selection;
}

// A broker whose id cannot be determined is reported and left running.
bool has_node_id(const BrokerProcess& process, NodeId wanted, cli::Session& session) {
  const Result<NodeId> id = node_id_of_process(session.files, process.directory, process.command_line);
  if (id) return *id == wanted;
  session.err.print("cannot determine the node.id of process {0} ({1}); if it is the one to stop, run: kill {0}\n",
                    process.pid, escape_for_log(id.error().message()));
  return false;
}

Result<std::vector<std::pair<std::string, std::string>>> properties_of_process(io::FileSystem& fs,
                                                                               const io::Path& process,
                                                                               const std::string& file) {
  const io::Path path = file.starts_with('/') ? process + "/root" + file : process + "/cwd/" + file;
  // A stream cannot be read a second time, and /dev/stdin would be this command's own input.
  const bool is_descriptor = file == "/dev/stdin" || file.starts_with("/dev/fd/") || file.starts_with("/proc/self/");
  if (is_descriptor || TRY(fs.status(path)).size == ByteCount{0}) {
    return Error{Errc::invalid, fmt::format("{} is a stream or is empty", file)};
  }
  const ByteVector text = TRY(io::read_file(fs, path));
  return parse_properties(as_text(text));
}

}  // namespace

Result<NodeId> node_id_of_process(io::FileSystem& fs, const io::Path& process,
                                  const std::vector<std::string>& command_line) {
  std::vector<std::string> arguments{"broker"};
  auto word = command_line.empty() ? command_line.end() : command_line.begin() + 1;
  if (word != command_line.end() && (*word == "broker" || *word == "server-start")) ++word;
  if (word != command_line.end() && *word == "-daemon") ++word;
  arguments.insert(arguments.end(), word, command_line.end());
  const Command command = TRY(parse_command_line(arguments));
  const auto* run = std::get_if<RunBroker>(&command);
  if (run == nullptr) return Error{Errc::invalid, "it does not run a broker"};

  std::vector<std::pair<std::string, std::string>> properties;
  if (!run->properties_file.empty()) properties = TRY(properties_of_process(fs, process, run->properties_file));
  properties.insert(properties.end(), run->overrides.begin(), run->overrides.end());
  // The last value counts. A broker does not start if node.id and broker.id differ.
  for (auto property = properties.rbegin(); property != properties.rend(); ++property) {
    const auto& [key, value] = *property;
    if (key == "node.id" || key == "broker.id") return parse_node_id(value, key);
  }
  return broker::Config().node_id;
}

Result<int> stop_brokers(const cli::Options& options, cli::Session& session) {
  const StopSelection selection = TRY(read_stop_selection(options, session));
  std::vector<BrokerProcess> brokers = TRY(running_brokers(session.files));
  if (!selection.roles_match && !brokers.empty()) {
    session.err.write("Cordwood runs with process.roles=broker,controller; use --process-role=broker,controller\n");
    brokers.clear();
  }
  if (selection.node_id) {
    std::erase_if(brokers, [&](const BrokerProcess& each) { return !has_node_id(each, *selection.node_id, session); });
  }
  if (brokers.empty()) {
    session.out.write("No kafka server to stop\n");
    return 1;
  }
  int code = 0;
  for (const BrokerProcess& process : brokers) {
    if (::kill(process.pid, SIGTERM) == 0) continue;
    const int reason = errno;
    session.err.print("{}\n", system_error(fmt::format("kill {}", process.pid), reason).message());
    code = 1;
  }
  return code;
}

}  // namespace cordwood::server
