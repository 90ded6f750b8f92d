#include "server/running_brokers.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdint>
#include <fstream>
#include <optional>
#include <utility>
#include <variant>

#include "server/run_command.h"
#include "server/server_commands.h"

namespace cordwood::server {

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

Result<RunBroker> broker_arguments_of(const std::vector<std::string>& command_line) {
  auto word = command_line.empty() ? command_line.end() : command_line.begin() + 1;
  const bool names_script = word != command_line.end() && command_named(*word) != nullptr;
  if (names_script) ++word;
  if (word != command_line.end() && *word == "-daemon") ++word;
  std::vector<std::string> arguments(word, command_line.end());
  if (names_script || (!command_line.empty() && io::file_name(command_line.front()) != "cordwood")) {
    arguments.insert(arguments.begin(), "broker");
  }
  const Command command = TRY(parse_command_line(arguments));
  const auto* run = std::get_if<RunBroker>(&command);
  if (run == nullptr) return Error{Errc::invalid, "it does not run a broker"};
  return *run;
}

}  // namespace cordwood::server
