// kafka-producer-perf-test: sends so many records, as fast as asked for, and tells what that took.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <limits>

#include "base/text/text_encoding.h"
#include "base/uuid.h"
#include "command/argparse.h"
#include "cli/support/client_config.h"
#include "cli/support/client_log.h"
#include "command/command.h"
#include "cli/input/text_file.h"
#include "cli/support/java_error.h"
#include "cli/support/json_rows.h"
#include "cli/support/print_metrics.h"
#include "client/producer/producer.h"
#include "io/file_system.h"

namespace cordwood::cli {
namespace {

constexpr ByteCount kLargestPayloadFile{1 * GiB};

constexpr std::string_view kKeyDistributions[] = {"none", "range", "random"};
constexpr std::string_view kPayloadNames[] = {"record-size", "payload-file", "payload-monotonic"};
constexpr Exclusive kPayloads[] = {{kPayloadNames, true}};

constexpr OptionSpec kPerfProducerOptions[] = {
    {.name = "topic", .argument = "TOPIC", .help = "topic to write to", .required = true},
    {.name = "num-records", .argument = "COUNT", .help = "number of records to send", .required = true, .number = Number::int64},
    {.name = "payload-delimiter",
     .argument = "TEXT",
     .help = "separator between the payloads in --payload-file",
     .default_text = "\\n"},
    {.name = "throughput",
     .argument = "RATE",
     .help = "maximum records per second; -1 for no limit",
     .required = true,
     .number = Number::float64},
    {.name = "producer-props",
     .argument = "KEY=VALUE",
     .help = "deprecated; use --command-property",
     .takes_several = true},
    {.name = "producer.config", .argument = "FILE", .help = "deprecated; use --command-config"},
    {.name = "command-property", .argument = "KEY=VALUE", .help = "set a producer property; overrides --command-config", .takes_several = true},
    {.name = "command-config", .argument = "FILE", .help = "file with producer properties"},
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to"},
    {.name = "print-metrics", .help = "print the client's metrics at the end"},
    {.name = "json", .help = "print one JSON object per line, and other messages on stderr (Cordwood only)"},
    {.name = "transactional-id", .argument = "ID", .help = "send records in transactions, with this transactional id"},
    {.name = "transaction-duration-ms",
     .argument = "MS",
     .help = "send records in transactions, and commit at this interval",
     .default_text = "3000",
     .number = Number::int64},
    {.name = "warmup-records",
     .argument = "COUNT",
     .help = "number of initial records to exclude from the steady-state summary",
     .default_text = "0",
     .number = Number::int64},
    {.name = "reporting-interval",
     .argument = "MS",
     .help = "how often to print progress",
     .default_text = "5000",
     .number = Number::int64},
    {.name = "key-distribution",
     .argument = "KIND",
     .help = "how to generate keys",
     .default_text = "none",
     .choices = kKeyDistributions},
    {.name = "record-key-range", .argument = "COUNT", .help = "number of distinct keys", .number = Number::int32},
    {.name = "random-seed",
     .argument = "NUMBER",
     .help = "seed for the random number generator",
     .default_text = "0",
     .number = Number::int64},
    {.name = "record-size",
     .argument = "BYTES",
     .help = "send payloads of this many random letters",
     .number = Number::int32},
    {.name = "payload-file", .argument = "FILE", .help = "send payloads chosen at random from this file"},
    {.name = "payload-monotonic", .help = "send the numbers 0, 1, 2 and so on as payloads"},
};
constexpr Grammar kPerfProducerGrammar{
    .habit = Habit::argparse4j, .options = kPerfProducerOptions, .exclusive = kPayloads};

// Latencies of records, in milliseconds, and what follows from them.
class Latencies {
 public:
  Latencies(std::int64_t records, TimestampMs start)
      : sampling_(std::max<std::int64_t>(1, records / kMostSamples)), start_(start) {}

  void add(std::int64_t ms, std::int64_t bytes) {
    if (count_++ % sampling_ == 0) samples_.push_back(ms);
    bytes_ += bytes;
    total_ += ms;
    most_ = std::max(most_, ms);
  }
  void restart(TimestampMs now) { *this = Latencies(sampling_ * kMostSamples, now); }
  std::int64_t count() const { return count_; }
  TimestampMs start() const { return start_; }

