#include "decoding/decoder.h"

#include <utility>

#include "base/text/log_escape.h"
#include "decoding/limits.h"
#include "decoding/part_schemas.h"
#include "decoding/recognition.h"
#include "decoding/schemas/schema_catalog.h"
#include "decoding/values/json_writer.h"

namespace cordwood::decoding {

Decoder::Decoder(DecodingSettings settings, const security::Environment& environment, SchemaFeed feed,
                 std::stop_token stop)
    : catalog_(std::make_unique<SchemaCatalog>(std::move(settings), environment, std::move(feed), std::move(stop))) {}

Decoder::~Decoder() = default;

Result<void> Decoder::check_files() const {
  Result<void> checked = catalog_->check_files();
  if (!checked) checked.error().what = escape_for_log(checked.error().what);
  return checked;
}

const DecodingSettings& Decoder::settings() const {
  return catalog_->settings();
}

DecoderSession::DecoderSession(const Decoder& decoder, FormatChoice formats)
    : catalog_(*decoder.catalog_), formats_(formats) {}

DecoderSession::DecoderSession(DecoderSession&&) noexcept = default;
DecoderSession::~DecoderSession() = default;

Outcome DecoderSession::append_json(const RecordData& record, Part part, std::string& out) {
  JsonWriter writer(out);
  Outcome outcome = read(record, part, writer);
  if (writer.is_too_long()) {
    writer.reset();
    outcome.status = Status::failed;
    outcome.reason = kTooMuchJson;
  }
  return outcome;
}

Outcome DecoderSession::read(const RecordData& record, Part part, ValueSink& sink) {
  const std::optional<BytesView>& bytes = record.bytes(part);
  if (!bytes) return {.status = Status::absent};
  Outcome outcome = recognize_and_read(*bytes, record.headers, schemas_of(record.topic, part), sink);
  if (!outcome.reason.empty()) outcome.reason = escape_for_log(outcome.reason);
  return outcome;
}

PartSchemas& DecoderSession::schemas_of(std::string_view topic, Part part) {
  std::unique_ptr<PartSchemas>& schemas = part == Part::key ? key_schemas_ : value_schemas_;
  if (!schemas || schemas->topic() != topic) {
    schemas = std::make_unique<PartSchemas>(catalog_, topic, part, part == Part::key ? formats_.key : formats_.value);
  }
  return *schemas;
}

}  // namespace cordwood::decoding
