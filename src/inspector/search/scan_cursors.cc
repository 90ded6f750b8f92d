#include "inspector/search/scan_cursors.h"

#include <fmt/format.h>

#include <utility>

namespace cordwood::inspector {

ScanCursors::ScanCursors(Source& source, const Clock& clock) : source_(source), clock_(clock), created_(clock.now()) {}

Result<api::MatchPage> ScanCursors::search(const api::SearchQuery& query) {
  const RecordQuery::Terms terms{query.key, query.text, query.regex.value_or(false), query.from_ms, query.end_ms};
  const ScanOrder order = query.order == api::SearchOrder::newest ? ScanOrder::newest : ScanOrder::oldest;
  return advance({TopicScan::Kind::search, query.topic, query.partition, terms, query.cursor, query.limit, order});
}

Result<api::MatchPage> ScanCursors::follow(const api::FollowQuery& query) {
  const RecordQuery::Terms terms{.key = query.key, .text = query.text, .text_is_regex = query.regex.value_or(false)};
  return advance({TopicScan::Kind::follow, query.topic, query.partition, terms, query.cursor, query.limit});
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
    RecordQuery query = TRY(RecordQuery::parse(request.terms));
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
