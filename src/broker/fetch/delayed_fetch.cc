#include "broker/fetch/delayed_fetch.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/io_pool.h"
#include "base/mutex.h"
#include "base/threads/spares.h"
#include "broker/fetch/response.h"
#include "broker/replication/delayed_operation.h"
#include "broker/request_meter.h"
#include "broker/tiering/reads/remote_fetch.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

// Offsets that tell, when they differ from those of a reading, that there is something new.
struct Watched {
  Offset high_watermark, last_stable_offset, log_start_offset, log_end_offset;
  bool operator==(const Watched&) const = default;
};

Watched watched(const storage::ReadResult& result) {
  return {result.high_watermark, result.last_stable_offset, result.log_start_offset, result.log_end_offset};
}

Watched watched(const storage::PartitionLog& log) {
  return {log.high_watermark(), log.last_stable_offset(), log.log_start_offset(), log.log_end_offset()};
}

// A fetch from its plan to its response. It goes through these phases:
//
//   1. first_pass: reads all partitions within the limits of the response. If that is enough, it responds.
//   2. waiting: reads again each partition that changes, until there is enough or max_wait_ms have passed.
//   3. collecting: with remote partitions, waits briefly for those of their reads that are still running.
//   4. last_pass: reads all partitions within the limits once more, and responds.
//
// A read that may wait for the disk goes to the I/O pool, and the phase continues at the same partition when the result
// arrives. As in Kafka, max_wait_ms does not limit the wait for a disk. Only the waiters run outside the event loop.
// A remote read holds up no phase. Its partition has no records until the read has ended, which ends the waiting, and
// remote.fetch.max.wait.ms then takes the place of max_wait_ms.
class DelayedFetch final : public DelayedOperation {
 public:
  DelayedFetch(const FetchDependencies& deps, FetchMemory& pools, Exchange exchange, FetchPlan plan, FetchParams params,
               MemoryReservation memory)
      : DelayedOperation(deps.delayed_operations, exchange.peer()),
        deps_(deps),
        pools_(pools),
        exchange_(std::move(exchange)),
        plan_(std::move(plan)),
        params_(std::move(params)),
        memory_(std::move(memory)) {
    begin_pass(Phase::first_pass);
  }
  ~DelayedFetch() override {
    for (FetchReading& reading : readings_) keep_spare(reading.result.aborted);
    recycle(plan_.partitions);
  }
  DelayedFetch(const DelayedFetch&) = delete;
  DelayedFetch& operator=(const DelayedFetch&) = delete;

 private:
  enum class Phase { first_pass, waiting, collecting, last_pass };

  struct Waiter {
    std::shared_ptr<Partition> partition;  // null for a resumed partition that has not been read yet
    Partition::WaiterId id = 0;
  };

  // The result of a read on the I/O pool, and what it was made for.
  struct DiskRead {
    std::shared_ptr<Partition> partition;
    bool has_divergence = false;
    Result<storage::ReadResult> result;
  };

  std::size_t count() const { return plan_.partitions.size(); }

  bool is_ready() override {
    if (is_reading_disk_) return false;
    const MeteredWork work(exchange_.meter());
    if (phase_ == Phase::first_pass) {
      if (!continue_pass()) return false;
      if (!awaits_remote_read()) {
        if (params_.max_wait_ms <= 0 || (plan_.partitions.empty() && !plan_.has_idle) || is_enough()) return true;
      } else if (is_enough()) {
        phase_ = Phase::collecting;
      }
    }
    if (phase_ == Phase::first_pass) {
      if (!reserve_for_waiting()) return true;
      begin_waiting();
    }
    if (phase_ == Phase::waiting) {
      if (!is_overdue_ && !(remote_ && remote_->has_news()) && !watch_resumed() && !read_changed()) return false;
      phase_ = Phase::collecting;
    }
    if (phase_ == Phase::collecting) {
      if (remote_ && !is_overdue_ && wait_for_other_remote_reads()) return false;
      begin_pass(Phase::last_pass);
    }
    return continue_pass();
  }

  bool on_deadline() override {
    is_overdue_ = true;
    return false;
  }

