#include "broker/tiering/tasks/segment_removal.h"

#include <memory>
#include <utility>

namespace cordwood::broker::tiering {
namespace {

using remote_log::RemoteSegment;
using remote_log::SegmentState;

struct RemovedObjects {
  std::size_t segments = 0;  // the first ones
  Result<void> outcome;
};

void write_state(const TaskContext& context, std::span<const RemoteSegment> segments, SegmentState state,
                 CatalogLog::Done done) {
  std::vector<remote_log::MetadataRecord> updates;
  for (const RemoteSegment& segment : segments) {
    if (segment.state == state) continue;
    const TimestampMs time = context.shared_store.is_inherited(segment)
                                 ? segment.event_time
                                 : context.shared_store.own_event_time(context.env.clock.now());
    updates.emplace_back(remote_log::update_of(segment, state, context.env.config.node_id, time));
  }
  if (updates.empty()) return done({});
  context.catalog_log.write(segments.front().partition, updates, std::move(done));
}

RemovedObjects remove_objects(const TaskContext& context, std::span<const RemoteSegment> segments,
                              const std::stop_token& stop) {
  RemovedObjects removed;
  for (const RemoteSegment& segment : segments) {
    if (stop.stop_requested()) return {removed.segments, Error{Errc::closed, "the deletion was cancelled"}};
    if (context.shared_store.is_inherited(segment)) {
      ++removed.segments;
      continue;
    }
    context.metrics.delete_requests.add(0);
    removed.outcome = context.store.remove(segment, stop);
    if (!removed.outcome) {
      if (!stop.stop_requested()) context.metrics.delete_errors.add(0);
      break;
    }
    ++removed.segments;
  }
  return removed;
}

}  // namespace

void begin_removal(const TaskContext& context, std::span<const RemoteSegment> segments, CatalogLog::Done done) {
  write_state(context, segments, SegmentState::delete_started, std::move(done));
}

void remove_segments(const TaskContext& context, std::vector<RemoteSegment> segments, const std::stop_token& stop,
                     CatalogLog::Done done) {
  const auto all = std::make_shared<const std::vector<RemoteSegment>>(std::move(segments));
  const auto on_removed = [&context, all, done](const RemovedObjects& removed) {
    write_state(context, std::span(*all).first(removed.segments), SegmentState::delete_finished,
                [done, outcome = removed.outcome](const Result<void>& written) { done(outcome ? written : outcome); });
  };
  const auto on_slot = [&context, all, stop, on_removed](const StorePool::Slot& slot) {
    context.expirers.run(slot, [&context, all, stop] { return remove_objects(context, *all, stop); }, on_removed);
  };
  begin_removal(context, *all, [&context, on_slot, done = std::move(done)](const Result<void>& begun) {
    if (!begun) return done(begun);
    context.expirers.acquire(on_slot);
  });
}

}  // namespace cordwood::broker::tiering
