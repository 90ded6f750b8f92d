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
#include "server/settings/setting_list.h"

namespace cordwood::server {
namespace {

using Roles = std::set<std::string>;

struct StopSelection {
  std::optional<NodeId> node_id;
  std::optional<Roles> roles;
};

Result<NodeId> parse_node_id(std::string_view text, std::string_view source) {
  const std::optional<std::int32_t> id = cli::parse_number<std::int32_t>(broker::configs::trim(text));
  if (!id || *id < 0) {
    return Error{Errc::invalid, fmt::format("{} must be a number from 0 to {}, not '{}'", source, INT32_MAX, text)};
  }
  return NodeId{*id};
}

Result<Roles> parse_roles(const std::string& text) {
  const std::vector<std::string> listed = broker::configs::split_list(text);
  Roles roles(listed.begin(), listed.end());
  if (roles.empty() || roles.size() != roles.count("broker") + roles.count("controller")) {
    return Error{Errc::invalid,
                 fmt::format("--process-role must be broker, controller or broker,controller, not '{}'", text)};
  }
  return roles;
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
  if (!roles.empty()) selection.roles = TRY(parse_roles(roles.front()));
  if (!ids.empty() && !roles.empty()) {
    session.out.write("When both node-id and process-role are provided, the value for node-id will take precedence\n");
    selection.roles.reset();
  }
  return selection;
}

// Resolves only `keys`, so the caller need not have access to the broker's secrets.
Result<SettingList> settings_of_process(io::FileSystem& fs, const io::Path& process,
                                        const std::vector<std::string>& command_line, const Variables& variables,
                                        const std::set<std::string>& keys) {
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
  std::erase_if(settings, [&](const broker::Setting& each) {
    return !keys.contains(each.key) && !each.key.starts_with("config.providers");
  });
  TRY(broker::configs::resolve_placeholders(
      settings, {fs, [&](std::string_view name) { return find_variable(variables, name); }, locate}));
  return settings;
}

// A broker whose settings cannot be read counts as having the default roles.
Roles roles_of(const BrokerProcess& process, io::FileSystem& fs) {
  Roles combined{"broker", "controller"};
  const std::optional<Variables> variables = variables_of_process(process.directory);
  if (!variables) return combined;
  auto settings = settings_of_process(fs, process.directory, process.command_line, *variables, {"process.roles"});
  const broker::Setting* setting = settings ? find_setting(*settings, "process.roles") : nullptr;
  if (setting == nullptr) return combined;
  const Result<Roles> roles = parse_roles(setting->value);
  return roles ? *roles : combined;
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
  const auto settings = TRY(settings_of_process(fs, process, command_line, variables, {"node.id", "broker.id"}));
  MemoryLogger quiet;
  return TRY(broker::Config::from_settings(settings, quiet)).node_id;
}

Result<int> stop_brokers(const cli::Options& options, cli::Session& session) {
  const StopSelection selection = TRY(read_stop_selection(options, session));
  std::vector<BrokerProcess> brokers = TRY(running_brokers(session.files));
  if (selection.roles && !brokers.empty()) {
    // As in Kafka's script, the roles must equal process.roles: "broker" does not select a combined node.
    std::erase_if(brokers,
                  [&](const BrokerProcess& each) { return roles_of(each, session.files) != *selection.roles; });
    if (brokers.empty()) {
      session.err.write(
          "No broker has these roles; use --process-role=broker,controller for a single node, or "
          "--process-role=broker for a cluster member\n");
    }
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
