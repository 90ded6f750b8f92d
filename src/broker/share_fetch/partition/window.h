// The state machine of a share partition: a window of offsets that moves through the log (KIP-932).
//
// It does no I/O and reads no clock. Changes that must be stored wait in it until take_write() hands them out, and
// finish_write() then confirms them or rolls them back. Only one write may be outstanding.
//
//   from        event                                         to
//   available   a fetch, which raises the delivery count      acquired
//   available   retention or compaction removes the record    archived
//   acquired    accept                                        acknowledged
//   acquired    gap                                           archived
//   acquired    reject                                        archived, or archiving with a dead-letter topic
//   acquired    release, end of the session, lock timeout     available; at the delivery limit, as for reject
//   acquired    renew                                         acquired, with a new deadline
//   archiving   the dead letters are written or given up      archived
//
// Acquisitions and renewals are not stored, so records that were acquired before a load are delivered again as if they
// were new. As in Kafka, the start offset moves after a write, so the stored one is one write behind.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "broker/share_fetch/partition/window_state.h"

namespace cordwood::broker::share_fetch {

struct Grant;

class Window {
 public:
  // Fails with Errc::corrupt if the batches overlap, precede `start_offset` or have an unknown state.
  static Result<Window> load(Offset start_offset, std::vector<share_state::StateBatch> batches,
                             const WindowLimits& limits);

  void set_limits(const WindowLimits& limits);

  // These are described in share_partition.h.
  std::optional<Offset> next_fetch_offset();
  Acquired acquire(const AcquireRequest& request, MonotonicNs now);
  void move_log_start(Offset log_start_offset);
  WindowSnapshot snapshot() const;

  struct Outcome {
    Status status;
    bool needs_write = false;  // the change is confirmed by the next write
  };
  Outcome acknowledge(std::string_view member_id, std::span<const Acknowledgement> batches, MonotonicNs now);
  Outcome release(std::string_view member_id);

  // Releases the records whose locks have timed out, and returns their number. This is never rolled back.
  std::int64_t expire_locks(MonotonicNs now);
  // No lock times out before this. It is exact after expire_locks(), and may be too early otherwise.
  std::optional<MonotonicNs> lock_deadline() const { return lock_deadline_; }

  bool has_unwritten_changes() const { return has_queued_ranges_ || !timed_out_.empty(); }
  // Returns the change to store, without its epochs.
  share_state::PartitionState take_write();
  enum class WriteResult : std::uint8_t { stored, failed };
  // After a failure, members hold their records again. Records that were archived without a member are queued again.
  void finish_write(WriteResult result);
  // Rolls back the changes of members that take_write() has not handed out yet.
  void cancel_queued_changes() { roll_back(WriteProgress::queued); }

  // Returns the records that have durably become `archiving` since the last call.
  std::vector<DeadLetters> take_dead_letters() { return std::exchange(dead_letters_, {}); }
  void finish_dead_letters(std::span<const DeadLetters> letters);

  // Returns whether a fetch that found nothing before the last call may succeed now, without new records in the log.
  bool take_wakeup() { return std::exchange(has_wakeup_, false); }

  const WindowState& state() const { return state_; }

 private:
  Window(Offset start_offset, const WindowLimits& limits) : state_{.start = start_offset}, limits_(limits) {}

  std::optional<Offset> first_acquirable_offset() const;
  bool is_full() const { return state_.in_flight() >= limits_.max_record_locks; }
  std::int64_t delivery_complete_count() const;

  void apply(const Grant& grant, const Delivery& lock);
  void skip_aborted(const AcquireRequest& request, Acquired& acquired);
  void archive_available(Offset first, Offset last);
  void set_unread_from(Offset offset, Offset loaded_last);
  void give_up(Delivery& delivery, DeadLetterCause cause) const;
  void give_back(Range& range) const;
  void queue(Delivery& delivery);
  void roll_back(WriteProgress progress);
  void note_available();
  MonotonicNs start_lock(MonotonicNs now);
  void note_lock(MonotonicNs deadline);
  void advance_start();

  WindowState state_;
  WindowLimits limits_;
  std::vector<share_state::StateBatch>
      timed_out_;  // these are available at once, so their ranges cannot stand for them
  std::vector<DeadLetters> dead_letters_;
  std::shared_ptr<const std::string> last_owner_;  // saves an allocation when one member keeps fetching
  std::optional<MonotonicNs> lock_deadline_;
  bool may_have_acquirable_ = false;  // saves next_fetch_offset() the search
  bool has_queued_ranges_ = false;
  bool has_wakeup_ = false;
};

}  // namespace cordwood::broker::share_fetch
