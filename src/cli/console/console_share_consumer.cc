// kafka-console-share-consumer: prints the records that it acquires as a member of a share group.
//
// A record is acknowledged only after it has been written, so a closed pipe or a signal loses none.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/text/java_order.h"
#include "cli/console/message_formatter.h"
#include "cli/console/share_client.h"
#include "cli/input/text_file.h"
#include "cli/support/client_config.h"
#include "cli/support/kafka_tool.h"
#include "cli/support/watched_output.h"
#include "command/command.h"

namespace cordwood::cli {
namespace {

constexpr OptionSpec kShareConsumerOptions[] = {
    {.name = "bootstrap-server", .argument = "HOST:PORT,…", .help = "brokers to connect to", .required = true},
    {.name = "topic", .argument = "TOPIC", .help = "topic to read", .required = true},
    {.name = "group", .argument = "GROUP", .help = "share group to join", .default_text = "console-share-consumer"},
    {.name = "max-messages", .argument = "COUNT", .help = "exit after this many records"},
    {.name = "timeout-ms", .argument = "MS", .help = "exit if no record arrives for this long"},
    {.name = "release", .help = "release each record, so that it is delivered again, instead of accepting it"},
    {.name = "reject", .help = "reject each record instead of accepting it"},
    {.name = "reject-message-on-error", .help = "reject records that cannot be printed instead of exiting"},
    {.name = "formatter",
     .argument = "CLASS",
     .help = "formatter that prints each record; decode prints Avro, Protobuf and JSON Schema records as JSON",
     .default_text = kDefaultFormatter},
    {.name = "formatter-config", .argument = "FILE", .help = "file with formatter properties"},
    {.name = "formatter-property",
     .argument = "KEY=VALUE",
     .help = "set a formatter property: print.timestamp, print.partition, print.offset, print.delivery, print.epoch, "
             "print.headers, print.key, print.value, key.separator, line.separator, headers.separator, null.literal, "
             "key.deserializer, value.deserializer or headers.deserializer. With --formatter decode, also "
             "schema.registry.url, basic.auth.user.info, schemas.topic, value.schema.file, value.message, key.format "
             "and print.schema.ids",
     .repeatable = true},
    {.name = "key-deserializer", .argument = "CLASS", .help = "deserializer for keys"},
    {.name = "value-deserializer", .argument = "CLASS", .help = "deserializer for values"},
    {.name = "json", .help = "print each record as a JSON object, with its delivery count (Cordwood only)"},
    {.name = "command-config", .argument = "FILE", .help = "file with consumer properties"},
    {.name = "command-property",
     .argument = "KEY=VALUE",
     .help = "set a consumer property; overrides --command-config",
     .repeatable = true},
    {.name = "consumer-config", .argument = "FILE", .help = "deprecated; use --command-config"},
    {.name = "consumer-property",
     .argument = "KEY=VALUE",
     .help = "deprecated; use --command-property",
     .repeatable = true},
    {.name = "property", .argument = "KEY=VALUE", .help = "deprecated; use --formatter-property", .repeatable = true},
    {.name = "enable-systest-events", .help = "print a line when the consumer shuts down"},
    {.name = "help", .help = "show this help"},
    {.name = "version", .help = "print the Kafka version that this command matches"},
};
constexpr Grammar kShareConsumerGrammar{.habit = Habit::joptsimple, .options = kShareConsumerOptions};

constexpr std::string_view kAboutShareConsumer =
    "This tool helps to read data from Kafka topics using share groups and outputs it to standard output.";
constexpr int kShareConsumerInterruptedCode = 130;
constexpr DurationMs kShareStallCheckInterval{250};
constexpr DurationMs kShareCloseTimeout{30'000};
constexpr DurationMs kLongestSharePoll{3'600'000};

void log_share_consumer_error(Session& session, std::string_view text, const JavaError& error) {
  log_line(session, Level::error, text);
  session.err.write(error.stack_trace());
}

// Returns the name under which an option was given, and warns if that is the deprecated one.
Tried<std::string_view> current_or_deprecated(const Options& options, std::string_view name,
                                              std::string_view deprecated, Session& session) {
  if (!options.has(deprecated)) return name;
  if (options.has(name)) {
    return illegal_argument(fmt::format("Options --{} and --{} cannot be specified together.", deprecated, name));
  }
  (options.has("json") ? session.err : session.out)
      .print("Option --{} is deprecated and will be removed in a future version. Use --{} instead.\n", deprecated,
             name);
  return deprecated;
}

Tried<Properties> read_share_consumer_properties(const Options& options, Session& session) {
  const auto pairs_option = TRY(current_or_deprecated(options, "command-property", "consumer-property", session));
  const auto file_option = TRY(current_or_deprecated(options, "command-config", "consumer-config", session));
  Properties properties = TRY(read_properties_option(options, file_option, session));
  const Properties pairs = TRY(read_pairs_option(options, pairs_option));
  std::vector<std::string> groups;
  if (const auto group = TRY(tried(options.value("group")))) groups.push_back(*group);
  for (const Properties& source : {properties, pairs}) {
    const std::string group = property(source, "group.id");
    if (has_property(source, "group.id") && std::ranges::find(groups, group) == groups.end()) groups.push_back(group);
  }
  if (groups.size() > 1) {
    order_as_java(groups, [](const std::string& group) { return java_hash_code(group); });
    return illegal_argument(
        fmt::format("The group ids provided in different places (directly using '--group', via '--consumer-property', "
                    "or via '--consumer-config') do not match. Detected group ids: '{}'",
                    fmt::join(groups, "', '")));
  }
  for (const auto& [key, value] : pairs) set_property(properties, key, value);
  set_property(properties, "bootstrap.servers", TRY(tried(options.value("bootstrap-server"))).value_or(""));
  set_property(properties, "group.id", groups.empty() ? "console-share-consumer" : groups.front());
  set_property(properties, "client.id", property(properties, "client.id", "console-share-consumer"));
  set_property(properties, "share.acknowledgement.mode", "explicit");
  return properties;
}

Tried<std::unique_ptr<MessageFormatter>> read_share_consumer_formatter(const Options& options, Session& session) {
  const auto pairs_option = TRY(current_or_deprecated(options, "formatter-property", "property", session));
  TRY(tried(options.value("formatter")));
  Properties properties = TRY(read_properties_option(options, "formatter-config", session));
  for (const std::string_view part : {"key", "value"}) {
    const std::string name = TRY(tried(options.value(fmt::format("{}-deserializer", part)))).value_or("");
    if (!name.empty()) set_property(properties, fmt::format("{}.deserializer", part), name);
  }
  for (const auto& [key, value] : TRY(read_pairs_option(options, pairs_option))) set_property(properties, key, value);
  auto formatter = make_chosen_formatter(options, std::move(properties), session);
  if (!formatter) return illegal_argument(formatter.error().what);
  return *std::move(formatter);
}

// Polls, prints and acknowledges.
class ShareRecordPrinter {
 public:
  ShareRecordPrinter(const Options& options, client::ShareConsumer& consumer, MessageFormatter& formatter,
                     Session& session)
      : consumer_(consumer),
        formatter_(formatter),
        session_(session),
        rejects_on_error_(options.has("reject-message-on-error")),
        out_(session.out, session.clock, kShareStallCheckInterval,
             [&consumer](DurationMs waited) { consumer.stay_in_group(waited); }) {
    if (options.has("release")) type_ = client::AcknowledgeType::release;
    if (options.has("reject")) type_ = client::AcknowledgeType::reject;
  }

  // Fails if a record cannot be formatted. Like Kafka's tool, it only logs a timeout or an error of the consumer.
  Tried<void> run(std::optional<std::int64_t> max_records, std::optional<DurationMs> timeout) {
    max_records_ = max_records;
    while (!is_done()) {
      const MonotonicNs started = session_.clock.monotonic();
      const auto polled = consumer_.poll(timeout.value_or(kLongestSharePoll),
                                         [this](const client::ConsumedRecord& record, const client::Receipt& receipt) {
                                           return print(record, receipt);
                                         });
      out_.flush();
      if (out_.failed()) {
        session_.err.write("Unable to write to standard out, closing consumer.\n");
        break;
      }
      for (const auto& [receipt, type] : printed_) consumer_.acknowledge(receipt, type);
      printed_.clear();
      if (format_error_) return *format_error_;
      if (session_.interrupted) break;
      if (polled && (*polled > 0 || !timeout || session_.clock.monotonic() - started < to_ns(*timeout))) continue;
      log_share_consumer_error(
          session_, "Error processing message, terminating consumer process: ",
          polled ? JavaError{"", "org.apache.kafka.common.errors.TimeoutException"} : java_error(polled.error()));
      break;
    }
    return {};
  }

  std::int64_t count() const { return count_; }

 private:
  bool is_done() const { return (max_records_ && count_ >= *max_records_) || session_.interrupted || out_.failed(); }

  record::Walk print(const client::ConsumedRecord& record, const client::Receipt& receipt) {
    ++count_;
    client::AcknowledgeType type = type_;
    if (const auto failure = formatter_.write(record, out_)) {
      const JavaError error{failure->java_class, failure->message};
      if (!rejects_on_error_) {
        format_error_ = error;
        return record::Walk::stop;
      }
      log_share_consumer_error(session_, "Error processing message, rejecting this message: ", error);
      type = client::AcknowledgeType::reject;
    }
    printed_.emplace_back(receipt, type);
    return is_done() ? record::Walk::stop : record::Walk::go_on;
  }

  client::ShareConsumer& consumer_;
  MessageFormatter& formatter_;
  Session& session_;
  client::AcknowledgeType type_ = client::AcknowledgeType::accept;
  bool rejects_on_error_;
  WatchedOutput out_;
  std::optional<std::int64_t> max_records_;
  std::int64_t count_ = 0;
  std::vector<std::pair<client::Receipt, client::AcknowledgeType>> printed_;  // and possibly still buffered
  std::optional<JavaError> format_error_;
};

Tried<void> consume_shared_records(const Options& options, Properties properties, MessageFormatter& formatter,
                                   Session& session) {
  const std::int32_t timeout_ms = TRY(tried(options.int_value("timeout-ms"))).value_or(-1);
  ShareClientSettings settings = TRY(share_client_settings(std::move(properties), session));
  const std::string topic = TRY(tried(options.value("topic"))).value_or("");
  TRY(check_subscribed_topic(topic));
  const auto max_messages = tried(options.int_value("max-messages"));
  if (max_messages && max_messages->value_or(-1) != -1) settings.consumer.max_records = max_messages->value_or(0);
  const std::optional<std::int64_t> max_records = settings.consumer.max_records;

  formatter.use_cluster(settings.cluster);
  ShareClient client(std::move(settings), topic, session);
  ShareRecordPrinter printer(options, client.consumer, formatter, session);
  const auto timeout = timeout_ms < 0 ? std::nullopt : std::optional(DurationMs{timeout_ms});
  Tried<void> done = max_messages ? printer.run(max_records, timeout) : max_messages.error();
  client.consumer.close(kShareCloseTimeout);
  session.err.print("Processed a total of {} messages\n", printer.count());
  if (options.has("enable-systest-events")) session.out.write("shutdown_complete\n");
  return done;
}

int run_console_share_consumer(const Command& self, const Words& words, Session& session) {
  const auto options = parse_options(kShareConsumerGrammar, words);
  if (!options) {
    usage_and_exit_code(self, session, options.error().message);
    suggest_option(self, session, options.error());
    return 1;
  }
  if (words.empty()) return usage_and_exit_code(self, session, kAboutShareConsumer);
  if (const auto code = help_or_version(self, *options, session, kAboutShareConsumer)) return *code;
  if (!options->has("topic")) return usage_and_exit_code(self, session, "--topic is a required argument");
  if (const auto code = check_required(self, *options, session, {"bootstrap-server"})) return *code;
  if (options->has("reject") && options->has("release")) {
    return usage_and_exit_code(self, session, "At most one of --reject and --release may be specified.");
  }
  Tried<Properties> properties = read_share_consumer_properties(*options, session);
  if (!properties) {
    const JavaError& error = properties.error();
    if (is_input_error(error)) return print_input_error(session, error);
    if (error.java_class == illegal_argument("").java_class) return usage_and_exit_code(self, session, error.message);
    session.err.print("Exception in thread \"main\" {}", error.stack_trace());
    return 1;
  }
  const auto formatter = read_share_consumer_formatter(*options, session);
  if (!formatter) return usage_and_exit_code(self, session, formatter.error().message);
  const Tried<void> done = consume_shared_records(*options, *std::move(properties), **formatter, session);
  if (done) return session.interrupted ? kShareConsumerInterruptedCode : 0;
  log_share_consumer_error(session, "Unknown error when running consumer: ", done.error());
  return 1;
}

}  // namespace

extern const Command console_share_consumer_command{
    .name = "console-share-consumer",
    .kafka_name = "kafka-console-share-consumer",
    .summary = "read records as a member of a share group and print them",
    .details =
        "A new group starts at the end of the topic. To read older records, first set the group's "
        "share.auto.offset.reset to earliest with kafka-configs, or run kafka-share-groups --reset-offsets.",
    .grammar = &kShareConsumerGrammar,
    .run = run_console_share_consumer,
};

}  // namespace cordwood::cli
