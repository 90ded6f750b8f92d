// kafka-delete-records: moves log start offsets of partitions, which a JSON file names, so that what lies before them goes.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "command/command.h"
#include "cli/input/partition_json.h"
#include "cli/input/topic_catalog.h"
#include "cli/support/kafka_tool.h"
#include "client/admin/partition_leaders.h"
#include "protocol/messages/delete_records.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kAboutDeleteRecords =
    "This tool helps to delete records of the given partitions down to the specified offset.";

constexpr OptionSpec kDeleteRecordsOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "offset-json-file", .argument = "FILE", .help =
        "JSON file with the offset to delete up to in each partition: "
        "{\"partitions\":[{\"topic\":\"t\",\"partition\":0,\"offset\":5}],\"version\":1}; offset -1 means the high "
        "watermark", .required = true},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties"},
    {.name = "json", .help = "print a JSON array instead of text (Cordwood only)"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
    {.name = "help", .help = "show this help"},
};
constexpr Grammar kDeleteRecordsGrammar{.habit = Habit::joptsimple, .options = kDeleteRecordsOptions};

using OffsetMap = std::map<client::PartitionKey, std::int64_t>;

struct OffsetFile {
  OffsetMap offsets;
  std::vector<std::pair<client::PartitionKey, JsonValue>> entries;  // in file order
};

Tried<OffsetFile> read_offset_file(Session& session, const std::string& path) {
  const JsonValue root = TRY(read_json_file(session, path));
  TRY(check_json_version(root));
  const JsonValue partitions = TRY(root.field("partitions"));
  OffsetFile file;
  for (const JsonValue& entry : TRY(partitions.elements())) {
    const client::PartitionKey key = TRY(json_partition(entry));
    const JsonValue offset = TRY(entry.field("offset"));
    const std::int64_t number = TRY(offset.int64());
    if (!file.offsets.emplace(key, number).second) return repeated_partition_error(entry, key);
    file.entries.emplace_back(key, entry);
  }
  return file;
}

client::AskLeader ask_deletion(const OffsetMap& offsets, const client::Cluster& cluster, OffsetMap& low_watermarks, Session& session) {
  return [&](client::Link& link, const std::vector<client::PartitionKey>& keys)
             -> client::Outcome<std::map<client::PartitionKey, protocol::ErrorCode>> {
    protocol::DeleteRecordsRequest request;
    request.timeout_ms = static_cast<std::int32_t>(cluster.options().request_timeout.value);
    for (const auto& key : keys) {
      if (request.topics.empty() || request.topics.back().name != key.first) request.topics.push_back({key.first, {}});
      request.topics.back().partitions.push_back({key.second, offsets.at(key)});
    }
    auto answer = TRY(link.ask<protocol::DeleteRecordsResponse>(request));
    std::map<client::PartitionKey, protocol::ErrorCode> outcome;
    for (const auto& topic : answer->topics) {
      for (const auto& partition : topic.partitions) {
        client::PartitionKey key{topic.name, partition.partition_index};
        outcome[key] = partition.error_code;
        low_watermarks[key] = partition.low_watermark;
        if (partition.error_code == protocol::ErrorCode::NONE || protocol::is_retriable(partition.error_code)) continue;
        log_line(session, Level::error,
                 fmt::format("[AdminClient clientId={}] DeleteRecords request for topic partition {}-{} failed due to an {}error {}",
                             cluster.options().client_id, key.first, key.second,
                             partition.error_code == protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED ? "" : "unexpected ",
                             protocol::name_of(partition.error_code)));
      }
    }
    return outcome;
  };
}

Tried<std::monostate> delete_records(const Options& options, Session& session) {
  auto servers = TRY(tried(options.value("bootstrap-server")));
  auto config = TRY(tried(options.value("command-config")));
  auto admin = TRY(make_admin_client(session, *servers, config.value_or("")));
  auto file = TRY(tried(options.value("offset-json-file")));
  const auto [offsets, entries] = TRY(read_offset_file(session, *file));
  constexpr std::string_view kCall = "deleteRecords(api=METADATA)";
  // Deleting cannot be undone, so a mistyped entry stops the command before any record is deleted.
  client::Outcome<TopicCatalog> topics = TopicCatalog();
  if (!entries.empty()) topics = fetch_topic_catalog(admin->cluster, kCall);
  for (const auto& [key, entry] : entries) {
    const auto cause = topics ? topics->why_unknown(key.first, key.second) : std::nullopt;
    if (cause && is_topic_denied(admin->cluster, key.first, kCall)) continue;
    if (cause) return entry.error(*cause);
  }
  bool json = options.has("json");
  if (!json) session.out.write("Executing records delete operation\n");
  session.out.flush();
  std::vector<client::PartitionKey> keys;
  for (const auto& [key, offset] : offsets) keys.push_back(key);
  OffsetMap low_watermarks;
  std::map<client::PartitionKey, client::Failure> outcome;
  if (topics) {
    outcome = client::ask_leaders(admin->cluster, kCall, keys,
                                  ask_deletion(offsets, admin->cluster, low_watermarks, session));
  } else {
    for (const auto& key : keys) outcome[key] = topics.error();
  }
  if (json) {
    boost::json::array array;
    for (const auto& key : keys) {
      const client::Failure& failure = outcome[key];
      boost::json::object object{{"topic", key.first}, {"partition", key.second}, {"lowWatermark", nullptr}, {"error", nullptr}};
      if (failure.code == protocol::ErrorCode::NONE) object["lowWatermark"] = low_watermarks[key];
      else object["error"] = client::to_java(failure);
      array.push_back(std::move(object));
    }
    session.out.print("{}\n", boost::json::serialize(array));
    return std::monostate{};
  }
  session.out.write("Records delete operation completed:\n");
  for (const auto& key : keys) {
    const client::Failure& failure = outcome[key];
    session.out.print("partition: {}-{}\t", key.first, key.second);
    if (failure.code == protocol::ErrorCode::NONE) session.out.print("low_watermark: {}\n", low_watermarks[key]);
    else session.out.print("error: {}\n", client::to_java(failure));
  }
  return std::monostate{};
}

int run_delete_records(const Command& self, const Words& words, Session& session) {
  if (words.empty()) return usage_and_exit_code(self, session, kAboutDeleteRecords);
  auto options = parse_options(*self.grammar, words);
  if (!options) return print_parse_error(self, session, options.error());
  if (auto code = help_or_version(self, *options, session, kAboutDeleteRecords)) return *code;
  if (auto code = check_required(self, *options, session, {"bootstrap-server", "offset-json-file"})) return *code;
  auto done = delete_records(*options, session);
  return done ? 0 : print_with_trace(session, done.error());
}

}  // namespace

extern const Command delete_records_command{
    .name = "delete-records",
    .kafka_name = "kafka-delete-records",
    .summary = "delete the records before a given offset",
    .grammar = &kDeleteRecordsGrammar,
    .run = run_delete_records,
};

}  // namespace cordwood::cli
