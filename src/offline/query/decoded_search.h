// The filters of `find` that look at decoded keys and values, and the decoded text that it prints.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "datadir/regular_expression.h"
#include "decoding/decoder.h"
#include "decoding/search/field_filter.h"
#include "record/record.h"

namespace cordwood::offline {

// These filters are apart from RecordFilter, because their text need not occur in a record's bytes.
struct DecodedQuery {
  bool decodes_keys = false;
  bool decodes_values = false;
  decoding::FormatChoice formats;
  bool decodes_internal_topics = true;

  decoding::FieldFilter fields;
  std::optional<std::string> key;  // equals the stored bytes or the decoded text
  std::optional<RegularExpression> key_expression;
  std::optional<RegularExpression> value_expression;

  bool needs_decoder() const { return decodes_keys || decodes_values || !fields.empty(); }
};

struct DecodedPart {
  decoding::Outcome outcome;
  // Set if the outcome has a value. It is JSON, but a string such as a UUID has no quotes unless the payload was JSON.
  std::string text;
  bool is_json = false;
  // Whether the user must be told that the part is not shown as its producer meant it. `outcome` has the reason.
  bool is_undecoded = false;
};

// Searches the records of one topic. A record that does not match takes no lock, and `fields` allocates nothing for it.
// Thread safety: one thread at a time.
class DecodedSearch {
 public:
  // The arguments must outlive this object.
  DecodedSearch(const decoding::Decoder& decoder, const DecodedQuery& query, std::string_view topic);

  // Makes `record` the current record, and tests it. A control record has no fields and is never decoded.
  enum class Kind { data, control };
  decoding::SearchOutcome match(const record::RecordView& record, Kind kind);

  // Decodes a part of the current record, at most once. Returns null if the query leaves that part as it is stored.
  const DecodedPart* decoded(decoding::Part part);

 private:
  decoding::SearchOutcome match_fields();
  template <class Test>
  decoding::SearchOutcome match_text(decoding::Part part, const Test& test);

  const DecodedQuery& query_;
  const bool is_internal_topic_;
  decoding::DecoderSession session_;
  decoding::RecordData record_;
  Kind kind_ = Kind::data;
  std::array<DecodedPart, 2> parts_;  // by decoding::Part
  std::array<bool, 2> is_current_ = {};
};

}  // namespace cordwood::offline
