#include "command/overview.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/text/strings.h"
#include "command/help.h"

namespace cordwood::cli {
namespace {

// Titles and command names. The commands that people need most come first.
constexpr std::pair<std::string_view, std::string_view> kCommandGroups[] = {
    {"Run a broker", "broker health server-start server-stop"},
    {"Produce and consume", "console-producer console-consumer console-share-consumer get-offsets"},
    {"Manage topics and groups",
     "topics configs consumer-groups share-groups streams-groups groups transactions delete-records"},
    {"Manage a cluster",
     "cluster features log-dirs reassign-partitions leader-election recover-partition metadata-quorum "
     "broker-api-versions replica-verification client-metrics"},
    {"Control access", "acls delegation-tokens"},
    {"Examine data on disk", "inspect explain find du stat dump-log diff verify"},
    {"Back up and repair data", "backup restore import repair storage"},
    {"Maintain logs", "roll retain compact reindex"},
    {"Measure performance", "producer-perf-test consumer-perf-test share-consumer-perf-test e2e-latency"},
    {"Help and shell setup", "help man completion install-links"},
};

}  // namespace

std::vector<CommandGroup> command_groups(const CommandList& commands) {
  std::vector<CommandGroup> groups;
  std::set<const Command*> listed;
  const auto add = [&](const Command* command) {
    if (command != nullptr && command->is_available && listed.insert(command).second) {
      groups.back().commands.push_back(command);
    }
  };
  for (const auto& [title, names] : kCommandGroups) {
    groups.push_back({title, {}});
    for (const std::string_view name : split_at(names, ' ')) add(commands.find(name));
  }
  groups.push_back({"Other", {}});
  for (const Command* command : commands.all()) add(command);
  std::erase_if(groups, [](const CommandGroup& group) { return group.commands.empty(); });
  return groups;
}

std::string overview_text(const CommandList& commands, std::string_view version, std::size_t columns) {
  std::string text = fmt::format(R"(Cordwood {}: an Apache Kafka broker and its tools in one program.

usage:
  cordwood [FILE] [OPTIONS]     run a broker, by default on 127.0.0.1:9092
  cordwood COMMAND [OPTIONS]    run one of the commands below

examples:
  cordwood --data-dir ./data --port 9092 --topic orders:3
  cordwood --ephemeral
  cordwood topics --bootstrap-server localhost:9092 --list
)",
                                 version);
  const std::vector<CommandGroup> groups = command_groups(commands);
  std::size_t width = 0;
  for (const CommandGroup& group : groups) {
    for (const Command* command : group.commands) width = std::max(width, command->name.size());
  }
  for (const CommandGroup& group : groups) {
    text += fmt::format("\n{}:\n", group.title);
    for (const Command* command : group.commands) text += help_row(command->name, width, command->summary, columns);
  }
  return text + R"(
Run 'cordwood COMMAND --help' for the options of a command, and
'cordwood broker --help' for those of the broker. 'cordwood install-links'
creates links with Kafka's names, such as kafka-topics.sh.
)";
}

}  // namespace cordwood::cli
