// Which records a search or a follow request asks for. The matching is that of `cordwood find`.
// Thread safety: an immutable value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "datadir/record_filter.h"
#include "datadir/regular_expression.h"
#include "record/record.h"

namespace cordwood::inspector {

class RecordQuery {
 public:
  // The API's parameters. A record must satisfy all that are present.
  struct Terms {
    std::optional<std::string> key;   // the whole key
    std::optional<std::string> text;  // part of the key, the value or a header; case is ignored
    bool text_is_regex = false;       // RE2 syntax; case matters
    std::optional<std::int64_t> from_ms;
    std::optional<std::int64_t> end_ms;  // exclusive
  };

  // Fails with Errc::invalid, naming the parameter.
  static Result<RecordQuery> parse(const Terms& terms);
  // Matches every record, including transaction markers.
  static RecordQuery with_control_records();

  // Returns false if the batch can be skipped without decompressing it. A parsed query skips control batches.
  bool may_match(const record::BatchHeader& header) const { return filter_.may_hold(header); }
  bool matches(const record::RecordView& record) const;

  // Returns where the first occurrence of the text ends in `bytes`, or nothing if there is no text or no occurrence.
  std::optional<std::size_t> end_of_text_in(BytesView bytes) const;

  bool matches_everything() const { return !text_ && !filter_.key && !filter_.from_time && !filter_.end_time; }
  std::optional<TimestampMs> from_time() const { return filter_.from_time; }

 private:
  offline::RecordFilter filter_;
  std::optional<offline::RegularExpression> text_;
};

}  // namespace cordwood::inspector