  void on_complete(Completion completion) override {
    const MeteredWork work(exchange_.meter());
    if (completion == Completion::disconnected) {
      remove_waiters();
      return exchange_.close("disconnected");
    }
    if (completion == Completion::shut_down) {
      may_use_pool_ = false;
      begin_pass(Phase::last_pass);
      continue_pass();
    }
    if (remote_) remote_->finish();
    respond_to_fetch(deps_, exchange_, params_, plan_, readings_);
  }

  void begin_pass(Phase phase) {
    remove_waiters();
    if (phase == Phase::last_pass && plan_.has_idle) {
      FetchSessionCache::add_resumed(plan_);
      std::ranges::sort(plan_.partitions, {}, &FetchPartition::rank);
    }
    readings_.resize(count());
    phase_ = phase;
    next_ = 0;
    budget_ = {ByteCount{params_.max_bytes}, true};
    disk_read_.reset();
  }

  // Reads the partitions in order within the limits of the whole response. The first one with data may exceed them, so
  // that a batch larger than the limits gets through. Returns false if it must wait for the I/O pool.
  bool continue_pass() {
    for (; next_ < count(); ++next_) {
      if (!read(next_, budget_)) return false;
      const std::int64_t bytes = readings_[next_].bytes();
      if (bytes > 0) budget_ = {ByteCount{std::max<std::int64_t>(0, budget_.max_bytes.value - bytes)}, false};
    }
    return true;
  }

  // Fills readings_[i]. Returns false if the read went to the I/O pool; the caller then repeats the call when the
  // result has arrived. The checks run again too, so a partition that was deleted meanwhile gets its proper error.
  bool read(std::size_t i, FetchBudget budget) {
    const FetchPartition& asked = plan_.partitions[i];
    FetchReading& reading = readings_[i];
    keep_spare(reading.result.aborted);
    reading = {};
    const std::unique_ptr<DiskRead> disk_read = std::move(disk_read_);
    const auto options = prepare_fetch_read(deps_, exchange_, params_.reader, asked, budget, reading);
    if (!options) return true;
    const auto finish = [&](Result<storage::ReadResult> result) {
      if (!result && result.error().code == Errc::out_of_range &&
          reading.partition->log()->tiering().is_only_remote(options->from)) [[unlikely]] {
        read_remotely(asked, *options, reading);
        return true;
      }
      finish_fetch_read(asked, options->limit, std::move(result), reading);
      // Had the leadership ended before the read, the follower could get records of another leader.
      // And a log that was deleted during the read is no storage error.
      if (params_.reader.is_follower() || reading.error == ErrorCode::KAFKA_STORAGE_ERROR) {
        const ErrorCode error = check_fetch_role(*reading.partition, params_.reader, asked);
        if (error != ErrorCode::NONE) reading = {.error = error, .partition = reading.partition};
      }
      return true;
    };
    if (disk_read && disk_read->partition == reading.partition &&
        disk_read->has_divergence == reading.divergence.has_value()) {
      return finish(std::move(disk_read->result));
    }
    const storage::PartitionLog& log = *reading.partition->log();
    storage::ReadResult result;
    if (params_.reader.read_committed) result.aborted = take_spare<std::vector<storage::AbortedTransaction>>();
    const Result<bool> is_cached = log.read_if_cached(*options, result);
    if (result.aborted.empty()) keep_spare(result.aborted);
    if (!is_cached) {
      deps_.failures.report(log, is_cached.error());
      return finish(is_cached.error());
    }
    if (*is_cached) return finish(std::move(result));
    if (may_use_pool_ && read_on_pool(reading, *options)) return false;
    // The broker is shutting down.
    return finish(offsets_only(log));
  }

  void read_remotely(const FetchPartition& asked, const storage::ReadOptions& options, FetchReading& reading) {
    reading.is_remote = true;
    reading.result = offsets_only(*reading.partition->log());
    if (params_.reader.is_follower() || params_.reader.is_repairing) {
      reading.error = ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE;
      return;
    }
    if (deps_.remote_reads == nullptr) {
      reading.error = ErrorCode::REPLICA_NOT_AVAILABLE;
      return;
    }
    const ByteCount max_bytes{params_.max_bytes};
    if (!remote_) remote_ = std::make_unique<tiering::RemoteFetch>(*deps_.remote_reads, max_bytes, waker());
    tiering::RemoteRecords records =
        remote_->read(reading.partition, options, std::min(max_bytes, ByteCount{asked.max_bytes}));
    reading.error = records.error;
    reading.result.range = std::move(records.result.range);
    reading.result.aborted = std::move(records.result.aborted);
    reading.in_closed_segment = records.result.in_older_segment;
  }

