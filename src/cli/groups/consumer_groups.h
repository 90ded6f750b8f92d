// cli/groups/consumer_groups.h — the parts of kafka-consumer-groups: what they share.
//
// A part returns nothing when it came to its end, and else why it stopped: a mistake in the words, or an exception of
// Kafka's tool on its way to the user.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cli/support/java_error.h"
#include "command/options.h"
#include "command/session.h"
#include "client/admin/groups.h"

namespace cordwood::cli {

struct UsageMistake {
  std::string message;
};

using Stop = std::variant<UsageMistake, JavaError>;
using MaybeStop = std::optional<Stop>;

struct GroupsCommand {
  const Options& options;
  Session& session;
  client::Cluster& cluster;
  client::Groups groups;

  // Each call has the time-out for itself.
  MonotonicNs deadline() const { return cluster.deadline(); }
  // Where errors and warnings go that Kafka's tool mixes into its table: stdout, but not between lines of JSON.
  Output& remarks() const { return options.has("json") ? session.err : session.out; }
};

// The failure as ExecutionException has it, inside of a RuntimeException.
JavaError runtime_execution(const client::Failure& failure);

// --group, or all consumer groups with --all-groups.
MaybeStop chosen_groups(GroupsCommand& command, std::vector<std::string>& groups);

MaybeStop describe_groups(GroupsCommand& command);
MaybeStop reset_offsets(GroupsCommand& command);
MaybeStop delete_offsets(GroupsCommand& command);

// "topic" or "topic:0,1".
struct TopicArgument {
  std::string topic;
  std::optional<std::vector<std::int32_t>> partitions;
};
std::variant<TopicArgument, std::string> parse_topic_argument(const std::string& text);  // or the mistake

// "\nError: text".
void print_error(Output& out, std::string_view text);

// ' ' filled to `width`, at least to the length of the text.
std::size_t column_width(std::size_t minimum, std::size_t longest);

}  // namespace cordwood::cli
