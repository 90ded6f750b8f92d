// kafka-consumer-perf-test: reads so many records and tells how fast that went.
#include <fmt/format.h>

#include <algorithm>

#include "cli/support/client_config.h"
#include "cli/support/client_log.h"
#include "command/command.h"
#include "cli/input/text_file.h"
#include "cli/support/java.h"
#include "cli/support/java_regex.h"
#include "cli/support/json_rows.h"
#include "cli/support/print_metrics.h"
#include "client/consumer/consumer.h"

namespace cordwood::cli {
namespace {

// Java's consumer hands out so many records at a time, and its tool counts them together.
constexpr std::int64_t kRecordsOfOnePoll = 500;

constexpr OptionSpec kPerfConsumerOptions[] = {
    {"bootstrap-server", "HOST:PORT,…", "brokers to connect to", 0, {}, false, true},
    {"command-config", "FILE", "file with consumer properties"},
    {"command-property", "KEY=VALUE", "set a consumer property; overrides --command-config", 0, {}, true},
    {"consumer.config", "FILE", "deprecated; use --command-config"},
    {"date-format", "PATTERN", "format of the times in the output", 0, "yyyy-MM-dd HH:mm:ss:SSS"},
    {"fetch-size", "BYTES", "maximum bytes per partition in one fetch", 0, "1048576"},
    {"from-latest", {}, "start at the latest offset instead of the earliest if the group has no committed offset"},
    {"group", "GROUP", "consumer group to join", 0, "perf-consumer-NUMBER"},
    {"help", {}, "show this help"},
    {"hide-header", {}, "do not print the header line"},
    {"include", "PATTERN", "read all topics whose whole name matches this regular expression"},
    {"json", {}, "print one JSON object per line, and other messages on stderr (Cordwood only)"},
    {"messages", "COUNT", "deprecated; use --num-records"},
    {"num-records", "COUNT", "exit after this many records", 0, {}, false, true},
    {"print-metrics", {}, "print the client's metrics at the end"},
    {"reporting-interval", "MS", "interval for --show-detailed-stats", 0, "5000"},
    {"show-detailed-stats", {}, "print statistics for each interval instead of a summary"},
    {"socket-buffer-size", "BYTES", "size of the socket buffer", 0, "chosen by the kernel"},
    {"timeout", "MS", "exit if no record arrives for this long", 0, "10000"},
    {"topic", "TOPIC", "topic to read"},
    {"version", {}, "print the Kafka version that this command matches"},
};
constexpr Grammar kPerfConsumerGrammar{.habit = Habit::joptsimple, .options = kPerfConsumerOptions};

int refuse_perf_consumer_words(Session& session, std::string_view text) {
  session.err.print("{}\n", text);
  session.err.write(option_table(kPerfConsumerGrammar, session.err.columns()));
  return 1;
}

struct Totals {
  std::int64_t bytes = 0;
  std::int64_t records = 0;
  DurationMs joining{0};
  TimestampMs at;
};

// What came between two moments.
struct Stretch {
  Totals from;
  Totals to;

  double megabytes() const { return static_cast<double>(to.bytes - from.bytes) / static_cast<double>(MiB); }
  double records() const { return static_cast<double>(to.records - from.records); }
  std::int64_t all_ms() const { return (to.at - from.at).value; }
  std::int64_t joining_ms() const { return (to.joining - from.joining).value; }
  std::int64_t fetching_ms() const { return all_ms() - joining_ms(); }
  static double rate(double amount, std::int64_t ms) { return ms <= 0 ? 0.0 : amount * 1000 / static_cast<double>(ms); }

  // Those behind the times.
  std::string columns() const {
    return fmt::format("{:.4f}, {:.4f}, {}, {:.4f}, {}, {}, {:.4f}, {:.4f}",
                       static_cast<double>(to.bytes) / static_cast<double>(MiB), rate(megabytes(), all_ms()),
                       to.records, rate(records(), all_ms()), joining_ms(), fetching_ms(),
                       rate(megabytes(), fetching_ms()), rate(records(), fetching_ms()));
  }
  std::string json(std::string_view event) const {
    return figures_as_json_line(event, {{"startTimeMs", from.at.value},
                                        {"endTimeMs", to.at.value},
                                        {"records", records()},
                                        {"bytes", to.bytes - from.bytes},
                                        {"recordsPerSecond", rate(records(), all_ms())},
                                        {"megabytesPerSecond", rate(megabytes(), all_ms())},
                                        {"rebalanceTimeMs", joining_ms()},
                                        {"fetchTimeMs", fetching_ms()},
                                        {"fetchRecordsPerSecond", rate(records(), fetching_ms())},
                                        {"fetchMegabytesPerSecond", rate(megabytes(), fetching_ms())}});
  }
};

// The lines of a run, as text or as JSON.
class ReadingReport {
 public:
  ReadingReport(const Options& options, Session& session)
      : options_(options),
        session_(session),
        json_(options.has("json")),
        detailed_(options.has("show-detailed-stats")) {}

