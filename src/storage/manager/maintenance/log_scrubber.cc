#include "storage/manager/maintenance/log_scrubber.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "storage/checkpoint_file.h"
#include "storage/health/log_integrity.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// A step keeps the background thread from flushing, so it reads no more than this.
constexpr ByteCount kMaxScrubStep{4 * MiB};
// What looking at a log or opening a segment counts as.
constexpr ByteCount kScrubVisitCost{4 * KiB};
constexpr DurationMs kScrubSaveInterval{10'000};
constexpr DurationMs kMinScrubRest{30'000};
constexpr DurationMs kMaxScrubRest{86'400'000};

}  // namespace

LogScrubber::LogScrubber(LogEnvironment environment, ByteCount bytes_per_second, LogDirectories& directories,
                         const LogRegistry& registry, BackgroundTasks& tasks)
    : env_(std::move(environment)),
      bytes_per_second_(bytes_per_second),
      directories_(directories),
      registry_(registry),
      tasks_(tasks) {}

void LogScrubber::start(DurationMs delay) {
  if (bytes_per_second_ > ByteCount{0}) tasks_.run_after(delay, [this] { step(); });
}

ScrubStatus LogScrubber::status() const {
  ScrubStatus status;
  {
    const MutexLock lock(mu_);
    status = status_;
  }
  std::erase_if(status.corrupt_logs, [&](const auto& entry) { return registry_.find(entry.first) == nullptr; });
  // A segment that has been deleted locally is read from remote storage.
  for (auto& [partition, offsets] : status.corrupt_offsets) {
    if (const std::shared_ptr<PartitionLog> log = registry_.find(partition)) {
      offsets.erase(offsets.begin(), offsets.lower_bound(log->first_segment_base().value_or(Offset{0})));
    }
    if (offsets.empty()) status.corrupt_logs.erase(partition);
  }
  std::erase_if(status.corrupt_offsets, [&](const auto& entry) { return !status.corrupt_logs.contains(entry.first); });
  return status;
}

void LogScrubber::step() {
  if (!is_in_pass_) begin_pass();
  const ByteCount allowed = std::clamp(ByteCount{bytes_per_second_.value / 4}, ByteCount{1}, kMaxScrubStep);
  ByteCount budget = allowed;
  while (budget > ByteCount{0}) {
    if (!advance(budget)) return end_pass();
  }
  if (env_.clock->monotonic() - saved_at_ >= to_ns(kScrubSaveInterval)) save_position();
  // A large batch overdraws the budget, and the pause makes up for that.
  const DurationMs pause{(allowed - budget).value * 1000 / bytes_per_second_.value};
  tasks_.run_after(std::max(pause, DurationMs{1}), [this] { step(); });
}

bool LogScrubber::advance(ByteCount& budget) {
  if (remaining_.empty()) return false;
  const std::shared_ptr<PartitionLog> log = registry_.find(remaining_.back());
  if (!segment_ || !log) {
    budget -= kScrubVisitCost;
    segment_ = log ? SegmentScrub::begin(*env_.fs, *log, next_segment_) : nullptr;
    if (segment_) return true;
    if (log) end_log(*log);
    remaining_.pop_back();
    next_segment_ = Offset{0};
    finding_.reset();
    first_gap_.reset();
    may_have_gaps_ = false;
    return true;
  }
  const SegmentScrub::Progress progress = segment_->check(*log, budget);
  budget -= progress.bytes;
  {
    const MutexLock lock(mu_);
    status_.bytes += static_cast<std::uint64_t>(progress.bytes.value);
  }
  if (progress.fault) {
    report(*log, progress.fault->suspect,
           segment_file_name(segment_->base_offset(), kLogSuffix) + ": " + progress.fault->cause);
  }
  if (progress.is_sound) note_gaps(*log, *segment_);
  if (progress.is_done) next_segment_ = next(std::exchange(segment_, nullptr)->base_offset());
  return true;
}

void LogScrubber::note_gaps(const PartitionLog& log, const SegmentScrub& segment) {
  may_have_gaps_ = may_have_gaps_ || segment.has_inner_gap() || log.config().cleanup_compact;
  const Offset from = std::max({segment.next_offset(), log.log_start_offset(), log.integrity().health().sparse_below});
  if (first_gap_ || segment.is_active() || from >= segment.end_offset()) return;
  first_gap_ = {
      from, fmt::format("{}: offsets {} to {} are missing after it",
                        segment_file_name(segment.base_offset(), kLogSuffix), from, segment.end_offset().value - 1)};
}

void LogScrubber::report(PartitionLog& log, Offset suspect, const std::string& cause) {
  const bool is_watched = log.integrity().is_watched();
  if (is_watched) log.integrity().report_corruption(suspect, cause);
  {
    const MutexLock lock(mu_);
    const bool is_known = status_.corrupt_logs.contains(log.partition());
    if (!is_watched && !finding_) status_.corrupt_logs[log.partition()] = finding_.emplace(cause);
    if (!is_watched && log.tiering().is_tiered()) status_.corrupt_offsets[log.partition()].insert(suspect);
    if (is_known) return;
    ++status_.faults;
  }
  if (is_watched) return;
  if (suspect <= log.tiering().highest_remote_offset()) {
    return env_.logger->warn(
        "{}: the scrubber found corruption in {}. Its remote copy takes its place if that is intact", log.directory(),
        cause);
  }
  env_.logger->error(
      "{}: the scrubber found corruption in {}. No record was changed, and there is no other replica. Restore the "
      "segment from a backup, or run `cordwood verify` and `cordwood repair`",
      log.directory(), cause);
}

void LogScrubber::end_log(PartitionLog& log) {
  if (first_gap_ && !may_have_gaps_ && !log.integrity().is_watched())
    report(log, first_gap_->suspect, first_gap_->cause);
  log.integrity().set_scrubbed_at(env_.clock->now());
  const MutexLock lock(mu_);
  if (finding_) return;
  status_.corrupt_logs.erase(log.partition());
  status_.corrupt_offsets.erase(log.partition());
}

void LogScrubber::begin_pass() {
  is_in_pass_ = true;
  saved_at_ = pass_began_ = env_.clock->monotonic();
  for (const RegisteredLog& entry : registry_.entries()) remaining_.push_back(entry.log->partition());
  std::ranges::sort(remaining_, std::greater<>());
  {
    const MutexLock lock(mu_);
    std::erase_if(status_.corrupt_logs, [&](const auto& entry) { return registry_.find(entry.first) == nullptr; });
    std::erase_if(status_.corrupt_offsets, [&](const auto& entry) { return registry_.find(entry.first) == nullptr; });
    if (status_.passes > 0) return;
  }
  // Without a readable file the pass starts at the first log.
  const auto saved = read_offset_checkpoint(*env_.fs, io::join(directories_.path(0), kScrubCheckpoint));
  if (!saved || saved->empty()) return;
  has_saved_position_ = true;
  const auto& [partition, offset] = *saved->begin();
  while (!remaining_.empty() && remaining_.back() < partition) remaining_.pop_back();
  if (remaining_.empty() || remaining_.back() != partition) return;
  next_segment_ = offset;
  may_have_gaps_ = offset > Offset{0};
}

void LogScrubber::end_pass() {
  is_in_pass_ = false;
  remaining_ = std::vector<TopicPartition>();
  save_position();
  {
    const MutexLock lock(mu_);
    ++status_.passes;
    status_.last_pass_ended = env_.clock->now();
  }
  const DurationMs took{(env_.clock->monotonic() - pass_began_).value / to_ns(DurationMs{1}).value};
  tasks_.run_after(std::clamp(DurationMs{took.value * 10}, kMinScrubRest, kMaxScrubRest), [this] { step(); });
}

// A failure only makes the next start repeat some work.
void LogScrubber::save_position() {
  saved_at_ = env_.clock->monotonic();
  if (directories_.is_offline(0)) return;
  const io::Path path = io::join(directories_.path(0), kScrubCheckpoint);
  if (!remaining_.empty()) {
    has_saved_position_ = true;
    write_offset_checkpoint(*env_.fs, path, {{remaining_.back(), next_segment_}}).has_value();
  } else if (std::exchange(has_saved_position_, false)) {
    env_.fs->remove_file(path).has_value();
  }
}

}  // namespace cordwood::storage
