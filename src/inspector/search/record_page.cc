#include "inspector/search/record_page.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "inspector/search/partition_scan.h"

namespace cordwood::inspector {
namespace {

constexpr std::int64_t kMaxRecordPageBytes = 64 * MiB;
constexpr DurationMs kRecordPageTime{1'000};
constexpr ByteCount kRecordPageStretchBytes{4 * MiB};

void add_page_sentence(api::RecordPage& page, const std::string& sentence) {
  page.says = page.says ? *page.says + " " + sentence : sentence;
}

// Adds records to the page in the order of the scan, and shrinks `range` to the offsets that have not been read.
Result<void> collect_page_rows(PartitionReader& reader, const RecordQuery& query, ScanOrder order, std::size_t count,
                               const Clock& clock, StretchLimits& range, api::RecordPage& page) {
  const MonotonicNs deadline = clock.monotonic() + to_ns(kRecordPageTime);
  const OffsetDelta total = range.end - range.from;
  BackwardWalk backward;
  while (range.from < range.end && page.rows.size() < count) {
    // A page that covered nothing would send its caller around in circles.
    const bool has_progress = range.end - range.from < total;
    if (has_progress && (page.scanned_bytes >= kMaxRecordPageBytes || clock.monotonic() >= deadline)) break;
    range.max_matches = count - page.rows.size();
    Result<Stretch> read = order == ScanOrder::oldest ? scan_stretch(reader, query, range)
                                                      : scan_stretch_backward(reader, query, range, backward);
    if (!read) {
      // The page ends where remote storage has failed, so that the next page reports the error again.
      const bool is_in_tier =
          (order == ScanOrder::oldest ? next(range.from) : range.end) <= reader.bounds().local_start;
      if (page.rows.empty() || !is_in_tier) return read.error();
      page.incomplete = true;
      add_page_sentence(page, fmt::format("This page ends early: {}.", read.error().message()));
      break;
    }
    Stretch& stretch = *read;
    (order == ScanOrder::oldest ? range.from : range.end) = stretch.next;
    page.scanned_bytes += stretch.scanned_bytes.value;
    for (api::Match& match : stretch.matches) page.rows.push_back(std::move(match.record));
    if (!stretch.warning.empty() && !std::exchange(page.incomplete, true)) {
      add_page_sentence(page, fmt::format("Records may be missing or wrong: {}.", stretch.warning));
    }
  }
  return {};
}

std::string explain_empty_page(ScanOrder order, Offset from, const LogBounds& bounds) {
  if (order == ScanOrder::newest) return "There are no records before this offset.";
  if (from < bounds.log_end) return "There are no records from this offset onward, because compaction removed them.";
  return fmt::format("This is the end of the log. The next record will get offset {}.", bounds.log_end);
}

}  // namespace

Result<void> check_records_query(const api::RecordsQuery& query) {
  if (query.limit && (*query.limit < 1 || *query.limit > 200)) return Error{Errc::invalid, "limit: must be 1 to 200"};
  if (!query.offset && !query.before) return Error{Errc::invalid, "offset: is required unless `before` is given"};
  if (query.before && *query.before < 0) return Error{Errc::invalid, "before: must be 0 or more"};
  return {};
}

Result<api::RecordPage> view_records(PartitionReader& reader, const api::RecordsQuery& query, const Clock& clock,
                                     const decoding::Decoder* decoder) {
  TRY(check_records_query(query));
  const DecodingChoice choice = TRY(DecodingChoice::parse(decoder, query.key_format, query.value_format));
  const LogBounds& bounds = reader.bounds();
  const Offset asked{query.offset.value_or(bounds.log_start.value)};
  if (query.offset && (asked < Offset{0} || asked > bounds.log_end)) {
    return Error{Errc::out_of_range,
                 fmt::format("offset {} is not in the log, which ends at {}", asked, bounds.log_end)};
  }
  api::RecordPage page;
  page.log_start = bounds.log_start.value;
  page.log_end = bounds.log_end.value;
  if (const auto broker = reader.serving_broker()) page.read_from = broker->value;
  if (std::min(asked.value, query.before.value_or(INT64_MAX)) < bounds.log_start.value) {
    page.says = fmt::format("Records below the log start offset ({}) have been deleted.", bounds.log_start);
  }

  const ScanOrder order = query.before ? ScanOrder::newest : ScanOrder::oldest;
  const Offset from = std::max(asked, bounds.log_start);
  const Offset end = std::max(from, std::min(Offset{query.before.value_or(INT64_MAX)}, bounds.log_end));
  StretchLimits rest{.from = from, .end = end, .max_bytes = kRecordPageStretchBytes};
  // One more record tells whether there is another page.
  const auto limit = static_cast<std::size_t>(query.limit.value_or(50));
  TRY(collect_page_rows(reader, RecordQuery::with_control_records(choice), order, limit + 1, clock, rest, page));
  const bool is_full = page.rows.size() > limit;
  if (is_full) page.rows.pop_back();
  const bool has_stopped = !is_full && rest.from < rest.end;

  if (order == ScanOrder::oldest) {
    if (is_full || has_stopped) page.next = is_full ? page.rows.back().offset + 1 : rest.from.value;
    if (from > bounds.log_start) page.previous = from.value;
  } else {
    if (is_full || has_stopped) page.previous = is_full ? page.rows.back().offset : rest.end.value;
    if (end < bounds.log_end) page.next = end.value;
    std::ranges::reverse(page.rows);
  }
  if (has_stopped) {
    add_page_sentence(page, fmt::format("The scan stopped after {} bytes. Continue from offset {}.", page.scanned_bytes,
                                        order == ScanOrder::oldest ? rest.from : rest.end));
  }
  if (!reader.doubt().empty()) {
    page.incomplete = true;
    add_page_sentence(page, fmt::format("This broker's replica is not in sync, so it may lack records. The leader "
                                        "could not be read instead: {}.",
                                        reader.doubt()));
  }
  if (page.rows.empty() && !page.says) page.says = explain_empty_page(order, from, bounds);
  return page;
}

}  // namespace cordwood::inspector
