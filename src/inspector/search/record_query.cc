#include "inspector/search/record_query.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace cordwood::inspector {
namespace {

constexpr std::size_t kMaxSearchTextBytes = 1000;
constexpr std::size_t kMaxFieldConditions = 32;

// Returns an expression that matches `text` literally, in any case.
std::string literal_expression(std::string_view text) {
  std::string expression = "(?i)";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80) {
      expression += fmt::format("\\x{:02x}", byte);
    } else {
      expression += c;
    }
  }
  return expression;
}

Result<ByteVector> parse_key_term(const std::string& text, decoding::Format format) {
  if (!decoding::is_primitive(format)) return to_vector(as_bytes(text));
  Result<ByteVector> bytes = decoding::encode_primitive(format, text);
  if (!bytes) return Error{Errc::invalid, "key: " + bytes.error().what};
  return bytes;
}

Result<decoding::FieldFilter> parse_field_terms(std::vector<std::string> conditions) {
  std::erase(conditions, "");
  if (conditions.size() > kMaxFieldConditions) {
    return Error{Errc::invalid, fmt::format("field: must be given at most {} times", kMaxFieldConditions)};
  }
  Result<decoding::FieldFilter> filter = decoding::FieldFilter::parse(conditions);
  if (!filter) return Error{Errc::invalid, "field: " + filter.error().what};
  return filter;
}

// Decoding such JSON would reveal no text that its bytes lack. Most JSON is like that, and is searched much faster so.
bool is_json_without_escapes(std::string_view text) {
  return text.starts_with("{\"") && text.ends_with('}') && !text.contains('\\');
}

// Adds the outcome of a further filter that must match. Returns false once the record is ruled out.
bool narrow_search_outcome(decoding::SearchOutcome& all, decoding::SearchOutcome one) {
  if (one.verdict == decoding::Verdict::no_match || all.verdict == decoding::Verdict::match) all = std::move(one);
  return all.verdict != decoding::Verdict::no_match;
}

}  // namespace

Result<RecordQuery> RecordQuery::parse(const Terms& terms, const DecodingChoice& choice) {
  RecordQuery query;
  query.choice_ = choice;
  query.key_text_ = terms.key;
  if (terms.key) query.key_bytes_ = TRY(parse_key_term(*terms.key, choice.formats.key));
  query.fields_ = TRY(parse_field_terms(terms.fields));
  query.text_is_regex_ = terms.text_is_regex;
  if (terms.text && !terms.text->empty()) {
    if (terms.text->size() > kMaxSearchTextBytes) {
      return Error{Errc::invalid, fmt::format("text: must be at most {} bytes long", kMaxSearchTextBytes)};
    }
    auto parsed =
        offline::RegularExpression::parse(terms.text_is_regex ? *terms.text : literal_expression(*terms.text));
    if (!parsed) return Error{Errc::invalid, "text: " + parsed.error().message()};
    query.text_ = *std::move(parsed);
  }
  if (terms.from_ms) {
    if (*terms.from_ms < 0) return Error{Errc::invalid, "from_ms: must be 0 or more"};
    query.filter_.from_time = TimestampMs{*terms.from_ms};
  }
  if (terms.end_ms) {
    if (*terms.end_ms <= terms.from_ms.value_or(0)) {
      return Error{Errc::invalid, "end_ms: must be later than the start of the time range"};
    }
    query.filter_.end_time = TimestampMs{*terms.end_ms};
  }
  return query;
}

RecordQuery RecordQuery::with_control_records(const DecodingChoice& choice) {
  RecordQuery query;
  query.choice_ = choice;
  query.filter_.control_records = true;
  return query;
}

std::optional<std::size_t> RecordQuery::end_of_text_in(BytesView bytes) const {
  if (!text_ || !text_->found_in(bytes)) return std::nullopt;
  // The expression reports no position, so this bisects for the shortest prefix that matches.
  std::size_t low = 0;
  std::size_t high = bytes.size();
  while (low < high) {
    const std::size_t middle = low + (high - low) / 2;
    if (text_->found_in(bytes.first(middle))) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return high;
}

decoding::SearchOutcome RecordQuery::match_key(const record::RecordView& record, RecordDecoder& decoder) const {
  if (!record.key) return {};
  if (as_text(*record.key) == as_text(key_bytes_)) return {decoding::Verdict::match};
  return decoder.match_key(record, *key_text_);
}

decoding::SearchOutcome RecordQuery::match_text(const record::RecordView& record, RecordDecoder& decoder) const {
  const auto is_in = [&](const std::optional<BytesView>& bytes) { return bytes && text_->found_in(*bytes); };
  const auto is_in_header = [&](const record::HeaderView& header) {
    return is_in(as_bytes(header.key)) || is_in(header.value);
  };
  if (is_in(record.key) || is_in(record.value) || std::ranges::any_of(record.headers, is_in_header)) {
    return {decoding::Verdict::match};
  }
  decoding::SearchOutcome outcome;
  for (const decoding::Part part : {decoding::Part::key, decoding::Part::value}) {
    const bool is_key = part == decoding::Part::key;
    const std::optional<BytesView>& bytes = is_key ? record.key : record.value;
    const bool is_automatic = (is_key ? choice_.formats.key : choice_.formats.value) == decoding::Format::automatic;
    // An expression with ^ or $ may match a single string, but not the whole.
    if (!bytes || (!text_is_regex_ && is_automatic && is_json_without_escapes(as_text(*bytes)))) continue;
    decoding::SearchOutcome found =
        decoder.search_text(record, part, [&](std::string_view text) { return is_in(as_bytes(text)); });
    if (found.verdict == decoding::Verdict::match) return found;
    if (found.verdict == decoding::Verdict::undecodable) outcome = std::move(found);
  }
  return outcome;
}

decoding::SearchOutcome RecordQuery::match(const record::RecordView& record, RecordDecoder& decoder) const {
  if (!filter_.wants(record)) return {};
  decoding::SearchOutcome all{decoding::Verdict::match};
  if (key_text_ && !narrow_search_outcome(all, match_key(record, decoder))) return all;
  if (!fields_.empty() && !narrow_search_outcome(all, decoder.match_fields(record, fields_))) return all;
  if (text_) narrow_search_outcome(all, match_text(record, decoder));
  return all;
}

}  // namespace cordwood::inspector
