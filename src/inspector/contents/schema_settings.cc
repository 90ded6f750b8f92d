#include "inspector/contents/schema_settings.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <utility>

#include "base/log.h"
#include "base/text/strings.h"
#include "datadir/data_directory.h"
#include "datadir/schemas/stored_schemas.h"
#include "decoding/command_rules.h"
#include "decoding/decoder.h"
#include "decoding/option_properties.h"
#include "inspector/contents/quiet_logger.h"
#include "inspector/sources/directory_source.h"

namespace cordwood::inspector {
namespace {

// Without this prefix, most of the broker's keys are those of the decoding library.
constexpr std::string_view kInspectorKeyPrefix = "cordwood.inspector.";
constexpr std::string_view kSchemaKeyPrefix = "cordwood.inspector.schema.";
constexpr const char* kSchemaConfigKey = "cordwood.inspector.schema.config";
constexpr std::string_view kSchemaTopicKey = "cordwood.inspector.schema.topic";

Result<security::Settings> broker_decoding_properties(const broker::Config& config,
                                                      const security::Environment& environment) {
  security::Settings properties;
  if (const auto path = config.given.find(kSchemaConfigKey); path != config.given.end() && !path->second.empty()) {
    const auto warn = [&](const std::string& warning) { environment.logger.warn("{}", warning); };
    auto file = decoding::read_properties_file(environment.fs, std::string(java_trimmed(path->second)), warn);
    if (!file) return Error{Errc::invalid, fmt::format("{}: {}", kSchemaConfigKey, file.error().message())};
    properties = *std::move(file);
  }
  for (const auto& [key, value] : config.given) {
    if (!key.starts_with(kSchemaKeyPrefix)) continue;
    const auto origin = config.origins.find(key);
    properties.set(key == kSchemaTopicKey ? decoding::kSchemasTopicSetting : key, value,
                   origin == config.origins.end() ? "" : origin->second);
  }
  return properties.with_prefix(kInspectorKeyPrefix);
}

}  // namespace

Result<decoding::DecodingSettings> read_schema_settings(const broker::Config& config,
                                                        const security::Environment& environment) {
  const security::Settings properties = TRY(broker_decoding_properties(config, environment));
  decoding::DecodingSettings settings = TRY(decoding::DecodingSettings::parse(properties));
  if (const Result<void> checked = decoding::Decoder(settings, environment).check_files(); !checked) {
    return Error{Errc::invalid, fmt::format("the inspector cannot use a file that {}* names: {}", kSchemaKeyPrefix,
                                            checked.error().message())};
  }
  return settings;
}

Result<SchemaSources> read_schema_options(const cli::Options& options, cli::Session& session, DirectorySource& source) {
  const auto values = [&](std::string_view name) { return options.values(name); };
  const auto warn = [&](const std::string& warning) { session.err.print("cordwood inspect: {}\n", warning); };
  const security::Settings properties = TRY(decoding::read_option_properties(session.files, values, warn));
  SchemaSources sources;
  sources.settings =
      TRY(decoding::parse_command_settings(properties, session.variable(decoding::kRegistryUserInfoVariable)));
  QuietLogger logger;
  TRY(decoding::Decoder(sources.settings, {session.files, session.clock, logger}).check_files());
  std::string& topic = sources.settings.schemas_topic;
  if (!options.has("schemas-from")) {
    sources.feed = source.schemas_feed(topic);
    return sources;
  }
  const offline::DataDirectory other =
      TRY(offline::open_data_directory(session.files, options.values("schemas-from").back()));
  if (!properties.find(decoding::kSchemasTopicSetting)) topic = offline::default_schemas_topic(other);
  TRY(offline::locate_stored_schemas(session.files, other, topic));
  sources.feed = offline::stored_schemas_feed(session.files, other, topic);
  return sources;
}

}  // namespace cordwood::inspector
