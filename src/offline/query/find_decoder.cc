#include "offline/query/find_decoder.h"

#include <string>
#include <string_view>
#include <utility>

#include "datadir/schemas/stored_schemas.h"
#include "decoding/command_rules.h"
#include "decoding/option_properties.h"
#include "offline/query/chosen_partitions.h"

namespace cordwood::offline {
namespace {

using decoding::kSchemasTopicSetting;

decoding::OptionValues option_values_of(const cli::Options& options) {
  return [&options](std::string_view name) { return options.values(name); };
}

}  // namespace

bool names_schema_source(const cli::Options& options) {
  return options.has("schemas-from") || decoding::has_decoding_option(option_values_of(options));
}

Result<std::unique_ptr<FindDecoder>> FindDecoder::open(const cli::Options& options, cli::Session& session,
                                                       const DataDirectory& data) {
  const auto warn = [&](const std::string& warning) { session.err.print("cordwood find: {}\n", warning); };
  security::Settings properties = TRY(decoding::read_option_properties(session.files, option_values_of(options), warn));
  std::optional<DataDirectory> other;
  if (options.has("schemas-from")) {
    other = TRY(open_directory_or_backup(session.files, options.values("schemas-from").back()));
    if (!properties.find(kSchemasTopicSetting)) properties.set(kSchemasTopicSetting, default_schemas_topic(*other));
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