  // "999 records sent, 497.8 records/sec (0.05 MB/sec), 7.7 ms avg latency, 139.0 ms max latency."
  std::string progress(TimestampMs now) const {
    Rates rates = rates_until(now);
    return fmt::format(
        "{} records sent, {:.1f} records/sec ({:.2f} MB/sec), {:.1f} ms avg latency, {:.1f} ms max latency.\n", count_,
        rates.records, rates.megabytes, average(), static_cast<double>(most_));
  }
  std::string summary(std::string_view what, TimestampMs now) {
    Rates rates = rates_until(now);
    std::ranges::sort(samples_);
    return fmt::format(
        "{}{} sent, {:f} records/sec ({:.2f} MB/sec), {} ms avg latency, {:.2f} ms max latency, {} ms 50th, {} ms "
        "95th, "
        "{} ms 99th, {} ms 99.9th.\n",
        count_, what, rates.records, rates.megabytes, count_ == 0 ? "NaN" : fmt::format("{:.2f}", average()),
        static_cast<double>(most_), at(0.5), at(0.95), at(0.99), at(0.999));
  }
  std::string json(std::string_view event, TimestampMs now) {
    const Rates rates = rates_until(now);
    std::ranges::sort(samples_);
    return figures_as_json_line(event, {{"records", count_},
                                        {"bytes", bytes_},
                                        {"recordsPerSecond", rates.records},
                                        {"megabytesPerSecond", rates.megabytes},
                                        {"avgLatencyMs", average()},
                                        {"maxLatencyMs", most_},
                                        {"p50LatencyMs", at(0.5)},
                                        {"p95LatencyMs", at(0.95)},
                                        {"p99LatencyMs", at(0.99)},
                                        {"p999LatencyMs", at(0.999)}});
  }

 private:
  static constexpr std::int64_t kMostSamples = 500'000;
  struct Rates {
    double records;
    double megabytes;
  };
  Rates rates_until(TimestampMs now) const {
    double seconds = static_cast<double>(std::max<std::int64_t>(1, (now - start_).value)) / 1000;
    return {static_cast<double>(count_) / seconds, static_cast<double>(bytes_) / seconds / static_cast<double>(MiB)};
  }
  // The samples must be sorted.
  std::int64_t at(double part) const {
    if (samples_.empty()) return 0;
    return samples_[std::min(static_cast<std::size_t>(part * static_cast<double>(samples_.size())),
                             samples_.size() - 1)];
  }
  double average() const { return static_cast<double>(total_) / static_cast<double>(count_); }

  std::int64_t sampling_;
  TimestampMs start_;
  std::int64_t count_ = 0;
  std::int64_t bytes_ = 0;
  std::int64_t total_ = 0;
  std::int64_t most_ = 0;
  std::vector<std::int64_t> samples_;
};

struct PerfProducerSettings {
  std::string topic;
  std::int64_t records = 0;
  double throughput = -1;
  std::int64_t warmup = 0;
  std::int64_t interval_ms = 5000;
  std::optional<std::int32_t> record_size;
  std::vector<std::string> payloads;
  std::string key_distribution = "none";
  std::int32_t key_range = 0;
  std::uint64_t seed = 0;
  std::optional<DurationMs> transaction_duration;  // nothing: no transactions
  bool json = false;
  bool print_metrics = false;
  Properties producer;
};

std::vector<std::string> split_payloads(std::string_view text, std::string_view delimiter) {
  std::vector<std::string> payloads;
  while (!text.empty()) {
    auto end = std::min(text.find(delimiter), text.size());
    if (end > 0) payloads.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + delimiter.size(), text.size()));
  }
  return payloads;
}

// Lines end in LF or CRLF. A CR ends a line only in a file that has no LF.
std::vector<std::string> split_payload_lines(std::string_view text) {
  std::vector<std::string> payloads = split_payloads(text, text.contains('\n') ? "\n" : "\r");
  for (std::string& payload : payloads) {
    if (payload.ends_with('\r')) payload.pop_back();
  }
  std::erase(payloads, std::string());
  return payloads;
}

