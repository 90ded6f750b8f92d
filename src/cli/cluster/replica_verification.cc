// kafka-replica-verification: reads the same partitions from all of their replicas and tells where batches differ, and
// how far the slowest partition is behind.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>

#include "command/command.h"
#include "cli/support/java_regex.h"
#include "cli/support/kafka_tool.h"
#include "cli/cluster/replica_comparison.h"
#include "client/admin/groups.h"
#include "base/text/java_order.h"
#include "client/admin/topics.h"
#include "protocol/messages/fetch.h"

namespace cordwood::cli {
namespace {

constexpr std::string_view kAboutReplicas = "Validate that all replicas for a set of topics have the same data.";

constexpr OptionSpec kReplicaOptions[] = {
    {.name = "broker-list", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "topics-include", .argument = "REGEX", .help = "check only topics that match this regular expression", .default_text = ".*"},
    {.name = "time",
     .argument = "TIME",
     .help = "start at this time: milliseconds since 1970, -1 for the latest offsets, or -2 for the earliest",
     .default_text = "-1"},
    {.name = "report-interval-ms",
     .argument = "MS",
     .help = "how often to report the maximum lag",
     .default_text = "30000"},
    {.name = "fetch-size", .argument = "BYTES", .help = "maximum bytes per partition in one fetch", .default_text = "1048576"},
    {.name = "max-wait-ms",
     .argument = "MS",
     .help = "how long a fetch may wait for new records",
     .default_text = "1000"},
    {.name = "command-config", .argument = "FILE", .help = "file with client properties (Cordwood only)"},
    {.name = "json", .help = "print one JSON object per line (Cordwood only)"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
    {.name = "help", .help = "show this help"},
};
constexpr Grammar kReplicaGrammar{.habit = Habit::joptsimple, .options = kReplicaOptions};

struct ReplicaWords {
  std::string topics = ".*";
  std::int64_t time = -1;
  std::int64_t report_interval_ms = 30'000;
  std::int32_t fetch_size = 1 * MiB;
  std::int32_t max_wait_ms = 1'000;
  bool json = false;
};

// A partition on its way through the logs of its replicas.
struct ReplicatedPartition {
  client::GroupPartition key;
  std::vector<std::int32_t> replicas;
  std::int64_t next = 0;
  std::vector<ReplicaAnswer> answers = {};
};

class ReplicaVerification {
 public:
  ReplicaVerification(const ReplicaWords& words, client::Cluster& cluster, std::vector<ReplicatedPartition> partitions,
                      Session& session)
      : words_(words), cluster_(cluster), partitions_(std::move(partitions)), session_(session) {}

  // Until the user ends it (0), or until offsets differ (1). Fails if a broker rejects the client or denies it a topic.
  Tried<int> run() {
    tell("verification process is started", {{"event", "started"}, {"partitions", partitions_.size()}});
    MonotonicNs last_report = session_.clock.monotonic();
    while (!session_.interrupted && !session_.out.failed()) {
      fetch_all();
      if (session_.interrupted) break;
      if (denial_) return java_error(*denial_);
      const ReplicatedPartition* slowest = nullptr;
      std::int64_t lag = -1;
      for (ReplicatedPartition& partition : partitions_) {
        ReplicaVerdict verdict = compare_replicas(partition.answers);
        for (const ReplicaMismatch& mismatch : verdict.mismatches) tell(partition, mismatch);
        if (!verdict.mismatches.empty() && verdict.mismatches.back().by_offset()) return 1;
        partition.next = verdict.next_offset.value_or(partition.next);
        if (verdict.high_watermark - partition.next <= lag) continue;
        lag = verdict.high_watermark - partition.next;
        slowest = &partition;
      }
      if ((session_.clock.monotonic() - last_report).value <= to_ns({words_.report_interval_ms}).value) continue;
      last_report = session_.clock.monotonic();
      tell_lag(slowest, lag);
    }
    return 0;
  }

 private:
  // Asks all brokers at once, since each may wait for new records.
  void fetch_all() {
    struct UnderWay {
      client::Link* link;
      std::int16_t version;
    };
    std::vector<UnderWay> under_way;
    for (ReplicatedPartition& partition : partitions_) partition.answers.clear();
    for (const auto& [broker, its] : by_broker()) {
      constexpr DurationMs kPatience{1'000};
      auto link = cluster_.broker(broker, "fetch", session_.clock.monotonic() + to_ns(kPatience));
      if (!link && client::is_authentication_failure(link.error().code)) denial_ = link.error();
      if (!link) continue;
      (*link)->wait_while_throttled();
      const auto version =
          (*link)->common_version(protocol::FetchRequest::kApiKey, protocol::FetchRequest::kMinVersion, kLastByName);
      if (!version || !(*link)->connection().send(request_for(its), *version)) {
        (*link)->give_up();
      } else {
        under_way.push_back({*link, *version});
      }
    }
    for (const UnderWay& one : under_way) {
      auto answer = one.link->receive<protocol::FetchResponse>(one.version);
      if (answer)
        take(one.link->node().id, **answer);
      else
        one.link->give_up();
    }
    // Who gave no answer has no high watermark either, so that nothing is held to be alike.
    for (ReplicatedPartition& partition : partitions_) {
      for (std::int32_t replica : partition.replicas) {
        if (std::ranges::find(partition.answers, replica, &ReplicaAnswer::replica) == partition.answers.end()) {
          partition.answers.push_back({.replica = replica, .batches = {}});
        }
      }
      order_as_java(partition.answers, [](const ReplicaAnswer& answer) { return answer.replica; });
    }
  }

  std::map<std::int32_t, std::vector<const ReplicatedPartition*>> by_broker() const {
    std::map<std::int32_t, std::vector<const ReplicatedPartition*>> brokers;
    for (const ReplicatedPartition& partition : partitions_) {
      for (std::int32_t replica : partition.replicas) brokers[replica].push_back(&partition);
    }
    return brokers;
  }

  protocol::FetchRequest request_for(const std::vector<const ReplicatedPartition*>& partitions) const {
    constexpr std::int32_t kDebuggingConsumer = -2;  // whom followers answer too
    protocol::FetchRequest request;
    request.replica_id = kDebuggingConsumer;
    request.max_wait_ms = words_.max_wait_ms;
    request.min_bytes = 1;
    for (const ReplicatedPartition* partition : partitions) {
      if (request.topics.empty() || request.topics.back().topic != partition->key.topic) {
        request.topics.emplace_back().topic = partition->key.topic;
      }
      auto& wanted = request.topics.back().partitions.emplace_back();
      wanted.partition = partition->key.partition;
      wanted.fetch_offset = partition->next;
      wanted.partition_max_bytes = words_.fetch_size;
    }
    return request;
  }

  void take(std::int32_t broker, const protocol::FetchResponse& response) {
    for (const auto& topic : response.responses) {
      for (const auto& answer : topic.partitions) {
        if (answer.error_code == protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED) denial_ = client::topic_denied(topic.topic);
        auto partition = std::ranges::find_if(partitions_, [&](const ReplicatedPartition& one) {
          return one.key.partition == answer.partition_index && one.key.topic == topic.topic;
        });
        if (partition == partitions_.end()) continue;
        partition->answers.push_back({broker, answer.high_watermark,
                                      answer.records ? batch_marks(answer.records->bytes) : std::vector<BatchMark>()});
      }
    }
  }

  void tell(const std::string& text, boost::json::object json) {
    const TimestampMs now = session_.clock.now();
    if (words_.json) {
      json["timeMs"] = now.value;
      session_.out.print("{}\n", boost::json::serialize(json));
    } else {
      session_.out.print("{}: {}\n", log_time(now), text);
    }
    session_.out.flush();
  }

  void tell(const ReplicatedPartition& partition, const ReplicaMismatch& found) {
    const auto& [first, second, one, other] = found;
    boost::json::object json{
        {"event", found.by_offset() ? "offsetMismatch" : "checksumMismatch"},
        {"topic", partition.key.topic},
        {"partition", partition.key.partition},
        {"replicas",
         {{{"replicaId", first}, {"lastOffset", one.last_offset}, {"checksum", one.checksum}},
          {{"replicaId", second}, {"lastOffset", other.last_offset}, {"checksum", other.checksum}}}}};
    tell(found.by_offset()
             ? fmt::format("partition {}: replica {}'s offset {} doesn't match replica {}'s offset {}",
                           partition.key.to_string(), first, one.last_offset, second, other.last_offset)
             : fmt::format("partition {} has unmatched checksum at offset {}; replica {}'s checksum {}; replica {}'s "
                           "checksum {}",
                           partition.key.to_string(), other.last_offset, first, one.checksum, second, other.checksum),
         std::move(json));
  }

  void tell_lag(const ReplicatedPartition* slowest, std::int64_t lag) {
    boost::json::object json{{"event", "lag"}, {"maxLag", lag}, {"partitions", partitions_.size()}};
    if (slowest != nullptr) {
      json["topic"] = slowest->key.topic;
      json["partition"] = slowest->key.partition;
      json["offset"] = slowest->next;
    }
    tell(fmt::format("max lag is {} for partition {} at offset {} among {} partitions", lag,
                     slowest != nullptr ? slowest->key.to_string() : "null", slowest != nullptr ? slowest->next : -1,
                     partitions_.size()),
         std::move(json));
  }

  static constexpr std::int16_t kLastByName = 12;  // later versions name topics by id

  const ReplicaWords& words_;
  client::Cluster& cluster_;
  std::vector<ReplicatedPartition> partitions_;
  std::optional<client::Failure> denial_;
  Session& session_;
};

// All partitions of the topics wanted, in the order of Java's map. None: no topic fits.
Tried<std::vector<ReplicatedPartition>> partitions_to_verify(const ReplicaWords& words, client::Cluster& cluster) {
  const auto filter = compile_topic_filter(words.topics);
  const auto wanted = [&](const client::TopicListing& topic) { return !filter || filter->matches(topic.name); };
  const auto topics = TRY(tried_get(client::describe_wanted_topics(cluster, wanted)));
  // A wrong expression is told only where there is a topic to try it on.
  if (!filter && !topics.empty()) {
    return 
        JavaError{"java.lang.RuntimeException", fmt::format("{} is an invalid regex", words.topics)};
  }
  std::vector<ReplicatedPartition> partitions;
  for (const auto& topic : topics) {
    for (const auto& partition : topic.partitions) {
      partitions.push_back({.key = {topic.name, partition.partition}, .replicas = partition.replicas});
    }
  }
  order_as_java(partitions, [](const ReplicatedPartition& one) {
    return java_hash_code(one.key.topic, one.key.partition);
  });
  return partitions;
}

Tried<std::monostate> find_starts(const ReplicaWords& words, client::Cluster& cluster,
                                  std::vector<ReplicatedPartition>& partitions) {
  std::map<client::GroupPartition, std::int64_t> wanted;
  for (const ReplicatedPartition& partition : partitions) wanted[partition.key] = words.time;
  auto offsets = TRY(tried(
      client::Groups(cluster, [](const std::string&) {}).offsets_at(wanted, cluster.deadline())));
  for (ReplicatedPartition& partition : partitions) {
    client::FoundOffset offset = offsets[partition.key];
    if (!offset) {
      return 
          JavaError{"java.lang.IllegalArgumentException",
                    fmt::format("{} has no record with timestamp {} or later", partition.key.to_string(), words.time)};
    }
    partition.next = *offset;
  }
  return std::monostate{};
}

Tried<int> verify_replicas(const Command& self, const Options& options, Session& session) {
  ReplicaWords words;
  const std::string servers = TRY(tried(options.value("broker-list"))).value_or("");
  if (!client::parse_bootstrap_servers(servers)) {
    return usage_and_exit_code(self, session,
                               servers.empty() ? "Error while validating the bootstrap address\n"
                                               : "Please provide valid host:port like host1:9091,host2:9092\n");
  }
  const auto config = TRY(tried(options.value("command-config")));
  auto admin = TRY(make_admin_client(session, servers, config.value_or("")));
  words.topics = TRY(tried(options.value("topics-include"))).value_or(words.topics);
  words.json = options.has("json");
  auto partitions = TRY(partitions_to_verify(words, admin->cluster));
  if (partitions.empty()) {
    log_line(session, Level::error,
             "No topics found. [topics-include] if specified, is either filtering out all topics or there is no topic.");
    return 1;
  }
  words.time = TRY(tried(options.long_value("time"))).value_or(words.time);
  TRY(find_starts(words, admin->cluster, partitions));
  words.report_interval_ms = TRY(tried(options.long_value("report-interval-ms"))).value_or(words.report_interval_ms);
  words.fetch_size = TRY(tried(options.int_value("fetch-size"))).value_or(words.fetch_size);
  words.max_wait_ms = TRY(tried(options.int_value("max-wait-ms"))).value_or(words.max_wait_ms);
  return ReplicaVerification(words, admin->cluster, std::move(partitions), session).run();
}

int run_replica_verification(const Command& self, const Words& words, Session& session) {
  log_line(session, Level::warn, "This tool is deprecated and may be removed in a future major release.");
  auto options = parse_options(*self.grammar, words);
  if (!options) return print_parse_error(self, session, options.error());
  if (auto code = help_or_version(self, *options, session, kAboutReplicas)) return *code;
  if (auto code = check_required(self, *options, session, {"broker-list"})) return *code;
  auto done = verify_replicas(self, *options, session);
  if (done) return *done;
  session.out.flush();
  return print_with_trace(session, done.error());
}

}  // namespace

extern const Command replica_verification_command{
    .name = "replica-verification",
    .kafka_name = "kafka-replica-verification",
    .summary = "check that the replicas of each partition hold the same data",
    .details =
        "This command is deprecated in Kafka. It runs until you stop it. Cordwood keeps one replica of each "
        "partition; use 'cordwood verify' to check that replica on disk.",
    .grammar = &kReplicaGrammar,
    .run = run_replica_verification,
};

}  // namespace cordwood::cli
