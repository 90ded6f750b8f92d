#include "server/command_line.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "base/build_info.h"
#include "base/text/strings.h"
#include "broker/metadata/controller/topic_decisions.h"
#include "broker/metadata/topic_name.h"
#include "command/help.h"
#include "node/cluster/cluster_layout.h"
#include "security/tls/openssl_version.h"
#include "server/run_command.h"
#include "server/settings/shared_keys.h"

namespace cordwood::server {
namespace {

constexpr std::string_view kLogFormats[] = {"text", "json"};
constexpr cli::OptionSpec kBrokerOptions[] = {
    {.name = "data-dir", .argument = "DIR", .help = "store the data in this directory", .default_text = "./cordwood-data"},
    {.name = "port", .argument = "N", .help = "accept clients on this port; 0 picks a free port", .default_text = "9092"},
    {.name = "topic",
     .argument = "NAME[:PARTITIONS]",
     .help = "create this topic unless it exists",
     .repeatable = true},
    {.name = "brokers",
     .argument = "N",
     .help = "for development: run a cluster of N brokers in this process, on consecutive ports and with its data in "
             "./cordwood-cluster"},
    {.name = "broker-override",
     .argument = "ID:KEY=VALUE",
     .help = "with --brokers: set a setting, such as broker.rack, for one broker; takes precedence over --override",
     .repeatable = true},
    {.name = "remote-storage",
     .argument = "URL",
     .help = "keep the closed segments of tiered topics in s3://BUCKET/PREFIX or file:///DIR"},
    {.name = "ephemeral",
     .help = "for tests: use a temporary directory and free ports, print one JSON line when ready, and exit when the "
             "parent process exits"},
    {.name = "from",
     .argument = "DIR",
     .help = "with --ephemeral: start on a private copy of this stopped data directory or backup"},
    {.name = "faults",
     .help = "with --ephemeral: let the control API inject errors, delays, disconnects and lost responses"},
    {.name = "log-format",
     .argument = "FORMAT",
     .help = "the format of the log on standard error",
     .default_text = "text",
     .choices = kLogFormats},
    {.name = "override",
     .argument = "KEY=VALUE",
     .help = "set a broker setting; takes precedence over the file and the environment",
     .repeatable = true},
    {.name = "version", .help = "print the version and the commit"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kBrokerFile[] = {
    {.name = "FILE", .help = "a Kafka server.properties file", .required = false}};
constexpr cli::Grammar kBrokerGrammar{.options = kBrokerOptions, .positionals = kBrokerFile};
// main() runs the broker, so `run` stays null.
constexpr cli::Command kBroker{
    .name = "broker",
    .summary = "run a broker",
    .details =
        "Without any settings, the broker stores its data in ./cordwood-data, listens on 127.0.0.1:9092 and serves the "
        "web inspector at http://127.0.0.1:9192/. The word 'broker' in the command is optional.\n\n"
        "Settings have Apache Kafka's names, such as listeners, advertised.listeners and log.dirs. Without FILE, the "
        "broker reads KAFKA_* variables and CLUSTER_ID as the apache/kafka container image does: KAFKA_NUM_PARTITIONS "
        "sets num.partitions. Values may contain ${env:NAME} and ${file:PATH:KEY} placeholders.\n\n"
        "With process.roles=broker and controller.quorum.bootstrap.servers, the broker joins the cluster of those Kafka "
        "controllers.\n\n"
        "With --remote-storage, a topic with remote.storage.enable=true is tiered, and local.retention.ms limits its "
        "local copy. For S3, the credentials, the region and the endpoint come from the usual AWS_* variables and files, "
        "or from rsm.config.* settings.\n\n"
        "With --ephemeral, the JSON line has the URL and the token of a control API on loopback. Through it, a test "
        "can roll a topic, apply its retention or compact it, stop and start the brokers of --brokers, and inject "
        "faults.\n\n"
        "The inspector's main settings are cordwood.inspector.listener (HOST:PORT, or empty to turn it off), "
        "cordwood.inspector.token, and cordwood.inspector.actions (true allows changes from the page). It decodes "
        "records with the schemas in the topic _schemas, or with those of cordwood.inspector.schema.registry.url or "
        "cordwood.inspector.schema.files.\n\n"
        "SIGTERM or SIGINT stops the broker cleanly, and a second signal, 500 ms or more later, ends it immediately. "
        "If NOTIFY_SOCKET is set, the broker reports its state to systemd.",
    .grammar = &kBrokerGrammar,
};

Error usage(std::string what) {
  return Error{Errc::invalid, std::move(what) + "; see 'cordwood broker --help'"};
}

Error usage_of(const cli::ParseMistake& mistake) {
  if (mistake.kind == cli::ParseMistake::Kind::surplus_word) {
    return usage(fmt::format("unexpected argument '{}': the broker takes one properties file", mistake.option));
  }
  const std::string suggestion = cli::option_suggestion(kBrokerGrammar, mistake);
  return suggestion.empty() ? usage(mistake.message) : Error{Errc::invalid, mistake.message + suggestion};
}

Result<std::pair<std::string, std::string>> parse_override(const std::string& text) {
  auto equals = text.find('=');
  if (equals == std::string::npos || equals == 0) return usage(fmt::format("--override needs KEY=VALUE, not '{}'", text));
  return std::pair(text.substr(0, equals), text.substr(equals + 1));
}

Result<StartupTopic> parse_topic(const std::string& text) {
  const std::size_t colon = text.find(':');
  StartupTopic topic{text.substr(0, colon), {}};
  if (const auto problem = broker::metadata::topic_name_fault(topic.name)) {
    return usage(fmt::format("--topic {}: {}", text, *problem));
  }
  if (broker::metadata::is_internal_topic(topic.name)) {
    return Error{Errc::invalid, fmt::format("--topic {}: the broker creates its internal topics itself; remove this flag", text)};
  }
  if (colon == std::string::npos) return topic;
  constexpr std::int64_t kMaxPartitions = broker::metadata::kMostPartitionsPerRequest;
  topic.partitions = cli::parse_number<std::int32_t>(text.substr(colon + 1));
  if (!topic.partitions || *topic.partitions < 1 || *topic.partitions > kMaxPartitions) {
    return Error{Errc::invalid, fmt::format("--topic {}: the partition count must be a number from 1 to {}, as in --topic {}:3",
                                            text, kMaxPartitions, topic.name)};
  }
  return topic;
}

Result<std::vector<StartupTopic>> parse_topics(const std::vector<std::string>& texts) {
  std::vector<StartupTopic> topics;
  for (const std::string& text : texts) {
    StartupTopic topic = TRY(parse_topic(text));
    const auto earlier = std::ranges::find(topics, topic.name, &StartupTopic::name);
    if (earlier == topics.end()) {
      topics.push_back(std::move(topic));
    } else if (*earlier != topic) {
      return Error{Errc::invalid, fmt::format("--topic {} is given twice with different partition counts; remove one", topic.name)};
    }
  }
  return topics;
}

Result<std::string> parse_data_dir(const std::string& text, const RunBroker& broker) {
  if (java_trimmed(text).empty() || text.starts_with("--")) return usage("--data-dir needs a directory");
  // The value becomes log.dirs, which is a list with trimmed items.
  if (text.contains(',') || java_trimmed(text) != text) {
    return Error{Errc::invalid, fmt::format("--data-dir '{}': the path must not contain a comma, or start or end with a "
                                            "space; for several directories use --override log.dirs=A,B",
                                            text)};
  }
  for (const auto& [key, value] : broker.overrides) {
    if (key == "log.dirs" || key == "log.dir") {
      return Error{Errc::invalid, fmt::format("--data-dir and --override {} both set the data directory; remove one", key)};
    }
  }
  return text;
}

// The URL is checked with the other settings of the store.
Result<std::string> parse_remote_storage(const std::string& text, const RunBroker& broker) {
  if (java_trimmed(text).empty() || text.starts_with("--")) {
    return usage("--remote-storage needs s3://BUCKET/PREFIX or file:///DIR");
  }
  if (std::ranges::any_of(broker.overrides, [](const auto& each) { return each.first == "cordwood.remote.storage"; })) {
    return Error{Errc::invalid, "--remote-storage and --override cordwood.remote.storage both name the store; remove one"};
  }
  return text;
}

Result<std::int32_t> parse_broker_count(const std::string& text) {
  const std::optional<std::int32_t> count = cli::parse_number<std::int32_t>(text);
  if (count && *count >= 1 && *count <= node::kMaxLocalBrokers) return *count;
  return Error{Errc::invalid,
               fmt::format("--brokers must be a number from 1 to {}, not '{}'", node::kMaxLocalBrokers, text)};
}

// Its errors leave out the value, which may be a password.
Result<BrokerOverride> parse_broker_override(const std::string& text, const RunBroker& broker) {
  if (!broker.brokers) return Error{Errc::invalid, "--broker-override needs --brokers; for a single broker, use --override"};
  const std::size_t equals = text.find('=');
  const std::string name = text.substr(0, equals);
  const std::size_t colon = name.find(':');
  const std::optional<std::int32_t> id = cli::parse_number<std::int32_t>(name.substr(0, colon));
  if (equals == std::string::npos || colon == std::string::npos || colon + 1 == name.size() || !id) {
    return usage(fmt::format("--broker-override needs ID:KEY=VALUE, as in 1:broker.rack=a, not '{}{}'", name,
                             equals == std::string::npos ? "" : "=..."));
  }
  if (*id < 1 || *id > *broker.brokers) {
    return Error{Errc::invalid, fmt::format("--broker-override {}: there is no broker {}; the ids are 1 to {}", name, *id,
                                            *broker.brokers)};
  }
  const std::string key = name.substr(colon + 1);
  if (const std::optional<std::string_view> why = why_key_is_shared(key)) {
    return Error{Errc::invalid, fmt::format("--broker-override {}: {}", name, *why)};
  }
  return BrokerOverride{*id, key, text.substr(equals + 1)};
}

Result<std::string> parse_from_dir(const std::string& text, const RunBroker& broker) {
  if (text.empty() || text.starts_with("--")) return usage("--from needs a data directory or a backup");
  if (!broker.ephemeral) return Error{Errc::invalid, "--from needs --ephemeral, because its copy of the data is temporary"};
  std::string conflict = broker.data_dir ? "--data-dir" : "";
  for (const auto& [key, value] : broker.overrides) {
    if (key == "log.dirs" || key == "log.dir" || key == "metadata.log.dir") conflict = "--override " + key;
  }
  if (conflict.empty()) return text;
  return Error{Errc::invalid, fmt::format("--from copies the data into a temporary directory, so it cannot be combined "
                                          "with {}; remove one",
                                          conflict)};
}

Result<Command> parse_broker(const std::vector<std::string>& arguments, std::size_t at) {
  const auto options = cli::parse_options(kBrokerGrammar, std::span(arguments).subspan(at));
  if (!options) return usage_of(options.error());
  if (options->has("help")) return Command(ShowHelp{});
  if (options->has("version")) return Command(ShowVersion{});
  RunBroker broker;
  if (!options->words().empty()) {
    broker.properties_file = options->words().front();
    if (broker.properties_file.empty()) return usage("the name of the properties file is empty");
  }
  for (const std::string& text : options->values("override")) broker.overrides.push_back(TRY(parse_override(text)));
  for (const std::string& text : options->values("data-dir")) broker.data_dir = TRY(parse_data_dir(text, broker));
  for (const std::string& text : options->values("remote-storage")) {
    broker.remote_storage = TRY(parse_remote_storage(text, broker));
  }
  for (const std::string& text : options->values("port")) broker.port = TRY(parse_port(text));
  for (const std::string& text : options->values("log-format")) {
    broker.log_format = text == "json" ? LogFormat::json : LogFormat::text;
  }
  for (const std::string& text : options->values("brokers")) broker.brokers = TRY(parse_broker_count(text));
  broker.topics = TRY(parse_topics(options->values("topic")));
  for (const std::string& text : options->values("broker-override")) {
    broker.broker_overrides.push_back(TRY(parse_broker_override(text, broker)));
  }
  broker.ephemeral = options->has("ephemeral");
  for (const std::string& text : options->values("from")) broker.from_dir = TRY(parse_from_dir(text, broker));
  broker.faults = options->has("faults");
  if (broker.faults && !broker.ephemeral) {
    return Error{Errc::invalid, "--faults needs --ephemeral, because only an ephemeral broker has the control API"};
  }
  return Command(std::move(broker));
}

}  // namespace

Result<std::uint16_t> parse_port(std::string_view text) {
  const std::optional<std::int32_t> port = cli::parse_number<std::int32_t>(text);
  if (!port || *port < 0 || *port > UINT16_MAX) {
    return Error{Errc::invalid, fmt::format("--port must be a number from 0 to {}, not '{}'", UINT16_MAX, text)};
  }
  return static_cast<std::uint16_t>(*port);
}

Result<Command> parse_command_line(const std::vector<std::string>& arguments) {
  if (arguments.empty()) return Command(RunBroker{});
  const std::string& first = arguments.front();
  if (first == "broker") return parse_broker(arguments, 1);
  if (first == "version") return Command(ShowVersion{});
  // No command has a dot or a slash in its name, so such a word is a properties file.
  if (first.starts_with("-") || first.find_first_of("./") != std::string::npos) return parse_broker(arguments, 0);
  const std::vector<std::string> near = commands_near(first);
  return Error{Errc::invalid, fmt::format("unknown command '{}'; {} 'cordwood --help' for the list of commands", first,
                                          near.empty() ? "see" : fmt::format("did you mean {}? See", fmt::join(near, " or ")))};
}

const cli::Command& broker_command() { return kBroker; }

std::string help_text() { return cli::help_text(kBroker, 80); }

std::string version_text() { return CORDWOOD_VERSION; }

std::string version_line() {
  const std::string_view commit = build_commit();
  return fmt::format("cordwood {} ({})\nOpenSSL {}\n", version_text(), commit.empty() ? "unknown commit" : commit,
                     security::openssl_version());
}

}  // namespace cordwood::server
