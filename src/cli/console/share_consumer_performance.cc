// kafka-share-consumer-perf-test: reads and accepts a number of records with one or more share consumers, and reports
// the throughput.
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <thread>
#include <utility>

#include "base/mutex.h"
#include "cli/console/share_client.h"
#include "cli/support/client_config.h"
#include "cli/support/java.h"
#include "cli/support/json_rows.h"
#include "cli/support/kafka_tool.h"
#include "cli/support/print_metrics.h"
#include "command/command.h"

namespace cordwood::cli {
namespace {

constexpr OptionSpec kSharePerfOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "topic", .argument = "TOPIC", .help = "topic to read", .required = true},
    {.name = "num-records", .argument = "COUNT", .help = "exit after this many records", .required = true},
    {.name = "group", .argument = "GROUP", .help = "share group to join", .default_text = "perf-share-consumer"},
    {.name = "threads",
     .argument = "COUNT",
     .help = "number of consumers, each on its own thread",
     .default_text = "1"},
    {.name = "timeout",
     .argument = "MS",
     .help = "exit if no record arrives for this long",
     .default_text = "10000",
     .value_is_optional = true},
    {.name = "fetch-size", .argument = "BYTES", .help = "maximum bytes in one fetch", .default_text = "1048576"},
    {.name = "socket-buffer-size",
     .argument = "BYTES",
     .help = "size of the socket buffer",
     .default_text = "chosen by the kernel"},
    {.name = "show-detailed-stats", .help = "also print each consumer's statistics for each interval"},
    {.name = "reporting-interval",
     .argument = "MS",
     .help = "interval for --show-detailed-stats",
     .default_text = "5000"},
    {.name = "show-consumer-stats", .help = "also print a summary for each consumer"},
    {.name = "print-metrics", .help = "print each consumer's metrics at the end"},
    {.name = "date-format",
     .argument = "PATTERN",
     .help = "format of the times in the output",
     .default_text = "yyyy-MM-dd HH:mm:ss:SSS"},
    {.name = "hide-header", .help = "do not print the header line"},
    {.name = "json", .help = "print one JSON object per line, and other messages on stderr (Cordwood only)"},
    {.name = "command-config", .argument = "FILE", .help = "file with consumer properties"},
    {.name = "command-property",
     .argument = "KEY=VALUE",
     .help = "set a consumer property; overrides --command-config",
     .repeatable = true},
    {.name = "consumer.config", .argument = "FILE", .help = "deprecated; use --command-config"},
    {.name = "messages", .argument = "COUNT", .help = "deprecated; use --num-records"},
    {.name = "help", .help = "show this help"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
};
constexpr Grammar kSharePerfGrammar{.habit = Habit::joptsimple, .options = kSharePerfOptions};

constexpr std::string_view kAboutSharePerf = "This tool is used to verify the share consumer performance.";
constexpr std::int32_t kMaxSharePerfThreads = 1'000;
constexpr DurationMs kSharePerfPollTimeout{100};
constexpr DurationMs kSharePerfCloseTimeout{30'000};

// Lets a thread print to a stream that other threads use too. Each flush is passed on as a whole.
class SharedOutput final : public Output {
 public:
  SharedOutput(Output& to, Mutex& mutex) : to_(to), mutex_(mutex) {}
  bool is_terminal() const override { return to_.is_terminal(); }

 private:
  bool deliver(std::string_view text) override {
    const MutexLock lock(mutex_);
    to_.write_verbatim(text);
    return !to_.failed();
  }

  Output& to_;
  Mutex& mutex_;
};

struct ShareProgress {
  TimestampMs at;
  std::int64_t records = 0;
  std::int64_t bytes = 0;
};

struct SharePerfPlan {
  std::string topic;
  std::int64_t records = 0;
  std::int32_t threads = 1;
  std::int64_t timeout_ms = 0;
  std::optional<std::int64_t> reporting_interval_ms;  // absent without --show-detailed-stats
  std::string date_format;
  bool json = false;

  // `consumer` counts from 1, and is 0 for the whole group.
  std::string line(std::string_view event, std::int32_t consumer, const ShareProgress& from,
                   const ShareProgress& to) const {
    const std::int64_t elapsed_ms = (to.at - from.at).value;
    const auto per_second = [&](std::int64_t amount) {
      return elapsed_ms <= 0 ? 0.0 : static_cast<double>(amount) * 1000 / static_cast<double>(elapsed_ms);
    };
    const double records_per_second = per_second(to.records - from.records);
    const double megabytes_per_second = per_second(to.bytes - from.bytes) / static_cast<double>(MiB);
    if (!json) {
      return fmt::format("{}, {}, {:.4f}, {:.4f}, {:.4f}, {}, {}", format_java_date(from.at, date_format),
                         format_java_date(to.at, date_format), static_cast<double>(to.bytes) / static_cast<double>(MiB),
                         megabytes_per_second, records_per_second, to.records, elapsed_ms);
    }
    std::vector<Figure> figures{{"startTimeMs", from.at.value},           {"endTimeMs", to.at.value},
                                {"records", to.records - from.records},   {"bytes", to.bytes - from.bytes},
                                {"recordsPerSecond", records_per_second}, {"megabytesPerSecond", megabytes_per_second}};
    if (consumer > 0) figures.emplace_back("consumer", consumer);
    return figures_as_json_line(event, figures);
  }
};

// What the consumers' threads share.
struct SharePerfRun {
  const SharePerfPlan& plan;
  Mutex output_mutex;
  std::atomic<std::int64_t> records{0};
  std::atomic<bool> has_failed{false};
};

// One consumer. Only its own thread uses it between start and join.
class SharePerfWorker {
 public:
  SharePerfWorker(SharePerfRun& run, std::int32_t number, Session& session)
      : run_(run),
        number_(number),
        out_(session.out, run.output_mutex),
        err_(session.err, run.output_mutex),
        session_{session.clock, session.random,   session.files,       session.in,      out_,
                 err_,          session.variable, session.interrupted, session.version, session.commands} {}

  Tried<void> open(Properties properties) {
    client_id_ = property(properties, "client.id", "perf-share-consumer-client");
    if (run_.plan.threads > 1) client_id_ += fmt::format("-{}", number_);
    set_property(properties, "client.id", client_id_);
    auto settings = share_client_settings(std::move(properties), session_);
    err_.flush();
    if (!settings) return settings.error();
    client_ = std::make_unique<ShareClient>(*std::move(settings), run_.plan.topic, session_);
    return {};
  }

  void consume() {
    const SharePerfPlan& plan = run_.plan;
    client::ShareConsumer& consumer = client_->consumer;
    progress_.at = session_.clock.now();
    ShareProgress reported = progress_;
    TimestampMs last_record = progress_.at;
    const auto accept = [&](const client::ConsumedRecord& consumed, const client::Receipt& receipt) {
      if (consumed.record.key) progress_.bytes += std::ssize(*consumed.record.key);
      if (consumed.record.value) progress_.bytes += std::ssize(*consumed.record.value);
      consumer.acknowledge(receipt, client::AcknowledgeType::accept);
      return record::Walk::go_on;
    };
    while (run_.records < plan.records && (progress_.at - last_record).value <= plan.timeout_ms && !run_.has_failed &&
           !session_.interrupted) {
      const auto polled = consumer.poll(kSharePerfPollTimeout, accept);
      progress_.at = session_.clock.now();
      err_.flush();
      if (!polled) {
        failure_ = polled.error();
        run_.has_failed = true;
        break;
      }
      if (*polled == 0) continue;
      progress_.records += *polled;
      run_.records += *polled;
      last_record = progress_.at;
      if (!plan.reporting_interval_ms || (progress_.at - reported.at).value < *plan.reporting_interval_ms) continue;
      out_.write(plan.line("progress", number_, reported, progress_));
      if (!plan.json) out_.print(" for share consumer {}\n", number_);
      out_.flush();
      reported = progress_;
    }
    consumer.close(kSharePerfCloseTimeout);
    err_.flush();
  }

  std::int32_t number() const { return number_; }
  const std::string& client_id() const { return client_id_; }
  const ShareProgress& progress() const { return progress_; }
  const std::optional<client::Failure>& failure() const { return failure_; }
  NamedMetrics metrics() const { return named_metrics(client_->consumer.metrics()); }

 private:
  SharePerfRun& run_;
  std::int32_t number_;
  SharedOutput out_;
  SharedOutput err_;
  Session session_;
  std::string client_id_;
  std::unique_ptr<ShareClient> client_;
  ShareProgress progress_;
  std::optional<client::Failure> failure_;
};

Tried<SharePerfPlan> read_share_perf_plan(const Options& options) {
  SharePerfPlan plan;
  plan.threads = TRY(tried(options.int_value("threads"))).value_or(1);
  if (plan.threads < 1 || plan.threads > kMaxSharePerfThreads) {
    return illegal_argument(fmt::format("--threads must be between 1 and {}.", kMaxSharePerfThreads));
  }
  plan.records = TRY(tried(options.long_value(options.has("messages") ? "messages" : "num-records"))).value_or(0);
  plan.timeout_ms = TRY(tried(options.long_value("timeout"))).value_or(10'000);
  plan.topic = TRY(tried(options.value("topic"))).value_or("");
  TRY(check_subscribed_topic(plan.topic));
  const std::int64_t interval_ms = TRY(tried(options.long_value("reporting-interval"))).value_or(5'000);
  if (interval_ms <= 0) return illegal_argument("Reporting interval must be greater than 0.");
  if (options.has("show-detailed-stats")) plan.reporting_interval_ms = interval_ms;
  plan.date_format = TRY(tried(options.value("date-format"))).value_or("yyyy-MM-dd HH:mm:ss:SSS");
  plan.json = options.has("json");
  return plan;
}

Tried<Properties> read_share_perf_properties(const Options& options, Session& session) {
  Properties properties = TRY(
      read_properties_option(options, options.has("consumer.config") ? "consumer.config" : "command-config", session));
  for (const auto& [key, value] : TRY(read_pairs_option(options, "command-property")))
    set_property(properties, key, value);
  set_property(properties, "bootstrap.servers", TRY(tried(options.value("bootstrap-server"))).value_or(""));
  set_property(properties, "group.id", TRY(tried(options.value("group"))).value_or("perf-share-consumer"));
  set_property(properties, "receive.buffer.bytes",
               std::to_string(TRY(tried(options.int_value("socket-buffer-size"))).value_or(-1)));
  set_property(properties, "fetch.max.bytes",
               std::to_string(TRY(tried(options.int_value("fetch-size"))).value_or(1'048'576)));
  set_property(properties, "check.crcs", "false");
  return properties;
}

Tried<void> report_share_perf(const Options& options, const SharePerfPlan& plan, const ShareProgress& start,
                              const std::deque<SharePerfWorker>& workers, Session& session) {
  ShareProgress total = start;
  for (const SharePerfWorker& worker : workers) {
    if (const auto& failure = worker.failure()) return execution_exception(*failure);
    total = {std::max(total.at, worker.progress().at), total.records + worker.progress().records,
             total.bytes + worker.progress().bytes};
  }
  Output& out = session.out;
  const std::string_view line_end = plan.json ? "" : "\n";
  for (const SharePerfWorker& worker : workers) {
    if (!options.has("show-consumer-stats")) break;
    if (!plan.json) {
      out.print("Share consumer {} having client id {} consumption metrics- ", worker.number(),
                out.one_line(worker.client_id()));
    }
    const ShareProgress own{total.at, worker.progress().records, worker.progress().bytes};
    out.print("{}{}", plan.line("consumer", worker.number(), start, own), line_end);
  }
  if (total.records < plan.records && !session.interrupted) {
    (plan.json ? session.err : out)
        .print(
            "WARNING: Exiting before consuming the expected number of records: timeout ({} ms) exceeded. You can use "
            "the --timeout option to increase the timeout.\n",
            plan.timeout_ms);
  }
  out.print("{}{}", plan.line("summary", 0, start, total), line_end);
  if (!options.has("print-metrics")) return {};
  for (const SharePerfWorker& worker : workers) {
    out.write(plan.json ? metrics_json(worker.metrics()) : metrics_table(worker.metrics(), worker.client_id()));
  }
  return {};
}

Tried<void> measure_share_consumers(const Options& options, Session& session) {
  const SharePerfPlan plan = TRY(read_share_perf_plan(options));
  const Properties properties = TRY(read_share_perf_properties(options, session));
  SharePerfRun run{plan};
  std::deque<SharePerfWorker> workers;
  for (std::int32_t number = 1; number <= plan.threads; ++number) {
    TRY(workers.emplace_back(run, number, session).open(properties));
  }
  const ShareProgress start{session.clock.now()};
  std::vector<std::thread> threads;
  threads.reserve(workers.size());
  for (SharePerfWorker& worker : workers) threads.emplace_back([&worker] { worker.consume(); });
  for (std::thread& thread : threads) thread.join();
  return report_share_perf(options, plan, start, workers, session);
}

int run_share_consumer_perf_test(const Command& self, const Words& words, Session& session) {
  const auto options = parse_options(kSharePerfGrammar, words);
  if (!options) {
    usage_and_exit_code(self, session, options.error().message);
    suggest_option(self, session, options.error());
    return 1;
  }
  if (words.empty()) return usage_and_exit_code(self, session, kAboutSharePerf);
  if (const auto code = help_or_version(self, *options, session, kAboutSharePerf)) return *code;
  if (const auto code = check_required(self, *options, session, {"topic", "bootstrap-server"})) return *code;
  if (options->has("messages") == options->has("num-records")) {
    return usage_and_exit_code(self, session,
                               "Exactly one of the following arguments is required: [messages], [num-records]");
  }
  constexpr std::string_view kNewName[] = {"command-config"};
  if (const auto code = check_invalid(self, *options, session, "consumer.config", kNewName)) return *code;
  Output& remarks = options->has("json") ? session.err : session.out;
  if (options->has("messages")) remarks.write("Warning: --messages is deprecated. Use --num-records instead.\n");
  if (options->has("consumer.config")) {
    remarks.write("Warning: --consumer.config is deprecated. Use --command-config instead.\n");
  }
  if (!options->has("hide-header") && !options->has("json")) {
    session.out.write(
        "start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, data.consumed.in.nMsg, fetch.time.ms\n");
  }
  session.out.flush();
  const Tried<void> done = measure_share_consumers(*options, session);
  return done ? 0 : print_with_trace(session, done.error());
}

}  // namespace

extern const Command share_consumer_perf_test_command{
    .name = "share-consumer-perf-test",
    .kafka_name = "kafka-share-consumer-perf-test",
    .summary = "measure share consumer throughput",
    .details = "With --json, the \"event\" field of each object is progress, consumer, summary or metrics.",
    .grammar = &kSharePerfGrammar,
    .run = run_share_consumer_perf_test,
};

}  // namespace cordwood::cli
