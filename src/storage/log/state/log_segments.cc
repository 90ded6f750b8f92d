#include "storage/log/state/log_segments.h"

#include <algorithm>
#include <utility>

namespace cordwood::storage {

ByteCount total_log_size(const SegmentList& list) {
  ByteCount total{0};
  for (const auto& segment : list) total += segment->size();
  return total;
}

LogSegments::LogSegments(SegmentList list, const LogEnd& end, Offset log_start, Offset high_watermark)
    : end_(end),
      log_start_(log_start),
      high_watermark_(std::max({std::min(high_watermark, end.offset), log_start, list.front()->base_offset()})),
      list_(std::make_shared<const SegmentList>(std::move(list))),
      active_(list_->back().get()) {
  published_.store(list_);
}

Offset LogSegments::local_start() const {
  // Retention moves the log start before it publishes the list, so the list is loaded first.
  const auto list = published();
  const Offset start = log_start();
  return list->empty() ? start : std::max(start, list->front()->base_offset());
}

void LogSegments::set_tiered(bool is_tiered) {
  is_tiered_.store(is_tiered, std::memory_order_release);
  if (is_tiered) {
    was_tiered_.store(true, std::memory_order_release);
  } else {
    set_uploaded_end(Offset{0});
  }
}

std::vector<SegmentInfo> LogSegments::describe() const {
  const Offset log_end = end().offset;
  const auto list = published();
  std::vector<SegmentInfo> infos;
  for (std::size_t i = 0; i < list->size(); ++i) {
    const Segment& segment = *(*list)[i];
    SegmentInfo info;
    info.base_offset = segment.base_offset();
    info.active = i + 1 == list->size();
    info.next_offset = info.active ? log_end : (*list)[i + 1]->base_offset();
    info.size = segment.size();
    if (Result<MaxTimestamp> max = segment.max_timestamp()) info.largest_timestamp = max->timestamp;
    infos.push_back(info);
  }
  return infos;
}

void LogSegments::publish(SegmentList list) {
  CHECK(!list.empty(), "a log needs an active segment");
  list_ = std::make_shared<const SegmentList>(std::move(list));
  active_ = list_->back().get();
  published_.store(list_);
}

void LogSegments::withdraw() {
  published_.store(std::make_shared<const SegmentList>());
}

void LogSegments::set_first_unstable(std::optional<Offset> offset) {
  first_unstable_.store(offset ? std::max(*offset, log_start()) : kAllStable, std::memory_order_release);
}

}  // namespace cordwood::storage
