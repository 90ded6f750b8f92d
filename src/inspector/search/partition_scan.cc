#include "inspector/search/partition_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "inspector/views/records_view.h"

namespace cordwood::inspector {
namespace {

// Tells whether a batch's transaction is open or was aborted. Nothing is read until a transactional batch matches.
class TransactionMarks {
 public:
  TransactionMarks(Source& source, const PartitionAt& at, Offset end) : source_(source), at_(at), end_(end) {}

  // Batches must be passed in offset order.
  Result<void> mark(const record::BatchHeader& header, api::Match& match) {
    if (!header.is_transactional()) return {};
    if (!loaded_end_ || header.base_offset >= *loaded_end_) TRY(load(header.base_offset));
    match.record.aborted = aborted_.covers(header);
    match.in_open_transaction =
        !match.record.aborted && std::ranges::any_of(open_, [&](const broker::OpenTransaction& open) {
          return open.producer_id.value == header.producer_id && open.first_offset <= header.base_offset;
        });
    return {};
  }

 private:
  // AbortedTransactions holds a bounded number of transactions, so it is loaded for a window of offsets at a time.
  static constexpr std::int64_t kWindowOffsets = 50'000;

  Result<void> load(Offset from) {
    // The open transactions come first. One that ends in between is then found in the transaction index.
    if (const auto log = at_.log ? at_.log : source_.log(at_.partition)) open_ = broker::open_transactions_in(*log);
    loaded_end_ = Offset{from.value + std::clamp<std::int64_t>((end_ - from).value, 0, kWindowOffsets)};
    const ExtentAt extent = TRY(extent_of(at_));
    aborted_ = AbortedTransactions::around(at_, extent, std::max(from, extent.log_start), *loaded_end_);
    return {};
  }

  Source& source_;
  const PartitionAt& at_;
  const Offset end_;
  std::optional<Offset> loaded_end_;
  std::vector<broker::OpenTransaction> open_;
  AbortedTransactions aborted_;
};

// Moves `at` back to the start of a UTF-8 character, so that an excerpt of text is still text.
std::size_t character_start(BytesView bytes, std::size_t at) {
  const std::string_view text = as_text(bytes);
  for (int step = 0; step < 3 && at > 0 && at < text.size() && (text[at] & 0xc0) == 0x80; ++step) --at;
  return at;
}

// Returns nothing if the text occurs in the part of the record that is shown in every format.
std::optional<api::Excerpt> excerpt_of(const RecordQuery& query, const record::RecordView& record) {
  constexpr std::size_t kAlwaysShown = 1024;
  constexpr std::size_t kBefore = 200;
  constexpr std::size_t kAfter = 100;
  std::vector<std::pair<const char*, std::optional<BytesView>>> parts{{"key", record.key}, {"value", record.value}};
  for (const record::HeaderView& header : record.headers) parts.emplace_back("header", header.value);
  const auto is_long = [](const auto& part) { return part.second && part.second->size() > kAlwaysShown; };
  if (std::ranges::none_of(parts, is_long)) return std::nullopt;

  std::optional<api::Excerpt> excerpt;
  for (const auto& [name, bytes] : parts) {
    const std::optional<std::size_t> found = bytes ? query.end_of_text_in(*bytes) : std::nullopt;
    if (!found) continue;
    if (*found <= kAlwaysShown) return std::nullopt;
    if (excerpt) continue;
    const std::size_t start = character_start(*bytes, *found - kBefore);
    const std::size_t end = character_start(*bytes, std::min(*found + kAfter, bytes->size()));
    excerpt = api::Excerpt{name, static_cast<std::int64_t>(start), shown_bytes(bytes->subspan(start, end - start))};
  }
  return excerpt;
}

ByteCount response_bytes_of(const api::LogRecord& record) {
  const auto size_of = [](const std::optional<api::Bytes>& bytes) -> std::size_t {
    if (!bytes) return 0;
    std::size_t size = 100 + bytes->hex.size();
    for (const auto* text : {&bytes->text, &bytes->json, &bytes->decoded}) size += *text ? (*text)->size() : 0;
    return size;
  };
  std::size_t size = 200 + size_of(record.key) + size_of(record.value);
  for (const api::RecordHeader& header : record.headers) size += header.key.size() + size_of(header.value);
  return ByteCount{static_cast<std::int64_t>(size)};
}

}  // namespace

Result<Stretch> scan_stretch(Source& source, const PartitionAt& at, const ExtentAt& extent, const RecordQuery& query,
                             const StretchLimits& limits) {
  Stretch stretch;
  TransactionMarks marks(source, at, limits.end);
  ByteCount work{0};
  std::optional<Offset> stopped_at;  // inside a batch
  Result<void> marked;

  const auto visit_batch = [&](const EntryAt& entry) {
    if (work >= limits.max_bytes) return record::Walk::stop;
    work += entry.info.size;
    stretch.scanned_bytes += entry.info.size;
    if (entry.header) stretch.last_timestamp = entry.header->max_timestamp;
    if (entry.header && !query.may_match(*entry.header)) return record::Walk::go_on;
    const auto walked = each_record(at, entry.bytes, entry.info.magic, [&](const RecordInEntry& in_entry) {
      const record::RecordView& record = in_entry.record;
      work += in_entry.size;
      if (record.offset < limits.from || record.offset >= limits.end) return record::Walk::go_on;
      if (!query.matches(record)) return record::Walk::go_on;
      if (stretch.matches.size() >= limits.max_matches || stretch.match_bytes >= limits.max_bytes) {
        stopped_at = record.offset;
        stretch.last_timestamp = record.timestamp;
        return record::Walk::stop;
      }
      api::Match& match = stretch.matches.emplace_back();
      match.partition = at.partition.partition.value;
      match.record = shown_record(at, in_entry, {.segment = entry.open.at.base, .position = entry.info.position});
      if (!in_entry.withheld) match.excerpt = excerpt_of(query, record);
      stretch.match_bytes += response_bytes_of(match.record);
      if (entry.header) marked = marks.mark(*entry.header, match);
      return marked ? record::Walk::go_on : record::Walk::stop;
    });
    if (!walked && stretch.warning.empty()) {
      stretch.warning = fmt::format("{}: cannot read the batch at position {}: {}", entry.open.name,
                                    entry.info.position, walked.error().message());
    }
    return stopped_at || !marked ? record::Walk::stop : record::Walk::go_on;
  };
  // The walk's own byte limit also counts the way to `from`. Without an index, a small limit would never get there.
  const EntryWalk walk = TRY(walk_log(at, extent, limits.from, limits.end, ByteCount{INT64_MAX}, visit_batch));
  TRY(marked);
  stretch.next = std::clamp(stopped_at.value_or(walk.complete ? limits.end : walk.next), limits.from, limits.end);
  if (stretch.warning.empty()) stretch.warning = walk.problem;
  return stretch;
}

}  // namespace cordwood::inspector