// What is wrong with options that each parse.
std::optional<std::string> mistake_in_load(const Options& options, const PerfProducerSettings& settings) {
  for (std::string_view name :
       {"num-records", "record-size", "reporting-interval", "transaction-duration-ms", "record-key-range"}) {
    if ((*options.long_value(name)).value_or(1) <= 0) return fmt::format("--{} should be greater than zero.", name);
  }
  if (settings.warmup >= settings.records) {
    return "The value for --warmup-records must be strictly fewer than the number of records in the test, "
           "--num-records.";
  }
  if (!options.has("bootstrap-server") && !options.has("command-property") && !options.has("producer-props") &&
      !options.has("producer.config") && !options.has("command-config")) {
    return "At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or "
           "--command-config must be specified.";
  }
  for (const auto& [name, old_name] :
       {std::pair{"command-property", "producer-props"}, std::pair{"command-config", "producer.config"}}) {
    if (options.has(name) && options.has(old_name))
      return fmt::format("--{} and --{} cannot be specified together.", name, old_name);
  }
  const bool has_keys = settings.key_distribution != "none";
  if (has_keys == options.has("record-key-range")) return {};
  return has_keys ? "--record-key-range is required when --key-distribution is 'range' or 'random'."
                  : "--key-distribution must be 'range' or 'random' when --record-key-range is specified.";
}

// An id, as an option or a property, asks for transactions, and so does a duration.
void choose_transactions(const Options& options, PerfProducerSettings& settings, Random& random) {
  if (options.has("transactional-id")) {
    set_property(settings.producer, "transactional.id", options.values("transactional-id").back());
  }
  if (!has_property(settings.producer, "transactional.id")) {
    if (!options.has("transaction-duration-ms")) return;
    set_property(settings.producer, "transactional.id",
                 fmt::format("performance-producer-{}", Uuid::random(random).to_string()));
  }
  settings.transaction_duration = DurationMs{(*options.long_value("transaction-duration-ms")).value_or(3000)};
}

std::variant<PerfProducerSettings, int> read_perf_producer_words(const Command& self, const Words& words,
                                                                 Session& session) {
  if (words.empty()) {
    session.out.write(argument_help_text("kafka-producer-perf-test", self, nullptr));
    return 0;
  }
  auto read = arguments_or_exit_code(self, {.program = "kafka-producer-perf-test"}, words, session);
  if (auto* code = std::get_if<int>(&read)) return *code;
  const Options& options = std::get<Arguments>(read).options;
  auto refuse = [&](std::string message) {
    session.err.write(
        mistake_text("kafka-producer-perf-test", kPerfProducerGrammar, {std::move(message), {}, nullptr}));
    return 1;
  };
  auto text = [&](std::string_view name) { return options.has(name) ? options.values(name).back() : std::string(); };
  PerfProducerSettings settings;
  settings.json = options.has("json");
  settings.print_metrics = options.has("print-metrics");
  Output& remarks = settings.json ? session.err : session.out;
  settings.topic = text("topic");
  settings.records = (*options.long_value("num-records")).value_or(0);
  settings.throughput = (*options.double_value("throughput")).value_or(-1);
  settings.warmup = (*options.long_value("warmup-records")).value_or(0);
  settings.interval_ms = (*options.long_value("reporting-interval")).value_or(5000);
  settings.record_size = *options.int_value("record-size");
  settings.key_range = (*options.int_value("record-key-range")).value_or(0);
  settings.seed = static_cast<std::uint64_t>((*options.long_value("random-seed")).value_or(0));
  if (options.has("key-distribution")) settings.key_distribution = text("key-distribution");
  if (auto mistake = mistake_in_load(options, settings)) return refuse(*std::move(mistake));
  if (options.has("producer-props")) {
    remarks.write(
        "Option --producer-props has been deprecated and will be removed in a future version. Use --command-property "
        "instead.\n");
  }
  if (options.has("producer.config")) {
    remarks.write(
        "Option --producer.config has been deprecated and will be removed in a future version. Use --command-config "
        "instead.\n");
  }
  auto thrown = [&](std::string_view java_class, std::string_view message) {
    session.err.print("Exception in thread \"main\" {}: {}\n", java_class, message);
    return 1;
  };
  std::string file = options.has("command-config") ? text("command-config") : text("producer.config");
  if (!file.empty()) {
    auto properties = read_properties_file(session, file);
    if (!properties) {
      const JavaError error = file_error(properties.error(), file);
      return is_input_error(error) ? print_input_error(session, error) : thrown(error.java_class, error.message);
    }
    settings.producer = *std::move(properties);
  }
  for (const std::string& pair :
       options.values(options.has("command-property") ? "command-property" : "producer-props")) {
    auto equals = pair.find('=');
    if (equals == std::string::npos)
      return thrown("java.lang.IllegalArgumentException", fmt::format("Invalid property: {}", pair));
    set_property(settings.producer, pair.substr(0, equals), pair.substr(equals + 1));
  }
  if (options.has("bootstrap-server")) set_property(settings.producer, "bootstrap.servers", text("bootstrap-server"));
  choose_transactions(options, settings, session.random);
  if (!has_property(settings.producer, "client.id"))
    set_property(settings.producer, "client.id", "perf-producer-client");
  if (options.has("payload-file")) {
    std::string path = text("payload-file");
    remarks.print("Reading payloads from: {}\n", std::filesystem::absolute(path).string());
    remarks.flush();
    auto bytes = io::read_file(session.files, path, kLargestPayloadFile);
    if (!bytes && bytes.error().code != Errc::not_found) {
      return print_input_error(session, input_error(bytes.error().message()));
    }
    if (!bytes || bytes->empty())
      return thrown("java.lang.IllegalArgumentException", "File does not exist or empty file provided.");
    const Result<std::string> content = decode_marked_text(as_text(*bytes));
    if (!content) return print_input_error(session, input_error(fmt::format("{} {}", path, content.error().what)));
    std::string delimiter = options.has("payload-delimiter") ? text("payload-delimiter") : "\\n";
    settings.payloads = delimiter == "\\n" ? split_payload_lines(*content)
                                           : split_payloads(*content, delimiter == "\\t" ? "\t" : delimiter);
    remarks.print("Number of records read: {}\n", settings.payloads.size());
    if (settings.payloads.empty())
      return thrown("java.lang.IllegalArgumentException", "File does not exist or empty file provided.");
  }
  return settings;
}

