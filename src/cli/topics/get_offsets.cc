// kafka-get-offsets: offsets of partitions at a time: their ends, their starts, the first record at or after a
// timestamp.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <string>

#include "command/command.h"
#include "command/java_text.h"
#include "command/time_number.h"
#include "cli/support/kafka_tool.h"
#include "cli/support/partition_filter.h"
#include "client/admin/partition_leaders.h"
#include "client/admin/topics.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kAbout = "An interactive shell for getting topic-partition offsets.";

constexpr OptionSpec kGetOffsetsOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties"},
    {.name = "topic",
     .argument = "TOPIC",
     .help = "show only topics that match this regular expression"},
    {.name = "partitions", .argument = "0,1,…", .help = "show only these partitions"},
    {.name = "topic-partitions",
     .argument = "TOPIC:0-3,…",
     .help = "show only these topics and partitions; TOPIC is a regular expression, a range excludes its upper "
             "bound, and either part can be omitted"},
    {.name = "time",
     .argument = "TIME",
     .help = "show the first offset at or after this time, in milliseconds since 1970; or one of latest (-1), "
             "earliest (-2), max-timestamp (-3), earliest-local (-4), latest-tiered (-5) and earliest-pending-upload "
             "(-6)",
     .default_text = "latest"},
    {.name = "exclude-internal-topics", .help = "exclude internal topics"},
    {.name = "json", .help = "print a JSON array instead of text (Cordwood only)"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
    {.name = "help", .help = "show this help"},
};
constexpr Grammar kGetOffsetsGrammar{.habit = Habit::joptsimple, .options = kGetOffsetsOptions};

Tried<std::int64_t> parse_time(std::string_view text) {
  constexpr std::string_view kNames[] = {"latest",         "earliest",      "max-timestamp",
                                         "earliest-local", "latest-tiered", "earliest-pending-upload"};
  auto name = std::ranges::find(kNames, text);
  if (name != std::end(kNames)) return -1 - (name - std::begin(kNames));
  if (auto number = parse_java_long(text)) return *number;
  return terse_exception(fmt::format(
      "Malformed time argument {}. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or "
      "earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp",
      text));
}

// The lowest version of ListOffsets that knows a special time.
std::int16_t version_for_time(std::int64_t time) {
  constexpr std::int16_t kVersions[] = {1, 1, 7, 8, 9, 11};
  if (time >= 0 || time < -static_cast<std::int64_t>(std::size(kVersions))) return 1;
  return kVersions[-1 - time];
}

using Offsets = std::map<client::PartitionKey, std::int64_t>;

client::AskLeader ask_offsets(std::int64_t time, const client::Cluster& cluster, Offsets& offsets, Session& session) {
  return [time, &cluster, &offsets, &session](client::Link& link, const std::vector<client::PartitionKey>& keys)
             -> client::Outcome<std::map<client::PartitionKey, protocol::ErrorCode>> {
    using protocol::ErrorCode;
    if (link.version_for<protocol::ListOffsetsRequest>().value_or(0) < version_for_time(time)) {
      return client::failure_of(ErrorCode::UNSUPPORTED_VERSION);
    }
    protocol::ListOffsetsRequest request;
    request.replica_id = -1;
    request.timeout_ms = static_cast<std::int32_t>(cluster.options().request_timeout.value);
    for (const auto& [topic, partition] : keys) {
      if (request.topics.empty() || request.topics.back().name != topic) request.topics.push_back({topic, {}});
      request.topics.back().partitions.push_back({.partition_index = partition, .timestamp = time});
    }
    auto answer = TRY(link.ask<protocol::ListOffsetsResponse>(request));
    std::map<client::PartitionKey, ErrorCode> outcome;
    for (const auto& topic : answer->topics) {
      for (const auto& partition : topic.partitions) {
        client::PartitionKey key{topic.name, partition.partition_index};
        outcome[key] = partition.error_code;
        if (partition.error_code == ErrorCode::NONE) {
          offsets[key] = partition.offset;
        } else if (!protocol::is_retriable(partition.error_code)) {
          log_line(
              session, Level::error,
              fmt::format(
                  "[AdminClient clientId={}] ListOffsets request for topic partition {}-{} failed due to an unexpected "
                  "error {}",
                  cluster.options().client_id, key.first, key.second, protocol::name_of(partition.error_code)));
        }
      }
    }
    return outcome;
  };
}

