// inspect DIR: the inspector on data directories that no broker need run on, until it is interrupted. Nothing in them is changed.
#include <fmt/format.h>

#include <chrono>

#include "base/log.h"
#include "base/mutex.h"
#include "broker/config.h"
#include "broker/configs/config_providers.h"
#include "command/decoding_options.h"
#include "command/help.h"
#include "command/remote_options.h"
#include "command/token_option.h"
#include "datadir/remote/read_only_store.h"
#include "inspector/commands.h"
#include "inspector/contents/quiet_logger.h"
#include "inspector/contents/schema_settings.h"
#include "inspector/sources/directory_source.h"
#include "inspector/service.h"
#include "node/http_endpoint.h"
#include "node/http/http_settings.h"

namespace cordwood::inspector {
namespace {

using cli::Options;
using cli::Session;
using net::HttpAddress;

constexpr std::int32_t kDefaultPort = 9192;
constexpr std::chrono::milliseconds kLookForInterruption{50};

constexpr cli::OptionSpec kInspectOptions[] = {
    {.name = "port", .argument = "PORT", .help = "the port to listen on (default: 9192, or a free port if that is in use)", .letter = 'p', .number = cli::Number::int32},
    {.name = "listen", .argument = "HOST[:PORT]", .help = "the address to listen on (default: 127.0.0.1); other than on loopback, a token is required", .letter = 'l'},
    {.name = "token", .argument = "TOKEN", .help = "the token that requests must carry (default: generated and printed if one is required)"},
    {.name = "token-file", .argument = "FILE", .help = "read the token from this file, which keeps it out of the process list"},
    {.name = "tls-config", .argument = "FILE", .help = "serve HTTPS with the key store that this properties file names in cordwood.inspector.ssl.* or ssl.*"},
    {.name = "config", .argument = "FILE", .help = "the broker's server.properties, for its default topic settings and its remote storage", .letter = 'c'},
    cli::kRemoteStorageOption,
    {.name = "schemas-from", .argument = "DIR", .help = "read the schema registry's topic from this directory instead of the shown one"},
    cli::kSchemasTopicOption,
    cli::kSchemaRegistryOption,
    cli::kRegistryCaFileOption,
    cli::kKeySchemaOption,
    cli::kKeyMessageOption,
    cli::kValueSchemaOption,
    cli::kValueMessageOption,
    cli::kSchemaFilesOption,
    cli::kDecodeConfigOption,
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kInspectPositionals[] = {{.name = "DIR", .help = "a log directory, a comma-separated list of them, or a partition directory"}};
constexpr cli::Grammar kInspectGrammar{.habit = cli::Habit::own, .options = kInspectOptions, .positionals = kInspectPositionals};

Result<HttpAddress> address_of(const Options& options) {
  const auto port = options.int_value("port");
  if (!port) return Error{Errc::invalid, port.error().message};
  const auto listen = options.value("listen");
  if (!listen) return Error{Errc::invalid, listen.error().message};
  if (*port && (**port < 0 || **port > 65535)) return Error{Errc::invalid, fmt::format("--port must be 0 to 65535, not {}", **port)};
  HttpAddress address{"127.0.0.1", static_cast<std::uint16_t>((*port).value_or(kDefaultPort))};
  if (!*listen) return address;
  const std::string& text = **listen;
  const bool has_port = text.find(':') != std::string::npos && !text.ends_with(']');
  if (has_port) {
    address = TRY(HttpAddress::parse(text));
    if (*port && **port != address.port) return Error{Errc::invalid, "--listen and --port name different ports"};
    return address;
  }
  return HttpAddress::parse(fmt::format("{}:{}", text, address.port));
}

// Returns null without --tls-config. The file may be a server.properties, whose other settings are skipped.
Result<std::shared_ptr<const security::TlsContext>> https_context_of(const Options& options, Session& session, Logger& logger) {
  const auto path = options.value("tls-config");
  if (!path) return Error{Errc::invalid, path.error().message};
  if (!*path) return std::shared_ptr<const security::TlsContext>();
  const ByteVector text = TRY(io::read_file(session.files, **path));
  std::vector<broker::Setting> settings = TRY(broker::read_settings(as_text(text), **path));
  std::erase_if(settings, [](const broker::Setting& each) { return !node::is_https_key(each.key) && !each.key.starts_with("config.providers"); });
  // Without a secured listener, an ssl.* placeholder that cannot be resolved would be kept as text.
  settings.push_back({"listeners", "SSL://:0"});
  TRY(broker::configs::resolve_placeholders(settings, {session.files, broker::configs::process_variable}));
  broker::Config config;
  for (const broker::Setting& setting : settings) {
    config.given[setting.key] = setting.value;
    config.origins[setting.key] = setting.origin;
  }
  return node::open_https_context(config, {session.files, session.clock, logger});
}

// Only --remote-storage must work. If the store of --config does not, the views of tiered partitions say why.
Result<void> open_named_store(const Options& options, Session& session, const std::optional<std::string>& config,
                              DirectorySource& source) {
  const auto url = options.value(cli::kRemoteStorageOption.name);
  if (!url) return Error{Errc::invalid, url.error().message};
  auto opened = offline::ReadOnlyStore::open(
      {session.files, session.clock, session.random, session.variable, session.interrupted}, {*url, config});
  if (!opened && *url) return opened.error();
  if (!opened) {
    source.set_store(Error{Errc::io, opened.error().message()});
  } else if (const std::shared_ptr<offline::ReadOnlyStore> store = *std::move(opened)) {
    for (const std::string& warning : store->warnings()) session.err.print("cordwood inspect: {}\n", warning);
    source.set_store(TierStore{store->segments().location(), {store, &store->reader()}});
  }
  return {};
}

Result<int> inspect_directory(const Options& options, Session& session) {
  const auto config = options.value("config");
  if (!config) return Error{Errc::invalid, config.error().message};
  const std::optional<std::string> token = TRY(cli::read_token_option(options, session.files));
  if (token) TRY(node::check_token(*token));
  HttpAddress address = TRY(address_of(options));
  const std::string& dirs = options.words().front();
  const auto source = TRY(DirectorySource::open(session.files, session.clock, session.random, dirs, *config));
  TRY(open_named_store(options, session, *config, *source));
  SchemaSources schemas = TRY(read_schema_options(options, session, *source));

  QuietLogger logger;  // the command prints only its one line
  const auto tls = TRY(https_context_of(options, session, logger));
  auto opened = node::HttpEndpoint::open(address, token, session.clock, session.random, logger, tls);
  const bool is_default_port = !options.has("port") && address.port == kDefaultPort;
  if (!opened && opened.error().code == Errc::locked && is_default_port) {
    // A broker's inspector has it, most likely.
    address.port = 0;
    opened = node::HttpEndpoint::open(address, token, session.clock, session.random, logger, tls);
  }
  const auto endpoint = TRY(std::move(opened));
  // Other local users could otherwise read what the broker and the file permissions deny them.
  if (source->is_of_secured_broker()) endpoint->require_token();
  const ServiceParts parts{.source = *source, .files = session.files, .clock = session.clock, .version = session.version,
                           .schemas = std::move(schemas)};
  endpoint->serve(std::make_unique<Service>(parts, endpoint->rules()));
  endpoint->start();
  session.out.print("{} is shown at {} (press Ctrl-C to stop)\n", dirs, endpoint->url());
  session.out.flush();

  Mutex mu;
  ConditionVariable changed;
  while (!session.interrupted) {
    MutexLock lock(mu);
    changed.wait_for(mu, kLookForInterruption);
  }
  endpoint->stop();
  return 0;
}

int run_inspect(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, inspect_directory);
}

constexpr cli::Command kInspect{
    .name = "inspect",
    .kafka_name = {},
    .summary = "browse data directories in a web page or through a JSON API",
    .details = "Shows topics, records, segments, indexes, consumer groups and disk usage, and explains retention and compaction. It never changes a "
               "file, so it also works on corrupt directories and on those of a running broker. It follows symbolic links, so anyone who can "
               "reach the page can see their targets. The data of a broker with ACLs, TLS or SASL requires a token even on loopback. "
               "/api/v1/openapi.json describes the API.\n\n"
               "Avro, Protobuf and JSON Schema records are decoded with the topic _schemas in the directory, unless an option names "
               "another source. The variable CORDWOOD_REGISTRY_USER_INFO may hold USER:PASSWORD for a registry.",
    .grammar = &kInspectGrammar,
    .run = run_inspect,
};

}  // namespace

std::span<const cli::Command* const> commands() {
  static constexpr const cli::Command* kAll[] = {&kInspect};
  return kAll;
}

}  // namespace cordwood::inspector
