#include "inspector/search/scan_cursors.h"

#include <fmt/format.h>

#include <utility>

namespace cordwood::inspector {

ScanCursors::ScanCursors(Source& source, const Clock& clock, const decoding::Decoder* decoder)
    : source_(source), clock_(clock), decoder_(decoder), created_(clock.now()) {}

Result<api::MatchPage> ScanCursors::search(const api::SearchQuery& query) {
  const DecodingChoice choice = TRY(DecodingChoice::parse(decoder_, query.key_format, query.value_format));
  return advance({TopicScan::Kind::search, query.topic, query.partition, RecordQuery::Terms::of_search(query), choice,
                  query.cursor, query.limit, scan_order_of(query.order)});
}

Result<api::MatchPage> ScanCursors::follow(const api::FollowQuery& query) {
  const RecordQuery::Terms terms{
      .key = query.key, .text = query.text, .text_is_regex = query.regex.value_or(false), .fields = query.field};
  const DecodingChoice choice = TRY(DecodingChoice::parse(decoder_, query.key_format, query.value_format));
  return advance({TopicScan::Kind::follow, query.topic, query.partition, terms, choice, query.cursor, query.limit});
}

Result<api::MatchPage> ScanCursors::advance(const Request& request) {
  const std::int64_t limit = request.limit.value_or(50);
  if (limit < 1 || limit > 200) return Error{Errc::invalid, "limit: must be 1 to 200"};
  Step step = TRY(find_or_start(request));
  TopicScan scan = *step.scan;
  api::MatchPage page = TRY(scan.advance(source_, clock_, static_cast<std::size_t>(limit)));
  if (!scan.is_finished()) page.cursor = store(std::move(step), std::move(scan));
  return page;
}

Result<ScanCursors::Step> ScanCursors::find_or_start(const Request& request) {
  if (!request.cursor) {
    RecordQuery query = TRY(RecordQuery::parse(request.terms, request.choice));
    TopicScan scan =
        TRY(TopicScan::start(source_, request.kind, request.order, request.topic, request.partition, std::move(query)));
    return Step{.cursor = {}, .scan = std::make_shared<const TopicScan>(std::move(scan))};
  }
  MutexLock lock(mu_);
  for (const Stored& stored : scans_) {
    for (const Step* step : {&stored.current, &stored.previous}) {
      if (step->cursor.empty() || step->cursor != *request.cursor) continue;
      if (step->scan->kind() == request.kind && step->scan->topic() == request.topic) return *step;
      return Error{Errc::invalid, "cursor: belongs to another topic or endpoint"};
    }
  }
  return Error{Errc::closed, "the cursor has expired; start again without it"};
}

std::string ScanCursors::store(Step previous, TopicScan advanced) {
  auto scan = std::make_shared<const TopicScan>(std::move(advanced));
  MutexLock lock(mu_);
  scans_.remove_if([&](const Stored& stored) {
    return stored.current.scan == previous.scan || stored.previous.scan == previous.scan;
  });
  std::string cursor = fmt::format("{:x}-{:x}", created_.value, ++last_cursor_);
  scans_.push_front({std::move(previous), {cursor, std::move(scan)}});
  if (scans_.size() > kMaxScans) scans_.pop_back();
  return cursor;
}

}  // namespace cordwood::inspector