class LoadSender {
 public:
  LoadSender(const PerfProducerSettings& settings, client::Producer& producer, Session& session)
      : settings_(settings),
        producer_(producer),
        session_(session),
        chance_(settings.seed),
        all_(settings.records, session.clock.now()),
        window_(settings.records, session.clock.now()),
        steady_(settings.records, session.clock.now()) {}

  Tried<std::monostate> run() {
    if (settings_.warmup > 0 && !settings_.json) {
      session_.out.print("Warmup first {} records. Steady state results will print after the complete test summary.\n",
                         settings_.warmup);
      session_.out.flush();
    }
    const MonotonicNs start = session_.clock.monotonic();
    for (std::int64_t i = 0; i < settings_.records && !session_.interrupted; ++i) {
      if (i == settings_.warmup) steady_.restart(session_.clock.now());
      send(i);
      if (transaction_is_due()) TRY(commit());
      keep_pace(start, i + 1);
    }
    if (settings_.transaction_duration) TRY(commit());
    producer_.flush();
    TimestampMs now = session_.clock.now();
    session_.out.write(settings_.json ? all_.json("summary", now) : all_.summary(" records", now));
    if (settings_.warmup > 0) {
      session_.out.write(settings_.json ? steady_.json("steadyState", now)
                                        : steady_.summary(" steady state records", now));
    }
    return std::monostate{};
  }

 private:
  bool transaction_is_due() const {
    return settings_.transaction_duration && session_.clock.now() - last_commit_ >= *settings_.transaction_duration;
  }

  Tried<std::monostate> commit() {
    auto committed = producer_.commit_transaction();
    last_commit_ = session_.clock.now();
    if (committed) return std::monostate{};
    JavaError error = java_error(committed.error());
    if (!producer_.transaction_failure()) return error;
    return with_cause({"org.apache.kafka.common.KafkaException",
                                       "Cannot execute transactional method because we are in an error state"},
                                      std::move(error));
  }

  void send(std::int64_t number) {
    std::string_view payload = next_payload(number);
    std::string key = next_key(number);
    client::RecordToSend record{session_.clock.now(), {}, as_bytes(payload), {}};
    if (!key.empty()) record.key = as_bytes(key);
    const std::int64_t begun = session_.clock.now().value;
    const bool steady = number >= settings_.warmup;
    const auto size = static_cast<std::int64_t>(payload.size() + key.size());
    producer_.send(settings_.topic, {}, record, [this, begun, size, steady](const client::Delivery& delivery) {
      TimestampMs now = session_.clock.now();
      if (delivery.failure) {
        session_.err.write(java_lines(delivery));
        session_.err.flush();
        return;
      }
      all_.add(now.value - begun, size);
      window_.add(now.value - begun, size);
      if (steady) steady_.add(now.value - begun, size);
      if ((now - window_.start()).value < settings_.interval_ms) return;
      session_.out.write(settings_.json ? window_.json("progress", now) : window_.progress(now));
      session_.out.flush();
      window_.restart(now);
    });
  }

