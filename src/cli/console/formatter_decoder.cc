#include "cli/console/formatter_decoder.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/security/client_settings.h"
#include "decoding/command_rules.h"

namespace cordwood::cli {

bool is_decoding_formatter(std::string_view name) {
  constexpr std::string_view kNames[] = {
      "decode",
      "io.confluent.kafka.formatter.AvroMessageFormatter",
      "io.confluent.kafka.formatter.protobuf.ProtobufMessageFormatter",
      "io.confluent.kafka.formatter.json.JsonSchemaMessageFormatter",
  };
  return std::ranges::count(kNames, name) > 0;
}

FormatterDecoder::FormatterDecoder(decoding::DecodingSettings settings, Session& session)
    : session_(session),
      decoder_(std::move(settings), {session.files, session.clock, logger_},
               [this](decoding::SchemaRecordSink& sink) { return schemas_.value().add_new_records(sink); }),
      decoder_session_(decoder_) {}

Result<std::unique_ptr<FormatterDecoder>> FormatterDecoder::open(Properties properties, Session& session) {
  TRY(resolve_config_providers(properties, session));
  security::Settings given;
  for (const auto& [key, value] : properties) given.set(key, value);
  decoding::DecodingSettings settings =
      TRY(decoding::parse_command_settings(std::move(given), session.variable(decoding::kRegistryUserInfoVariable)));
  std::unique_ptr<FormatterDecoder> opened(new FormatterDecoder(std::move(settings), session));
  const Result<void> checked = opened->decoder_.check_files();
  if (!checked) return Error{Errc::invalid, checked.error().message()};
  return opened;
}

void FormatterDecoder::use_cluster(const client::ClusterOptions& cluster) {
  schemas_.emplace(session_, cluster, decoder_.settings().schemas_topic);
}

const FormatterDecoder::Decoded& FormatterDecoder::decode(const client::ConsumedRecord& consumed, decoding::Part part) {
  decoded_.json.clear();
  decoding::Outcome outcome =
      decoder_session_.append_json(decoding::RecordData::of(consumed.topic, consumed.record), part, decoded_.json);
  decoded_.schema_id = outcome.schema_id;
  decoded_.error = decoding::needs_warning(outcome, part) ? std::move(outcome.reason) : std::string();
  if (!decoded_.error.empty()) {
    log_line(session_, Level::warn,
             fmt::format("Could not decode the {} of {}-{}@{}: {}", decoding::part_name(part), consumed.topic,
                         consumed.partition, consumed.record.offset, session_.err.one_line(decoded_.error)));
    session_.err.flush();
  }
  return decoded_;
}

}  // namespace cordwood::cli