  Output& remarks() const { return json_ ? session_.err : session_.out; }

  void header() const {
    if (json_ || options_.has("hide-header")) return;
    session_.out.print(
        "{}, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, "
        "fetch.MB.sec, fetch.nMsg.sec\n",
        detailed_ ? "time, threadId" : "start.time, end.time");
    session_.out.flush();
  }
  void progress(const Stretch& stretch) const {
    if (!detailed_) return;
    session_.out.write(json_ ? stretch.json("progress")
                             : fmt::format("{}, 0, {}\n", date(stretch.to.at), stretch.columns()));
    session_.out.flush();
  }
  void summary(const Stretch& all) const {
    if (json_) return session_.out.write(all.json("summary"));
    if (!detailed_) session_.out.print("{}, {}, {}\n", date(all.from.at), date(all.to.at), all.columns());
  }
  void metrics(const NamedMetrics& named, std::string_view client_id) const {
    if (options_.has("print-metrics"))
      session_.out.write(json_ ? metrics_json(named) : metrics_table(named, client_id));
  }

 private:
  std::string date(TimestampMs at) const {
    return format_java_date(
        at, options_.has("date-format") ? options_.values("date-format").back() : "yyyy-MM-dd HH:mm:ss:SSS");
  }

  const Options& options_;
  Session& session_;
  bool json_;
  bool detailed_;
};

int run_consumer_perf_test(const Command&, const Words& words, Session& session) {
  auto parsed = parse_options(kPerfConsumerGrammar, words);
  if (!parsed) return refuse_perf_consumer_words(session, parsed.error().message);
  const Options& options = *parsed;
  if (words.empty() || options.has("help")) {
    return refuse_perf_consumer_words(session, "This tool is used to verify the consumer performance.");
  }
  if (options.has("version")) {
    session.out.print("{}\n", kKafkaVersion);
    return 0;
  }
  if (options.has("topic") == options.has("include")) {
    return refuse_perf_consumer_words(session,
                                      "Exactly one of the following arguments is required: [topic], [include]");
  }
  if (options.has("messages") == options.has("num-records")) {
    return refuse_perf_consumer_words(session,
                                      "Exactly one of the following arguments is required: [messages], [num-records]");
  }
  const ReadingReport report(options, session);
  if (options.has("messages"))
    report.remarks().write("Warning: --messages is deprecated. Use --num-records instead.\n");
  if (options.has("consumer.config")) {
    report.remarks().write("Warning: --consumer.config is deprecated. Use --command-config instead.\n");
  }
  if (!options.has("bootstrap-server")) {
    return refuse_perf_consumer_words(session, "Missing required argument \"[bootstrap-server]\"");
  }
  auto fail = [&](std::string_view message, std::string_view exception, std::string_view causes = "") {
    session.err.print("{}\n{}: {}\n{}\n", message, exception, message, causes);
    return 1;
  };

  report.header();
  std::int64_t numbers[] = {0, 10'000, 5'000, 1'048'576, -1};
  const std::string_view names[] = {options.has("messages") ? "messages" : "num-records", "timeout",
                                    "reporting-interval", "fetch-size", "socket-buffer-size"};
  for (std::size_t i = 0; i < std::size(names); ++i) {
    auto value = options.long_value(names[i]);
    if (!value) {
      std::string cause =
          fmt::format("java.lang.NumberFormatException: For input string: \"{}\"", options.values(names[i]).front());
      return fail(value.error().message, value.error().java_class(),
                  fmt::format("Caused by: joptsimple.internal.ReflectionException: {}\nCaused by: {}\n", cause, cause));
    }
    if (*value) numbers[i] = **value;
  }
  const auto [wanted, timeout_ms, interval_ms, fetch_size, buffer_size] = numbers;
  if (interval_ms <= 0) return fail("Reporting interval must be greater than 0.", "java.lang.IllegalArgumentException");

  Properties properties;
  for (std::string_view name : {"consumer.config", "command-config"}) {
    for (const std::string& path : options.values(name)) {
      auto file = read_properties_file(session, path);
      if (!file) {
        const JavaError error = file_error(file.error(), path);
        return is_input_error(error) ? print_input_error(session, error) : fail(error.message, error.java_class);
      }
      properties = *std::move(file);
    }
  }
  auto pairs = pairs_of(options.values("command-property"));
  if (!pairs) return fail(pairs.error().what, "java.lang.IllegalArgumentException");
  for (const auto& [key, value] : *pairs) set_property(properties, key, value);
  constexpr std::uint64_t kRandomGroups = 100'000;
  set_property(properties, "bootstrap.servers", options.values("bootstrap-server").back());
  set_property(properties, "group.id",
               options.has("group") ? options.values("group").back()
                                    : fmt::format("perf-consumer-{}", session.random.below(kRandomGroups)));
  set_property(properties, "max.partition.fetch.bytes", std::to_string(fetch_size));
  set_property(properties, "receive.buffer.bytes", std::to_string(buffer_size));
  set_property(properties, "auto.offset.reset", options.has("from-latest") ? "latest" : "earliest");
  set_property(properties, "check.crcs", "false");
  if (!has_property(properties, "client.id")) set_property(properties, "client.id", "perf-consumer-client");
  if (const auto resolved = resolve_config_providers(properties, session); !resolved) {
    return fail(resolved.error().what, "org.apache.kafka.common.config.ConfigException");
  }
  auto settings = consumer_options(properties);
  if (!settings) return fail(settings.error().what, "org.apache.kafka.common.config.ConfigException");
  auto cluster = client_cluster(properties, session);
  if (!cluster) {
    const JavaError error = client_not_constructed("consumer", cluster.error());
    return fail(error.message, error.java_class, error.cause ? "Caused by: " + error.cause->stack_trace() : "");
  }

  ConsumerLog log(session, cluster->client_id, settings->group.group_id);
  client::Consumer consumer(*std::move(cluster), *std::move(settings), session.clock, session.random, log);
  if (options.has("include")) {
    auto pattern = JavaRegex::compile(options.values("include").back());
    if (!pattern) return fail(options.values("include").back(), "java.util.regex.PatternSyntaxException");
    consumer.subscribe([wanted_topics = *pattern](std::string_view name) { return wanted_topics.matches(name); });
  } else {
    consumer.subscribe({options.values("topic").back()});
  }

  constexpr DurationMs kPatience{100};
  const Totals start{0, 0, {0}, session.clock.now()};
  Totals now = start;
  Totals reported = start;
  TimestampMs last_record = start.at;
  while (now.records < wanted && (session.clock.now() - last_record).value <= timeout_ms && !session.interrupted) {
    auto got = consumer.poll(kPatience, [&](const client::ConsumedRecord& consumed) {
      ++now.records;
      if (consumed.record.key) now.bytes += static_cast<std::int64_t>(consumed.record.key->size());
      if (consumed.record.value) now.bytes += static_cast<std::int64_t>(consumed.record.value->size());
      bool poll_is_full = now.records % kRecordsOfOnePoll == 0;
      if (poll_is_full) last_record = session.clock.now();
      return now.records >= wanted && poll_is_full ? record::Walk::stop : record::Walk::go_on;
    });
    now.at = session.clock.now();
    now.joining = consumer.joining_time();
    if (!got) return fail(got.error().message, client::java_class_of(got.error().code));
    if (*got > 0) last_record = now.at;
    if (*got > 0 && (now.at - reported.at).value >= interval_ms) {
      report.progress({reported, now});
      reported = now;
    }
  }
  if (now.records < wanted) {
    report.remarks().print(
        "WARNING: Exiting before consuming the expected number of records: timeout ({} ms) exceeded. You can use the "
        "--timeout option to increase the timeout.\n",
        timeout_ms);
  }
  now.at = session.clock.now();
  consumer.close({30'000});
  report.summary({start, now});
  report.metrics(named_metrics(consumer.metrics()), property(properties, "client.id"));
  return 0;
}

}  // namespace

extern const Command consumer_perf_test_command;
const Command consumer_perf_test_command{
    .name = "consumer-perf-test",
    .kafka_name = "kafka-consumer-perf-test",
    .summary = "measure consumer throughput",
    .details = "With --json, the \"event\" field of each object is progress, summary or metrics.",
    .grammar = &kPerfConsumerGrammar,
    .run = run_consumer_perf_test,
};

}  // namespace cordwood::cli