  // Looks after the network now and then, and waits where the records run ahead.
  void keep_pace(MonotonicNs start, std::int64_t sent) {
    constexpr std::int64_t kRecordsBetweenPolls = 64;
    if (settings_.throughput <= 0) {
      if (sent % kRecordsBetweenPolls == 0) producer_.poll({0});
      return;
    }
    const auto due = static_cast<std::int64_t>(static_cast<double>(sent) * 1e9 / settings_.throughput);
    for (;;) {
      std::int64_t left = due - (session_.clock.monotonic() - start).value;
      producer_.poll({std::clamp<std::int64_t>(left / 1'000'000, 0, 100)});
      if (left < 1'000'000 || session_.interrupted) return;
    }
  }

  std::string_view next_payload(std::int64_t number) {
    if (!settings_.payloads.empty()) return settings_.payloads[chance_.below(settings_.payloads.size())];
    if (!settings_.record_size) return payload_ = std::to_string(number);
    payload_.resize(static_cast<std::size_t>(*settings_.record_size));
    std::uint64_t bits = 0;
    for (std::size_t i = 0; i < payload_.size(); ++i, bits /= 26) {
      constexpr std::size_t kLettersOfOneNumber = 8;
      if (i % kLettersOfOneNumber == 0) bits = chance_.next();
      payload_[i] = static_cast<char>('A' + bits % 26);
    }
    return payload_;
  }

  std::string next_key(std::int64_t number) {
    if (settings_.key_distribution == "none" || settings_.key_range <= 0) return {};
    auto range = static_cast<std::uint64_t>(settings_.key_range);
    std::uint64_t key =
        settings_.key_distribution == "range" ? static_cast<std::uint64_t>(number) % range : chance_.below(range);
    return std::to_string(key);
  }

  const PerfProducerSettings& settings_;
  client::Producer& producer_;
  Session& session_;
  SeededRandom chance_;
  Latencies all_;
  Latencies window_;
  Latencies steady_;
  std::string payload_;
  TimestampMs last_commit_ = session_.clock.now();
};

JavaError refusal_of_transactions(const client::Failure& failure) {
  if (failure.code != protocol::ErrorCode::INVALID_TRANSACTION_TIMEOUT) return java_error(failure);
  return {"org.apache.kafka.common.KafkaException",
          fmt::format("Unexpected error in InitProducerIdResponse; {}", failure.message)};
}

Tried<std::monostate> send_load(const PerfProducerSettings& settings, client::Producer& producer, Session& session) {
  if (settings.transaction_duration) {
    if (auto begun = producer.begin_transactions(); !begun)
      return refusal_of_transactions(begun.error());
  }
  return LoadSender(settings, producer, session).run();
}

int run_producer_perf_test(const Command& self, const Words& words, Session& session) {
  auto read = read_perf_producer_words(self, words, session);
  if (auto* code = std::get_if<int>(&read)) return *code;
  PerfProducerSettings& settings = std::get<PerfProducerSettings>(read);
  auto refuse = [&](const Error& error) {
    session.err.print("Exception in thread \"main\" {}\n", java_config_error(error));
    return 1;
  };
  if (const auto resolved = resolve_config_providers(settings.producer, session); !resolved) return refuse(resolved.error());
  auto options = producer_options(settings.producer);
  if (!options) return refuse(options.error());
  auto cluster = client_cluster(settings.producer, session);
  if (!cluster) {
    session.err.print("Exception in thread \"main\" {}", client_not_constructed("producer", cluster.error()).stack_trace());
    return 1;
  }
  ProducerLog log(session, options->transactional_id.empty()
                               ? cluster->client_id
                               : fmt::format("{}, transactionalId={}", cluster->client_id, options->transactional_id));
  client::Producer producer(*std::move(cluster), *std::move(options), session.clock, session.random, log);
  if (auto sent = send_load(settings, producer, session); !sent) {
    session.err.print("Exception in thread \"main\" {}", sent.error().stack_trace());
    return 1;
  }
  if (settings.print_metrics) {
    const NamedMetrics metrics = named_metrics(producer.metrics());
    session.out.write(settings.json ? metrics_json(metrics)
                                    : metrics_table(metrics, property(settings.producer, "client.id")));
  }
  return 0;
}

}  // namespace

extern const Command producer_perf_test_command;
const Command producer_perf_test_command{
    .name = "producer-perf-test",
    .kafka_name = "kafka-producer-perf-test",
    .summary = "measure producer throughput and latency",
    .details = "With --json, the \"event\" field of each object is progress, summary, steadyState or metrics.",
    .grammar = &kPerfProducerGrammar,
    .run = run_producer_perf_test,
};

}  // namespace cordwood::cli