  bool awaits_remote_read() const { return remote_ && remote_->is_waiting(); }

  // Returns false if the response should leave without them.
  bool wait_for_other_remote_reads() {
    using Partitions = tiering::RemoteFetch::Partitions;
    const bool has_local = plan_.has_idle || !std::ranges::all_of(readings_, &FetchReading::is_remote);
    const auto until = remote_->worth_waiting_until(has_local ? Partitions::some_local : Partitions::all_remote);
    if (until) set_deadline(*until);
    return until.has_value();
  }

  // Returns false if the pool has stopped.
  bool read_on_pool(const FetchReading& reading, const storage::ReadOptions& options) {
    // The task may outlive this fetch, so it uses `this` only on the loop, after locking `weak`.
    auto task = [this, weak = weak_from_this(), &deps = deps_, &loop = loop(), partition = reading.partition,
                 has_divergence = reading.divergence.has_value(), options, meter = exchange_.meter()] {
      if (weak.expired()) return;
      const MeteredWork work(meter);
      DiskRead done{partition, has_divergence, read_from_disk(deps, *partition->log(), options)};
      loop.post([this, weak, done = std::move(done)]() mutable {
        const auto alive = weak.lock();
        if (!alive) return;
        disk_read_ = std::make_unique<DiskRead>(std::move(done));
        is_reading_disk_ = false;
        check();
      });
    };
    is_reading_disk_ = deps_.env.io_pool.post(reading.partition->read_lane(), std::move(task));
    return is_reading_disk_;
  }

  bool is_enough() const {
    std::int64_t bytes = 0;
    for (const FetchReading& reading : readings_) {
      if (reading.is_due()) return true;
      bytes += reading.bytes();
    }
    return bytes >= params_.min_bytes;
  }

  // Without that memory the response leaves at once. A pause then keeps the client from polling in a tight loop.
  bool reserve_for_waiting() {
    constexpr std::int64_t kMaxPauseMs = 100;
    // The plan decides, because an incremental fetch can have many partitions that its request does not list.
    if (params_.reader.is_follower()) return true;
    std::optional<MemoryReservation> memory = pools_.reserve_for_waiting(count());
    if (!memory) {
      exchange_.throttle({std::min(params_.max_wait_ms, kMaxPauseMs)});
      return false;
    }
    memory_ = *std::move(memory);
    return true;
  }

  void begin_waiting() {
    // A long poll must not hold the memory for requests.
    exchange_.release_frame();
    phase_ = Phase::waiting;
    waiters_.resize(count());
    for (std::size_t i = 0; i < count(); ++i) watch_since_read(i);
    set_deadline(awaits_remote_read() ? remote_->deadline()
                                      : deps_.env.clock.monotonic() + to_ns(DurationMs{params_.max_wait_ms}));
  }

  // Takes in the partitions of the session that are no longer idle. Returns whether that makes the response due.
  bool watch_resumed() {
    if (!plan_.has_idle) return false;
    // The request for a wake-up comes first, so that no partition is resumed unnoticed in between.
    FetchSessionCache::on_resumed(plan_, waker());
    if (!FetchSessionCache::add_resumed(plan_)) return false;
    // A follower's partition was resumed for records, a new log start or a new role.
    if (params_.reader.is_follower()) return true;
    for (std::size_t i = waiters_.size(); i < count(); ++i) unread_.push_back(i);
    readings_.resize(count());
    waiters_.resize(count());
    return false;
  }

  // Makes sure that a change after the latest read of the partition is noticed.
  void watch_since_read(std::size_t i) {
    const std::shared_ptr<Partition>& partition = readings_[i].partition;
    const FetchPartition& asked = plan_.partitions[i];
    const bool is_follower = params_.reader.is_follower();
    PartitionChanges interest{.log_end = is_follower,
                              .high_watermark = !is_follower || asked.high_watermark != kNoFollowerHighWatermark};
    // New records mean nothing to a reader of the remote tier, but a new log start or role does.
    if (readings_[i].is_remote) interest = {.low_watermark = true};
    const auto report = [this, i] { note_change(i); };
    waiters_[i] = {partition, partition->add_waiter(interest, BoundFunction::weak(weak_from_this(), report))};
    // The waiter does not report a change that came before it.
    if (check_fetch_role(*partition, params_.reader, asked) != ErrorCode::NONE ||
        watched(*partition->log()) != watched(readings_[i].result)) {
      note_change(i);
    }
  }

