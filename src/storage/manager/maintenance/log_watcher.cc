#include "storage/manager/maintenance/log_watcher.h"

#include <optional>
#include <utility>

#include "storage/health/log_integrity.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/repair/segment_scrub.h"

namespace cordwood::storage {

// There are many logs, so each callback captures only two pointers, which std::function stores without an allocation.
void LogWatcher::watch(const RegisteredLog& entry) {
  PartitionLog* const log = entry.log.get();
  log->draw_on(space_.headroom(entry.directory));
  log->on_roll([this, log](Offset new_base) { flush_later(log->weak_from_this(), new_base); });
  log->on_failure([this, log](const Error& why) { handle_failure(*log, why); });
  log->on_index_damage([this, log] { repair_indexes_later(log->weak_from_this()); });
  log->on_retired([this, log](DurationMs delay) { delete_retired_files_later(log->weak_from_this(), delay); });
}

void LogWatcher::flush_later(std::weak_ptr<PartitionLog> log, Offset end_offset) {
  tasks_.post([weak = std::move(log), end_offset] {
    // The log reports a failure through its on_failure callback.
    if (const std::shared_ptr<PartitionLog> alive = weak.lock()) alive->flush_up_to(end_offset).has_value();
  });
}

void LogWatcher::handle_failure(const PartitionLog& log, const Error& why) {
  if (registry_.is_shutting_down()) return;
  if (why.code == Errc::not_found) log.integrity().report_corruption(log.tiering().local_start_offset(), why.message());
  if (const std::optional<std::size_t> directory = directories_.index_of(log.directory())) {
    directories_.report_log_error(*directory, why);
  }
}

void LogWatcher::repair_indexes_later(std::weak_ptr<PartitionLog> log) {
  tasks_.run_after(DurationMs{0}, [this, weak = std::move(log)] {
    const std::shared_ptr<PartitionLog> alive = weak.lock();
    if (!alive || check_suspect_segments(directories_.file_system(), *alive)) return;
    const Result<void> repaired = alive->repair_indexes();
    if (repaired || repaired.error().code == Errc::closed) return;
    if (repaired.error().code == Errc::not_found) {
      // Another process has deleted a segment. The repair is repeated once the log has dropped it.
      const Result<bool> has_changed = alive->check_files();
      if (has_changed && *has_changed) return repair_indexes_later(weak);
    }
    logger_.warn("{}: cannot rebuild an index: {}", alive->directory(), repaired.error().message());
  });
}

void LogWatcher::delete_retired_files_later(std::weak_ptr<PartitionLog> log, DurationMs delay) {
  tasks_.run_after(delay, [this, weak = std::move(log)] {
    const std::shared_ptr<PartitionLog> alive = weak.lock();
    if (!alive) return;
    const Result<void> deleted = alive->remove_retired_files();
    if (deleted) return;
    if (const std::optional<std::size_t> directory = directories_.index_of(alive->directory())) {
      directories_.mark_offline(*directory, deleted.error());
    }
  });
}

}  // namespace cordwood::storage
