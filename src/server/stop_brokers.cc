#include "server/stop_brokers.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "base/text/log_escape.h"
#include "broker/config.h"
#include "broker/configs/config_providers.h"
#include "broker/configs/config_value.h"
#include "server/running_brokers.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server {
namespace {

struct StopSelection {
  std::optional<NodeId> node_id;
  bool roles_match = true;
};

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
  const std::optional<Variables> variables = variables_of_process(process.directory);
  const Result<NodeId> id = variables
                                ? node_id_of_process(session.files, process.directory, process.command_line, *variables)
                                : Error{Errc::io, "its environment cannot be read"};
  if (id) return *id == wanted;
  session.err.print("cannot determine the node.id of process {0} ({1}); if it is the one to stop, run: kill {0}\n",
                    process.pid, escape_for_log(id.error().message()));
  return false;
}

}  // namespace

Result<NodeId> node_id_of_process(io::FileSystem& fs, const io::Path& process,
                                  const std::vector<std::string>& command_line, const Variables& variables) {
  const RunBroker command = TRY(broker_arguments_of(command_line));
  const auto locate = [&](const io::Path& file) {
    return file.starts_with('/') ? process + "/root" + file : process + "/cwd/" + file;
  };
  if (const std::string& file = command.properties_file; !file.empty()) {
    // A stream cannot be read a second time, and /dev/stdin would be this command's own input.
    const bool is_descriptor = file == "/dev/stdin" || file.starts_with("/dev/fd/") || file.starts_with("/proc/self/");
    if (is_descriptor || TRY(fs.status(locate(file))).size == ByteCount{0}) {
      return Error{Errc::invalid, fmt::format("{} is a stream or is empty", file)};
    }
  }
  MemoryLogger quiet;
  std::vector<broker::Setting> settings = TRY(read_user_settings(command, {fs, variables, locate}, quiet));
  std::erase_if(settings, [](const broker::Setting& each) {
    return each.key != "node.id" && each.key != "broker.id" && !each.key.starts_with("config.providers");
  });
  TRY(broker::configs::resolve_placeholders(
      settings, {fs, [&](std::string_view name) { return find_variable(variables, name); }, locate}));
  return TRY(broker::Config::from_settings(settings, quiet)).node_id;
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
