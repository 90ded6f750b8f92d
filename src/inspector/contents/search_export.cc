#include "inspector/contents/search_export.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "datadir/rendering.h"
#include "inspector/contents/export_lines.h"
#include "inspector/search/topic_scan.h"

namespace cordwood::inspector {
namespace {

constexpr std::int64_t kExportSliceMatches = 1000;

// A page is sorted by timestamp, which producers choose. This keeps its sequence of partitions, but puts the matches
// of each partition back into offset order.
void restore_offset_order(std::vector<api::Match>& matches) {
  std::map<std::int64_t, std::vector<api::Match>> highest_first;  // by partition
  std::vector<std::int64_t> partitions;
  partitions.reserve(matches.size());
  for (api::Match& match : matches) {
    partitions.push_back(match.partition);
    highest_first[partitions.back()].push_back(std::move(match));
  }
  for (auto& [partition, own] : highest_first) {
    std::ranges::sort(own, std::greater(), [](const api::Match& match) { return match.record.offset; });
  }
  matches.clear();
  for (const std::int64_t partition : partitions) {
    std::vector<api::Match>& own = highest_first[partition];
    matches.push_back(std::move(own.back()));
    own.pop_back();
  }
}

class SearchExport final : public net::BodySource {
 public:
  SearchExport(Source& source, const Clock& clock, TopicScan scan, api::ExportFormat format, std::int64_t limit)
      : source_(source), clock_(clock), scan_(std::move(scan)), format_(format), limit_(limit) {}

  std::optional<std::string> next() override {
    if (is_finished_) return std::nullopt;
    std::string piece(std::exchange(is_started_, true) ? "" : export_heading(format_));
    // One match beyond the limit shows that the limit has cut the results.
    const std::int64_t wanted = std::min(limit_ - written_, kExportSliceMatches) + 1;
    Result<api::MatchPage> page = scan_.advance(source_, clock_, static_cast<std::size_t>(wanted));
    if (!page) return finish(std::move(piece), {"the search failed: " + page.error().message()});
    deleted_offsets_ += page->deleted_offsets;
    if (scan_.order() == ScanOrder::oldest) restore_offset_order(page->rows);
    for (const api::Match& match : page->rows) {
      if (written_ == limit_) {
        std::vector<std::string> reasons = gaps_of(*page);
        reasons.insert(reasons.begin(), fmt::format("more records match than the limit of {}", limit_));
        return finish(std::move(piece), reasons);
      }
      append_export_line(piece, format_, scan_.topic(), match);
      ++written_;
    }
    if (scan_.is_finished()) return finish(std::move(piece), gaps_of(*page));
    return piece;
  }

 private:
  std::vector<std::string> gaps_of(const api::MatchPage& page) const {
    std::vector<std::string> reasons = page.warnings;
    if (const std::int64_t more = page.unread_total - std::ssize(reasons); more > 0) {
      reasons.push_back(offline::counted(more, "more part") + " could not be read");
    }
    if (deleted_offsets_ > 0) {
      reasons.push_back(offline::counted(deleted_offsets_, "offset") + " had been deleted before the search got there");
    }
    if (!page.undecoded.empty()) {
      const api::UndecodedRecord& first = page.undecoded.front();
      reasons.push_back(fmt::format("{} could not be decoded and may match, such as {}-{}@{}: {}",
                                    offline::counted(page.undecoded_total, "record"), scan_.topic(), first.partition,
                                    first.offset, first.reason));
    }
    return reasons;
  }

  std::string finish(std::string piece, const std::vector<std::string>& reasons) {
    is_finished_ = true;
    if (!reasons.empty()) append_incomplete_line(piece, format_, reasons);
    return piece;
  }

  Source& source_;
  const Clock& clock_;
  TopicScan scan_;
  const api::ExportFormat format_;
  const std::int64_t limit_;
  std::int64_t written_ = 0;
  std::int64_t deleted_offsets_ = 0;
  bool is_started_ = false;
  bool is_finished_ = false;
};

}  // namespace

Result<std::shared_ptr<net::BodySource>> open_search_export(Source& source, const Clock& clock,
                                                            const decoding::Decoder& decoder,
                                                            const api::ExportSearchQuery& query) {
  const std::int64_t limit = query.limit.value_or(std::numeric_limits<std::int64_t>::max());
  if (limit < 1) return Error{Errc::invalid, "limit: must be 1 or more"};
  DecodingChoice choice = TRY(DecodingChoice::parse(&decoder, query.key_format, query.value_format));
  choice.is_whole = true;
  RecordQuery wanted = TRY(RecordQuery::parse(RecordQuery::Terms::of_search(query), choice));
  TopicScan scan = TRY(TopicScan::start(source, TopicScan::Kind::search, scan_order_of(query.order), query.topic,
                                        query.partition, std::move(wanted)));
  const api::ExportFormat format = query.format.value_or(api::ExportFormat::jsonl);
  return std::shared_ptr<net::BodySource>(
      std::make_shared<SearchExport>(source, clock, std::move(scan), format, limit));
}

}  // namespace cordwood::inspector
