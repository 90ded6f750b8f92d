#include "server/server_commands.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "base/clock.h"
#include "command/help.h"
#include "server/command_line.h"
#include "server/health.h"
#include "server/run_broker.h"
#include "server/run_command.h"
#include "server/stop_brokers.h"

namespace cordwood::server {
namespace {

using cli::Session;
using cli::Words;

constexpr std::string_view kStartUsage = "USAGE: kafka-server-start [-daemon] server.properties [--override property=value]*";

// Where -daemon writes what would have gone to the terminal: as Kafka, kafkaServer.out in $LOG_DIR.
Result<std::string> console_file(Session& session) {
  std::string directory = session.variable("LOG_DIR").value_or("logs");
  TRY(session.files.create_directories(directory));
  return io::join(directory, "kafkaServer.out");
}

// In the parent true; the child goes on in the background, its streams tied to `console`.
Result<bool> leave_terminal(const std::string& console) {
  int out = ::open(console.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  if (out < 0) return system_error(fmt::format("open {}", console), errno);
  int in = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  pid_t child = in < 0 ? -1 : ::fork();
  if (child < 0) return system_error("fork", errno);
  if (child > 0) return true;
  ::setsid();
  ::dup2(in, STDIN_FILENO);
  ::dup2(out, STDOUT_FILENO);
  ::dup2(out, STDERR_FILENO);
  return false;
}

int start_server(const cli::Command& self, const Words& words, Session& session) {
  Words rest = words;
  bool daemon = !rest.empty() && rest.front() == "-daemon";
  if (daemon) rest.erase(rest.begin());
  if (rest.empty()) {
    session.err.print("{}\n", kStartUsage);
    return 1;
  }
  rest.insert(rest.begin(), "broker");
  auto fail = [&](const Error& error) {
    cli::complain(self, error, session);
    return 1;
  };
  auto asked = parse_command_line(rest);
  if (!asked) return fail(asked.error());
  if (!std::holds_alternative<RunBroker>(*asked)) {
    session.out.print("{}\n", std::holds_alternative<ShowVersion>(*asked) ? version_text() : std::string(kStartUsage));
    return 0;
  }
  if (daemon) {
    auto console = console_file(session);
    if (!console) return fail(console.error());
    auto parent = leave_terminal(*console);
    if (!parent) return fail(parent.error());
    if (*parent) return 0;
  }
  SystemClock clock;
  auto ran = run_broker(std::get<RunBroker>(*asked), clock, clock.monotonic());
  return ran ? *ran : fail(ran.error());
}

int stop_server(const cli::Command& self, const Words& words, Session& session) {
  return cli::run_own(self, words, session, stop_brokers);
}

constexpr cli::OptionSpec kStartOptions[] = {
    {.name = "daemon", .help = "run in the background; write it as -daemon, before the file"},
    {.name = "override", .argument = "KEY=VALUE", .help = "set a broker setting; takes precedence over the file", .repeatable = true},
};
constexpr cli::Positional kStartFile[] = {{.name = "FILE", .help = "a Kafka server.properties file"}};
constexpr cli::Grammar kStartGrammar{.usage = "[-daemon] FILE [--override KEY=VALUE]...", .options = kStartOptions, .positionals = kStartFile};
constexpr cli::OptionSpec kStopOptions[] = {
    {.name = "node-id", .argument = "ID", .help = "stop only the broker with this node.id"},
    {.name = "process-role",
     .argument = "ROLES",
     .help = "stop only brokers with exactly these process.roles: broker for a cluster member, broker,controller for a single node"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Grammar kStopGrammar{.habit = cli::Habit::own, .options = kStopOptions};

constexpr cli::Command kServerStart{
    .name = "server-start",
    .kafka_name = "kafka-server-start",
    .summary = "run a broker from a server.properties file, as Kafka's script does",
    .grammar = &kStartGrammar,
    .run = start_server,
};
constexpr cli::Command kServerStop{
    .name = "server-stop",
    .kafka_name = "kafka-server-stop",
    .summary = "stop the current user's brokers cleanly, with SIGTERM",
    .grammar = &kStopGrammar,
    .run = stop_server,
};

}  // namespace

std::span<const cli::Command* const> server_commands() {
  static const cli::Command* const kAll[] = {&broker_command(), &health_command(), &kServerStart, &kServerStop};
  return kAll;
}

bool is_broker_command_line(const std::vector<std::string>& words) {
  if (words.empty()) return false;
  std::string_view program = io::file_name(words.front());
  if (program == "kafka-server-start" || program == "kafka-server-start.sh") return true;
  if (program != "cordwood") return false;
  if (const cli::Command* command = words.size() > 1 ? command_named(words[1]) : nullptr) return command == &kServerStart;
  const Result<Command> parsed = parse_command_line({words.begin() + 1, words.end()});
  // Another version of the program may know options that this one does not.
  if (!parsed) return words[1] == "broker";
  return std::holds_alternative<RunBroker>(*parsed);
}

}  // namespace cordwood::server
