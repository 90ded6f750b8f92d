#include "broker/tiering/tasks/partition_deleter.h"

#include <fmt/format.h>

#include <iterator>
#include <utility>

#include "broker/tiering/tasks/segment_removal.h"

namespace cordwood::broker::tiering {

PartitionDeleter::PartitionDeleter(const TaskContext& context, remote_log::TopicIdPartition partition, Scope scope)
    : PeriodicTask(context, fmt::format("delete the remote segments of the deleted {} from {}",
                                        partition.name.to_string(), context.store.location())),
      partition_(std::move(partition)),
      scope_(scope) {}

void PartitionDeleter::run() {
  if (is_cancelled()) return finish();
  std::vector<remote_log::RemoteSegment> finished;
  std::vector<remote_log::RemoteSegment> unfinished;
  context().catalog.query(partition_, [&](const remote_log::PartitionCatalog& segments) {
    if (scope_ == Scope::all_segments) {
      segments.visit_finished(Offset{0}, [&](const remote_log::RemoteSegment& segment) {
        finished.push_back(segment);
        return finished.size() < kMaxSegmentsPerWrite;
      });
    }
    segments.visit_unfinished([&](const remote_log::RemoteSegment& segment) {
      if (scope_ == Scope::all_segments || segment.state == remote_log::SegmentState::delete_started) {
        unfinished.push_back(segment);
      }
      return unfinished.size() < kMaxSegmentsPerWrite;
    });
  });
  if (!finished.empty()) {
    return begin_removal(context(), finished,
                         keep_alive([this](const Result<void>& begun) { begun ? run() : finish(begun); }));
  }
  if (unfinished.empty()) {
    if (deleted_ > 0) {
      context().env.logger.info("Deleted {} remote segments of {}, whose topic {} was deleted",
                                std::exchange(deleted_, 0), partition_.name.to_string(),
                                partition_.topic_id.to_string());
    }
    return finish();
  }
  const std::int64_t count = std::ssize(unfinished);
  remove_segments(context(), std::move(unfinished), stop_token(),
                  keep_alive([this, count](const Result<void>& removed) {
                    if (!removed) return finish(removed);
                    deleted_ += count;
                    clear_failure();
                    run();
                  }));
}

}  // namespace cordwood::broker::tiering
