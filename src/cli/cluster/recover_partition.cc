// cordwood recover-partition: the options of the command. PartitionRecovery does the work.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cli/cluster/partition_recovery.h"
#include "cli/support/kafka_tool.h"
#include "command/command.h"
#include "command/help.h"

namespace cordwood::cli {
namespace {

constexpr std::int32_t kDefaultRepairWaitMs = 15'000;

constexpr OptionSpec kRecoverPartitionOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "topic", .argument = "TOPIC", .help = "topic of the partition; requires --partition"},
    {.name = "partition", .argument = "NUMBER", .help = "partition number; requires --topic"},
    {.name = "all-offline", .help = "recover every partition that has no working leader"},
    {.name = "dry-run", .help = "show the replicas and the plan, and change nothing"},
    {.name = "wait-ms",
     .argument = "MS",
     .help = "how long to wait for replicas that repair their logs",
     .default_text = "15000"},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr Grammar kRecoverPartitionGrammar{
    .habit = Habit::own,
    .usage = "--bootstrap-server HOST:PORT (--topic TOPIC --partition NUMBER | --all-offline) [OPTIONS]",
    .options = kRecoverPartitionOptions};

struct RecoveryArguments {
  std::string servers;
  std::string config_file;
  std::optional<client::PartitionKey> partition;  // absent for --all-offline
  DurationMs wait;
};

template <class T>
Result<T> option_or_error(Parsed<T> parsed) {
  if (!parsed) return Error{Errc::invalid, parsed.error().message};
  return *std::move(parsed);
}

Result<RecoveryArguments> read_recovery_arguments(const Options& options) {
  const std::optional<std::string> servers = TRY(option_or_error(options.value("bootstrap-server")));
  const std::optional<std::string> topic = TRY(option_or_error(options.value("topic")));
  const std::optional<std::int32_t> partition = TRY(option_or_error(options.int_value("partition")));
  const std::optional<std::int32_t> wait_ms = TRY(option_or_error(options.int_value("wait-ms")));
  const std::optional<std::string> config_file = TRY(option_or_error(options.value("command-config")));
  if (!servers) return Error{Errc::invalid, "--bootstrap-server is required"};
  if (topic.has_value() != partition.has_value() || topic.has_value() == options.has("all-offline")) {
    return Error{Errc::invalid, "give either --topic and --partition, or --all-offline"};
  }
  if (wait_ms.value_or(0) < 0) return Error{Errc::invalid, "--wait-ms must not be negative"};
  RecoveryArguments arguments{.servers = *servers,
                              .config_file = config_file.value_or(""),
                              .wait = DurationMs{wait_ms.value_or(kDefaultRepairWaitMs)}};
  if (topic) arguments.partition.emplace(*topic, *partition);
  return arguments;
}

Tried<int> run_partition_recovery(const RecoveryArguments& arguments, const Options& options, Session& session) {
  const std::unique_ptr<AdminClient> admin = TRY(make_admin_client(session, arguments.servers, arguments.config_file));
  PartitionRecovery recovery(session, admin->cluster);
  TRY(tried(recovery.select(arguments.partition)));
  if (options.has("dry-run")) {
    recovery.print_plan();
    return 0;
  }
  return TRY(tried(recovery.recover(arguments.wait))) ? 0 : 1;
}

Result<int> recover_partitions(const Options& options, Session& session) {
  const RecoveryArguments arguments = TRY(read_recovery_arguments(options));
  const Tried<int> code = run_partition_recovery(arguments, options, session);
  if (code) return *code;
  session.out.flush();
  std::string trace = code.error().stack_trace();
  trace.pop_back();  // The caller ends the line.
  return Error{Errc::io, std::move(trace)};
}

int run_recover_partition(const Command& self, const Words& words, Session& session) {
  return run_own(self, words, session, recover_partitions);
}

}  // namespace

extern const Command recover_partition_command{
    .name = "recover-partition",
    .summary = "give an offline partition a leader, keeping the best log",
    .details =
        "Use this command when no replica that has every committed record can come back. It may lose acknowledged "
        "records, so start all brokers that you can, and try --dry-run first.\n"
        "It shows the log of each replica, and permits Cordwood replicas that are waiting for a repair to go on with "
        "the replicas that respond. If the controller then elects no leader, it elects the replica with the highest "
        "last leader epoch, and among those the longest log. It elects nobody while a better replica is still "
        "repairing its log. Partitions that have a working leader are not changed.\n"
        "The exit code is 1 if a partition stays offline, or if the controller elected a replica with a worse log.",
    .grammar = &kRecoverPartitionGrammar,
    .run = run_recover_partition,
};

}  // namespace cordwood::cli