  // Runs on any thread, possibly after the waiter was removed.
  void note_change(std::size_t i) {
    {
      MutexLock lock(changed_mu_);
      changed_.push_back(i);
    }
    wake();
  }

  static void remove_waiter(const Waiter& waiter) {
    if (waiter.partition) waiter.partition->remove_waiter(waiter.id);
  }

  void remove_waiters() {
    for (const Waiter& waiter : waiters_) remove_waiter(waiter);
    waiters_.clear();
  }

  // Reads the partitions that changed, each as if it were alone. Returns whether it is time for the last pass.
  bool read_changed() {
    {
      MutexLock lock(changed_mu_);
      unread_.insert(unread_.end(), changed_.begin(), changed_.end());
      changed_.clear();
    }
    if (disk_read_ && read_alone(next_)) return true;
    while (!unread_.empty() && !is_reading_disk_) {
      const std::size_t i = unread_.back();
      unread_.pop_back();
      if (has_news(i) || read_alone(i)) return true;
    }
    return !is_reading_disk_ && is_enough();
  }

  // Whether the response is due, as far as the offsets of a partition that changed tell without a read.
  bool has_news(std::size_t i) const {
    if (!waiters_[i].partition) return false;
    const storage::PartitionLog& log = *waiters_[i].partition->log();
    const FetchReader& reader = params_.reader;
    // DeleteRecords waits until the follower has heard of the new start.
    if (reader.is_follower() && log.log_start_offset() > readings_[i].result.log_start_offset) return true;
    if (params_.min_bytes > 1 || readings_[i].is_throttled || readings_[i].is_remote) return false;
    const Offset visible_end = reader.is_follower()    ? log.log_end_offset()
                               : reader.read_committed ? log.last_stable_offset()
                                                       : log.high_watermark();
    return visible_end.value > plan_.partitions[i].fetch_offset;
  }

  // Returns whether this partition alone makes the response due. Otherwise it is watched again, once it has been read.
  bool read_alone(std::size_t i) {
    next_ = i;
    if (!read(i, {ByteCount{params_.max_bytes}, true})) return false;
    const FetchReading& reading = readings_[i];
    if (reading.is_due() || reading.bytes() >= params_.min_bytes) return true;
    // Another partition of this name may have replaced the one that has the waiter.
    if (waiters_[i].partition && waiters_[i].partition != reading.partition) return true;
    remove_waiter(waiters_[i]);
    watch_since_read(i);
    return false;
  }

  const FetchDependencies& deps_;
  FetchMemory& pools_;
  Exchange exchange_;
  FetchPlan plan_;
  FetchParams params_;
  MemoryReservation memory_;
  Reused<std::vector<FetchReading>> readings_;  // parallel to plan_.partitions
  Phase phase_ = Phase::first_pass;
  std::size_t next_ = 0;  // the partition that is being read
  FetchBudget budget_;    // for that partition, in a pass
  bool is_overdue_ = false;
  bool may_use_pool_ = true;
  bool is_reading_disk_ = false;
  std::unique_ptr<DiskRead> disk_read_;           // for partition next_, until read() takes it
  std::unique_ptr<tiering::RemoteFetch> remote_;  // null until a partition turns out to be remote

  // For the waiting phase. Partitions are given by their index in the plan.
  Reused<std::vector<Waiter>> waiters_;  // parallel to plan_.partitions
  Reused<std::vector<std::size_t>, Waiter> unread_;
  Mutex changed_mu_;
  Reused<std::vector<std::size_t>, Waiter> changed_ GUARDED_BY(changed_mu_);  // not yet moved to unread_
};

}  // namespace

void run_fetch(const FetchDependencies& deps, FetchMemory& pools, Exchange exchange, FetchPlan plan, FetchParams params,
               MemoryReservation memory) {
  make_shared_reused<DelayedFetch>(deps, pools, std::move(exchange), std::move(plan), std::move(params),
                                   std::move(memory))
      ->start();
}

}  // namespace cordwood::broker
