#include "inspector/contents/record_decoder.h"

#include <fmt/format.h>

#include <cstdint>
#include <utility>
#include <variant>

#include "base/text/utf8.h"
#include "datadir/internal_records.h"
#include "decoding/search/text_search.h"
#include "decoding/values/json_writer.h"

namespace cordwood::inspector {
namespace {

constexpr const char* kNotAnInternalRecord = "the record is withheld, or does not have the format of its topic";
// The fields of an internal topic are looked up in the JSON that decode_internal_record() returns.
constexpr decoding::FormatChoice kInternalTopicFormats{decoding::Format::json, decoding::Format::json};

Result<decoding::Format> format_parameter(std::string_view name, const std::optional<std::string>& text) {
  if (!text || text->empty()) return decoding::Format::automatic;
  Result<decoding::Format> format = decoding::parse_format(*text);
  if (!format) return Error{Errc::invalid, fmt::format("{}: {}", name, format.error().what)};
  return format;
}

std::optional<api::DecodingStatus> shown_status(decoding::Status status) {
  switch (status) {
    case decoding::Status::decoded:
      return api::DecodingStatus::decoded;
    case decoding::Status::by_field_number:
      return api::DecodingStatus::by_field_number;
    case decoding::Status::text:
      return api::DecodingStatus::text;
    case decoding::Status::unrecognized:
      return api::DecodingStatus::unrecognized;
    case decoding::Status::failed:
      return api::DecodingStatus::failed;
    case decoding::Status::absent:
      break;
  }
  return std::nullopt;
}

void describe_outcome(decoding::Outcome outcome, api::Bytes& shown) {
  shown.decoding = shown_status(outcome.status);
  if (outcome.format != decoding::Format::automatic) shown.format = decoding::format_name(outcome.format);
  if (!outcome.reason.empty()) shown.decoding_problem = std::move(outcome.reason);
  if (!outcome.schema_id) return;
  if (const auto* number = std::get_if<std::int32_t>(&*outcome.schema_id)) {
    shown.schema_id = *number;
  } else {
    shown.schema_guid = decoding::schema_id_text(*outcome.schema_id);
  }
}

}  // namespace

Result<DecodingChoice> DecodingChoice::parse(const decoding::Decoder* decoder,
                                             const std::optional<std::string>& key_format,
                                             const std::optional<std::string>& value_format) {
  DecodingChoice choice{.decoder = decoder};
  choice.formats.key = TRY(format_parameter("key_format", key_format));
  choice.formats.value = TRY(format_parameter("value_format", value_format));
  return choice;
}

RecordDecoder::RecordDecoder(const DecodingChoice& choice, std::string topic)
    : topic_(std::move(topic)), is_internal_(offline::is_internal_topic(topic_)), is_whole_(choice.is_whole) {
  if (choice.decoder == nullptr) return;
  session_.emplace(*choice.decoder, is_internal_ ? kInternalTopicFormats : choice.formats);
}

void RecordDecoder::describe(const record::RecordView& record, decoding::Part part, api::Bytes& shown) {
  if (!decodes_parts()) return;
  const auto data = decoding::RecordData::of(topic_, record);
  std::string json;
  decoding::JsonWriter front(json, kMaxShownJsonBytes);
  decoding::Outcome outcome = is_whole_ ? session_->append_json(data, part, json) : session_->read(data, part, front);
  if (!is_whole_ && front.is_too_long()) {
    std::size_t end = kMaxShownJsonBytes;
    while (is_utf8_continuation(json[end])) --end;
    json = json.substr(0, end);
    shown.decoded_truncated = true;
  }
  if (outcome.has_value()) shown.decoded = std::move(json);
  describe_outcome(std::move(outcome), shown);
}

Result<std::string> RecordDecoder::whole_json(const record::RecordView& record, decoding::Part part) {
  if (!decodes_parts()) {
    std::optional<std::string> json = offline::decode_internal_record(topic_, record.key, record.value);
    if (!json) return Error{Errc::unsupported, kNotAnInternalRecord};
    return *std::move(json);
  }
  std::string json;
  const decoding::Outcome outcome = session_->append_json(decoding::RecordData::of(topic_, record), part, json);
  if (outcome.has_value()) return json;
  return Error{Errc::unsupported, fmt::format("the {} cannot be decoded: {}", decoding::part_name(part),
                                              outcome.reason.empty() ? "it is plain text" : outcome.reason)};
}

decoding::SearchOutcome RecordDecoder::match_fields(const record::RecordView& record,
                                                    const decoding::FieldFilter& fields) {
  if (!session_) return {};
  if (!is_internal_) return fields.match(*session_, decoding::RecordData::of(topic_, record));
  const std::optional<std::string> json = offline::decode_internal_record(topic_, record.key, record.value);
  if (!json) return {decoding::Verdict::undecodable, kNotAnInternalRecord};
  return fields.match(*session_, {.topic = topic_, .value = as_bytes(*json)});
}

decoding::SearchOutcome RecordDecoder::match_key(const record::RecordView& record, std::string_view text) {
  if (!decodes_parts()) return {};
  std::string json;
  decoding::Outcome outcome =
      session_->append_json(decoding::RecordData::of(topic_, record), decoding::Part::key, json);
  if (outcome.status == decoding::Status::failed && !decoding::is_primitive(outcome.format)) {
    return {decoding::Verdict::undecodable, std::move(outcome.reason)};
  }
  if (!outcome.has_value()) return {};
  std::string quoted;
  if (json.starts_with('"') && outcome.format != decoding::Format::json) decoding::JsonWriter(quoted).string(text);
  return {json == text || json == quoted ? decoding::Verdict::match : decoding::Verdict::no_match};
}

decoding::SearchOutcome RecordDecoder::search_text(const record::RecordView& record, decoding::Part part,
                                                   const std::function<bool(std::string_view)>& matches) {
  if (!decodes_parts()) return {};
  return decoding::search_decoded_text(*session_, decoding::RecordData::of(topic_, record), part, matches);
}

}  // namespace cordwood::inspector
