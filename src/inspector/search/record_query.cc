#include "inspector/search/record_query.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace cordwood::inspector {
namespace {

constexpr std::size_t kMaxSearchTextBytes = 1000;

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

}  // namespace

Result<RecordQuery> RecordQuery::parse(const Terms& terms) {
  RecordQuery query;
  if (terms.key) query.filter_.key = to_vector(as_bytes(*terms.key));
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

RecordQuery RecordQuery::with_control_records() {
  RecordQuery query;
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

bool RecordQuery::matches(const record::RecordView& record) const {
  if (!filter_.wants(record)) return false;
  if (!text_) return true;
  const auto has_text = [&](const std::optional<BytesView>& bytes) { return bytes && text_->found_in(*bytes); };
  return has_text(record.key) || has_text(record.value) ||
         std::ranges::any_of(record.headers, [&](const record::HeaderView& header) {
           return has_text(as_bytes(header.key)) || has_text(header.value);
         });
}

}  // namespace cordwood::inspector
