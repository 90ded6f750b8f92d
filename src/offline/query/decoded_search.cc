#include "offline/query/decoded_search.h"

#include <boost/json.hpp>
#include <utility>

#include "datadir/internal_records.h"
#include "decoding/command_rules.h"

namespace cordwood::offline {
namespace {

using decoding::Part;
using decoding::SearchOutcome;
using decoding::Verdict;

// Fields of an internal topic are looked up in the JSON that decode_internal_record() returns.
constexpr decoding::FormatChoice kFormatsOfInternalTopics{decoding::Format::json, decoding::Format::json};

bool remove_json_quotes(std::string& text) {
  boost::json::error_code error;
  const boost::json::value parsed = boost::json::parse(text, error);
  if (error || !parsed.is_string()) return false;
  text.assign(parsed.get_string().data(), parsed.get_string().size());
  return true;
}

// Combines the outcomes of filters that must all match. Returns false once the record is ruled out.
bool narrow_outcome(SearchOutcome& all, SearchOutcome one) {
  if (one.verdict == Verdict::no_match || all.verdict == Verdict::match) all = std::move(one);
  return all.verdict != Verdict::no_match;
}

}  // namespace

DecodedSearch::DecodedSearch(const decoding::Decoder& decoder, const DecodedQuery& query, std::string_view topic)
    : query_(query),
      is_internal_topic_(is_internal_topic(topic)),
      session_(decoder, is_internal_topic_ ? kFormatsOfInternalTopics : query.formats),
      record_{.topic = topic} {}

template <class Test>
SearchOutcome DecodedSearch::match_text(Part part, const Test& test) {
  const std::optional<BytesView>& stored = record_.bytes(part);
  if (!stored) return {};
  const DecodedPart* found = decoded(part);
  if (test(found != nullptr && found->outcome.has_value() ? as_bytes(found->text) : *stored)) return {Verdict::match};
  if (found == nullptr) return {};
  // An 8-byte key with an unknown id gets no warning when printed, but it may be an Avro string such as "US".
  const bool lacks_schema = found->outcome.schema_id && !found->outcome.has_value();
  if (found->is_undecoded || lacks_schema) return {Verdict::undecodable, found->outcome.reason};
  return {};
}

SearchOutcome DecodedSearch::match(const record::RecordView& record, Kind kind) {
  record_ = decoding::RecordData::of(record_.topic, record);
  kind_ = kind;
  is_current_ = {};

  SearchOutcome all = query_.fields.empty() ? SearchOutcome{Verdict::match} : match_fields();
  if (all.verdict == Verdict::no_match) return all;
  if (query_.key && !(record.key && as_text(*record.key) == *query_.key)) {
    const auto is_the_key = [&](BytesView text) { return as_text(text) == *query_.key; };
    if (!narrow_outcome(all, match_text(Part::key, is_the_key))) return all;
  }
  if (query_.key_expression) {
    const auto has_match = [&](BytesView text) { return query_.key_expression->found_in(text); };
    if (!narrow_outcome(all, match_text(Part::key, has_match))) return all;
  }
  if (query_.value_expression) {
    const auto has_match = [&](BytesView text) { return query_.value_expression->found_in(text); };
    narrow_outcome(all, match_text(Part::value, has_match));
  }
  return all;
}

SearchOutcome DecodedSearch::match_fields() {
  if (kind_ == Kind::control) return {};
  if (!is_internal_topic_) return query_.fields.match(session_, record_);
  if (!query_.decodes_internal_topics) return {};
  const std::optional<std::string> json = decode_internal_record(record_.topic, record_.key, record_.value);
  if (!json) return {Verdict::undecodable, "the record does not have the format of this internal topic"};
  return query_.fields.match(session_, {.topic = record_.topic, .value = as_bytes(*json)});
}

const DecodedPart* DecodedSearch::decoded(Part part) {
  const bool is_wanted = part == Part::key ? query_.decodes_keys : query_.decodes_values;
  if (!is_wanted || is_internal_topic_ || kind_ == Kind::control) return nullptr;
  DecodedPart& found = parts_[std::to_underlying(part)];
  if (std::exchange(is_current_[std::to_underlying(part)], true)) return &found;

  found.text.clear();
  found.outcome = session_.append_json(record_, part, found.text);
  const bool is_string = found.text.starts_with('"') && found.outcome.format != decoding::Format::json;
  found.is_json = found.outcome.has_value() && !(is_string && remove_json_quotes(found.text));
  found.is_undecoded = decoding::needs_warning(found.outcome, part);
  return &found;
}

}  // namespace cordwood::offline