Tried<std::vector<client::PartitionKey>> wanted_partitions(const Options& options, const PartitionFilter& filter,
                                                           client::Cluster& cluster) {
  const auto wanted = [&](const client::TopicListing& topic) {
    return !(topic.is_internal && options.has("exclude-internal-topics")) && filter.allows_topic(topic.name);
  };
  std::vector<client::PartitionKey> keys;
  for (const auto& topic : TRY(tried_get(client::describe_wanted_topics(cluster, wanted)))) {
    for (const auto& partition : topic.partitions) {
      if (filter.allows(topic.name, partition.partition)) keys.emplace_back(topic.name, partition.partition);
    }
  }
  std::ranges::sort(keys);
  if (keys.empty())
    return terse_exception("Could not match any topic-partitions with the specified filters");
  return keys;
}

void print_offsets(const Offsets& offsets, const Options& options, Session& session) {
  boost::json::array array;
  // Kafka sorts by the text TOPIC-PARTITION, so partition 10 precedes partition 2.
  std::map<std::string, std::string> lines;
  for (const auto& [key, offset] : offsets) {
    if (offset == -1) continue;  // there is no such record
    if (options.has("json")) {
      array.push_back({{"topic", key.first}, {"partition", key.second}, {"offset", fmt::format("{}", offset)}});
    } else {
      lines[fmt::format("{}-{}", key.first, key.second)] = fmt::format("{}:{}:{}", key.first, key.second, offset);
    }
  }
  for (const auto& [name, line] : lines) session.out.print("{}\n", line);
  if (options.has("json")) session.out.print("{}\n", boost::json::serialize(array));
}

Tried<std::monostate> get_offsets(const Options& options, const std::string& servers, Session& session) {
  std::string time_text = TRY(tried(options.value("time"))).value_or("latest");
  std::int64_t time = TRY(parse_time(time_text));
  if (const auto warning = warn_of_time_number("time", time_text); warning && time > 0 && session.err.is_terminal()) {
    session.err.print("Warning: {}.\n", *warning);
  }
  auto rules = TRY(tried(options.value("topic-partitions")));
  auto topic = TRY(tried(options.value("topic")));
  auto partitions = TRY(tried(options.value("partitions")));
  PartitionFilter filter =
      TRY(rules ? PartitionFilter::from_rules(*rules) : PartitionFilter::from_topic(topic, partitions));
  auto config = TRY(tried(options.value("command-config")));
  client::ClusterOptions defaults;
  defaults.client_id = "GetOffsetShell";
  auto admin = TRY(make_admin_client(session, servers, config.value_or(""), defaults));
  client::Cluster& cluster = admin->cluster;
  auto keys = TRY(wanted_partitions(options, filter, cluster));
  Offsets offsets;
  auto outcome =
      client::ask_leaders(cluster, "listOffsets(api=METADATA)", keys, ask_offsets(time, cluster, offsets, session));
  for (const auto& [key, failure] : outcome) {
    if (failure.code == protocol::ErrorCode::NONE) continue;
    session.err.print("Skip getting offsets for topic-partition {}-{} due to error: {}\n", key.first, key.second,
                      client::to_java(failure));
  }
  print_offsets(offsets, options, session);
  return std::monostate{};
}

int run_get_offsets(const Command& self, const Words& words, Session& session) {
  auto fail = [&](const JavaError& error, bool terse) {
    session.err.print("Error occurred: {}\n", error.message);
    if (!terse) session.err.print("{}\n", error.stack_trace());
    return 1;
  };
  if (words.empty()) return usage_and_exit_code(self, session, kAbout);
  auto options = parse_options(*self.grammar, words);
  if (!options) {
    fail(java_error(options.error()), true);
    suggest_option(self, session, options.error());
    return 1;
  }
  if (auto code = help_or_version(self, *options, session, kAbout)) return *code;
  if (auto code = check_required(self, *options, session, {"bootstrap-server"})) return *code;
  auto servers = options->value("bootstrap-server");
  if (!servers) return fail(java_error(servers.error()), false);
  if (!client::parse_bootstrap_servers(**servers)) {
    return usage_and_exit_code(self, session, "Please provide valid host:port like host1:9091,host2:9092\n");
  }
  if (options->has("topic-partitions") && (options->has("topic") || options->has("partitions"))) {
    return fail(terse_exception("--topic-partitions cannot be used with --topic or --partitions"), true);
  }
  auto done = get_offsets(*options, **servers, session);
  if (done) return 0;
  return fail(done.error(), done.error().java_class == terse_exception("").java_class);
}

}  // namespace

extern const Command get_offsets_command{
    .name = "get-offsets",
    .kafka_name = "kafka-get-offsets",
    .summary = "show partition offsets: the latest, the earliest or at a given time",
    .details =
        "--json prints an array of {topic, partition, offset}. The offset is a string, because JavaScript numbers "
        "lose precision above 2^53.",
    .grammar = &kGetOffsetsGrammar,
    .run = run_get_offsets,
};

}  // namespace cordwood::cli
