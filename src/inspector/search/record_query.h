// Which records a search or a follow request asks for, and how they are decoded. The matching is that of `cordwood
// find`. Thread safety: an immutable value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "datadir/record_filter.h"
#include "datadir/regular_expression.h"
#include "decoding/search/field_filter.h"
#include "inspector/contents/record_decoder.h"
#include "record/record.h"

namespace cordwood::inspector {

class RecordQuery {
 public:
  // The API's parameters. A record must satisfy all that are present.
  struct Terms {
    std::optional<std::string> key;   // the whole key, as stored or as decoded
    std::optional<std::string> text;  // part of the key, the value or a header; case is ignored
    bool text_is_regex = false;       // RE2 syntax; case matters
    std::optional<std::int64_t> from_ms;
    std::optional<std::int64_t> end_ms;  // exclusive
    std::vector<std::string> fields;     // conditions such as customer.id=17

    // For the parameters of a search or an export.
    template <class Query>
    static Terms of_search(const Query& query) {
      return {query.key, query.text, query.regex.value_or(false), query.from_ms, query.end_ms, query.field};
    }
  };

  // Fails with Errc::invalid, naming the parameter.
  static Result<RecordQuery> parse(const Terms& terms, const DecodingChoice& choice);
  // Matches every record, including transaction markers.
  static RecordQuery with_control_records(const DecodingChoice& choice);

  // Returns false if the batch can be skipped without decompressing it. A parsed query skips control batches.
  bool may_match(const record::BatchHeader& header) const { return filter_.may_hold(header); }
  // `decoder` must have been made from choice().
  decoding::SearchOutcome match(const record::RecordView& record, RecordDecoder& decoder) const;

  bool has_text() const { return text_.has_value(); }
  // Returns where the first occurrence of the text ends in `bytes`, or nothing if there is no text or no occurrence.
  std::optional<std::size_t> end_of_text_in(BytesView bytes) const;

  bool matches_everything() const {
    return !text_ && !key_text_ && fields_.empty() && !filter_.from_time && !filter_.end_time;
  }
  std::optional<TimestampMs> from_time() const { return filter_.from_time; }
  const DecodingChoice& choice() const { return choice_; }

 private:
  decoding::SearchOutcome match_key(const record::RecordView& record, RecordDecoder& decoder) const;
  decoding::SearchOutcome match_text(const record::RecordView& record, RecordDecoder& decoder) const;

  DecodingChoice choice_;
  offline::RecordFilter filter_;
  std::optional<std::string> key_text_;
  ByteVector key_bytes_;  // `key_text_` in the key's format
  std::optional<offline::RegularExpression> text_;
  bool text_is_regex_ = false;
  decoding::FieldFilter fields_;
};

}  // namespace cordwood::inspector
