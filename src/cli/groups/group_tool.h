// What kafka-consumer-groups, kafka-share-groups and kafka-streams-groups share: the admin client, option checks and
// the listing of groups.
//
// As in Kafka's tools, an IllegalArgumentException stands for a usage error, which is printed with the option table.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/support/java_error.h"
#include "client/admin/groups.h"
#include "command/options.h"
#include "command/session.h"

namespace cordwood::cli {

struct GroupsCommand {
  const Options& options;
  Session& session;
  client::Cluster& cluster;
  client::Groups groups;

  // Each call has the whole of --timeout.
  MonotonicNs deadline() const { return cluster.deadline(); }
  // The stream for errors and warnings that Kafka's tool mixes into its tables: stdout, but not between lines of JSON.
  Output& remarks() const { return options.has("json") ? session.err : session.out; }
  bool executes() const { return options.has("execute"); }
};

// Creates the client from --bootstrap-server, --command-config and --timeout, and calls `action` with it.
Tried<void> with_group_client(const Options& options, Session& session,
                              const std::function<Tried<void>(GroupsCommand&)>& action);

// Prints "\nError: text".
void print_error(Output& out, std::string_view text);
// Prints the exception that ends the command for groups of `type`, such as "share".
void print_command_failure(const Options& options, Session& session, std::string_view type, const JavaError& error);
bool is_usage_error(const JavaError& error);
// The failure inside an ExecutionException inside a RuntimeException.
JavaError runtime_execution(const client::Failure& failure);

// Returns joptsimple's message if an option is given without the action that it belongs to.
std::optional<std::string> find_unavailable_options(const Options& options);
// Returns Kafka's message if `used` is given together with another option of `others`.
std::optional<std::string> find_conflict(const Options& options, std::string_view used,
                                         std::span<const std::string_view> others);
// The same for any two of `exclusive`.
std::optional<std::string> find_conflict(const Options& options, std::span<const std::string_view> exclusive);
// Returns the usage error in the options of --describe, if it is given. `views` are such as "members", in sorted order.
std::optional<std::string> find_describe_error(const Options& options, std::span<const std::string_view> views);
// Returns a usage error unless exactly one of --dry-run and --execute is given.
std::optional<std::string> find_reset_mode_error(const Options& options);
std::size_t count_given(const Options& options, std::span<const std::string_view> names);

// Returns the comma-separated values of --state or --type, spelled as in `names`, or a usage error.
Tried<std::vector<std::string>> read_list_filter(const Options& options, std::string_view option,
                                                 std::span<const std::string_view> names);

// The cause of the ExecutionException with which Kafka's admin client fails to list groups.
JavaError listing_error(const client::Failure& failure);
// Returns the groups of one type in the order of Kafka's admin client, or a listing_error(). Empty `states` select all.
Tried<std::vector<client::GroupListing>> list_groups_of_type(GroupsCommand& command, const std::string& type,
                                                             const std::vector<std::string>& states);
// Prints the ids, and with --state a table of ids and states.
void print_group_list(GroupsCommand& command, const std::vector<client::GroupListing>& groups);

// The values of --group, or all of `listed` with --all-groups.
std::vector<std::string> selected_groups(const Options& options, const std::vector<client::GroupListing>& listed);

// Removes duplicates, and orders the rest as a Java HashMap does.
std::vector<std::string> as_java_set(std::vector<std::string> names);

}  // namespace cordwood::cli
