#include "inspector/search/excerpt.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/utf8.h"
#include "inspector/views/partition_files.h"

namespace cordwood::inspector {
namespace {

constexpr std::size_t kAlwaysShownBytes = 1024;
constexpr std::size_t kExcerptBytesBefore = 200;
constexpr std::size_t kExcerptBytesAfter = 100;

// Moves `at` back to the start of a UTF-8 character, so that an excerpt of text is still text.
std::size_t character_start(BytesView bytes, std::size_t at) {
  const std::string_view text = as_text(bytes);
  for (int step = 0; step < 3 && at > 0 && at < text.size() && is_utf8_continuation(text[at]); ++step) --at;
  return at;
}

api::Excerpt excerpt_around(std::string_view part, BytesView bytes, std::size_t match_end) {
  const std::size_t start = character_start(bytes, match_end - std::min(match_end, kExcerptBytesBefore));
  const std::size_t end = character_start(bytes, std::min(match_end + kExcerptBytesAfter, bytes.size()));
  return {std::string(part), static_cast<std::int64_t>(start), shown_bytes(bytes.subspan(start, end - start))};
}

std::optional<api::Excerpt> decoded_excerpt_of(const RecordQuery& query, const record::RecordView& record,
                                               RecordDecoder& decoder) {
  for (const decoding::Part part : {decoding::Part::key, decoding::Part::value}) {
    api::Excerpt excerpt;
    const auto take_excerpt = [&](std::string_view text) {
      const std::optional<std::size_t> found = query.end_of_text_in(as_bytes(text));
      if (found) excerpt = excerpt_around(decoding::part_name(part), as_bytes(text), *found);
      return found.has_value();
    };
    if (decoder.search_text(record, part, take_excerpt).verdict != decoding::Verdict::match) continue;
    excerpt.decoded = true;
    return excerpt;
  }
  return std::nullopt;
}

}  // namespace

std::optional<api::Excerpt> excerpt_of(const RecordQuery& query, const record::RecordView& record,
                                       RecordDecoder& decoder) {
  if (!query.has_text()) return std::nullopt;
  std::vector<std::pair<const char*, std::optional<BytesView>>> parts{{"key", record.key}, {"value", record.value}};
  for (const record::HeaderView& header : record.headers) parts.emplace_back("header", header.value);

  std::optional<api::Excerpt> stored;
  for (const auto& [name, bytes] : parts) {
    const std::optional<std::size_t> found = bytes ? query.end_of_text_in(*bytes) : std::nullopt;
    if (!found) continue;
    if (*found <= kAlwaysShownBytes) return std::nullopt;
    if (!stored) stored = excerpt_around(name, *bytes, *found);
  }
  if (stored && stored->bytes.text) return stored;
  std::optional<api::Excerpt> decoded = decoded_excerpt_of(query, record, decoder);
  return decoded ? decoded : stored;
}

}  // namespace cordwood::inspector
