#include "offline/query/find_decoder.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/properties.h"
#include "datadir/schemas/stored_schemas.h"
#include "decoding/command_rules.h"
#include "offline/query/chosen_partitions.h"

namespace cordwood::offline {
namespace {

constexpr ByteCount kMaxDecodeConfigSize{4 * MiB};
constexpr const char* kSchemasTopicSetting = "schemas.topic";

// The options that stand for a setting of --decode-config, and override it.
struct DecodingOption {
  std::string_view name;
  const char* setting;
};
constexpr DecodingOption kDecodingOptions[] = {
    {"schema-registry", "schema.registry.url"}, {"ca-file", "schema.registry.ssl.ca.location"},
    {"schemas-topic", kSchemasTopicSetting},    {"schema-files", "schema.files"},
    {"key-schema", "key.schema.file"},          {"key-message", "key.message"},
    {"value-schema", "value.schema.file"},      {"value-message", "value.message"},
};

Result<security::Settings> read_decode_config(const std::string& path, cli::Session& session) {
  const ByteVector bytes = TRY(io::read_file(session.files, path, kMaxDecodeConfigSize));
  const Result<std::vector<Property>> properties = read_properties(as_text(bytes));
  if (!properties) return Error{Errc::invalid, fmt::format("{} {}", path, properties.error().what)};
  security::Settings settings;
  for (const Property& property : *properties) {
    std::string origin = fmt::format("{} line {}", path, property.line);
    if (decoding::is_decoding_setting(property.key)) {
      settings.set(property.key, property.value, std::move(origin));
    } else {
      // The key is not shown, because a stray line may be a password.
      session.err.print("cordwood find: ignoring {}, which is not a setting for decoding\n", origin);
    }
  }
  return settings;
}

Result<security::Settings> read_decoding_properties(const cli::Options& options, cli::Session& session) {
  security::Settings properties;
  if (options.has("decode-config")) {
    properties = TRY(read_decode_config(options.values("decode-config").back(), session));
  }
  for (const DecodingOption& option : kDecodingOptions) {
    const std::vector<std::string> values = options.values(option.name);
    if (values.empty()) continue;
    const bool is_list = option.name == "schema-files";
    properties.set(option.setting, is_list ? fmt::format("{}", fmt::join(values, ",")) : values.back(),
                   fmt::format("--{}", option.name));
  }
  return properties;
}

// The directory of a partition names its topic.
std::string schemas_topic_of(const DataDirectory& source) {
  if (source.log_dirs.front().is_whole) return decoding::DecodingSettings().schemas_topic;
  return source.partitions.front().partition.topic;
}

}  // namespace

bool names_schema_source(const cli::Options& options) {
  return options.has("decode-config") || options.has("schemas-from") ||
         std::ranges::any_of(kDecodingOptions, [&](const DecodingOption& option) { return options.has(option.name); });
}

Result<std::unique_ptr<FindDecoder>> FindDecoder::open(const cli::Options& options, cli::Session& session,
                                                       const DataDirectory& data) {
  security::Settings properties = TRY(read_decoding_properties(options, session));
  std::optional<DataDirectory> other;
  if (options.has("schemas-from")) {
    other = TRY(open_directory_or_backup(session.files, options.values("schemas-from").back()));
    if (!properties.find(kSchemasTopicSetting)) properties.set(kSchemasTopicSetting, schemas_topic_of(*other));
  }
  const DataDirectory& source = other ? *other : data;
  decoding::DecodingSettings settings =
      TRY(decoding::parse_command_settings(properties, session.variable(decoding::kRegistryUserInfoVariable)));
  const bool is_topic_named = properties.find(kSchemasTopicSetting) && !settings.schemas_topic.empty();
  if (is_topic_named) TRY(locate_stored_schemas(session.files, source, settings.schemas_topic));

  auto opened = std::make_unique<FindDecoder>();
  decoding::SchemaFeed feed = [read = stored_schemas_feed(session.files, source, settings.schemas_topic),
                               error = &opened->topic_error_](decoding::SchemaRecordSink& sink) {
    Result<void> done = read(sink);
    *error = done ? std::nullopt : std::optional(done.error());
    return done;
  };
  const security::Environment environment{session.files, session.clock, opened->logger_};
  TRY(opened->decoder_.emplace(std::move(settings), environment, std::move(feed)).check_files());
  return opened;
}

}  // namespace cordwood::offline
