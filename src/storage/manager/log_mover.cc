#include "storage/manager/log_mover.h"

#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "storage/segment/segment.h"

namespace cordwood::storage {
namespace {

constexpr ByteCount kStep{1 * MiB};
constexpr std::size_t kLongestName = 255;
// With more moves than this, a copy is closed after each step. Moves take turns, so each would hold a descriptor.
constexpr std::size_t kMaxOpenCopies = 8;

}  // namespace

LogMover::LogMover(LogEnvironment environment, LogManager& logs, Moved moved)
    : LogMover(std::move(environment), logs, std::move(moved), Options()) {}

LogMover::LogMover(LogEnvironment environment, LogManager& logs, Moved moved, Options options)
    : env_(std::move(environment)), logs_(logs), moved_(std::move(moved)), options_(std::move(options)) {}

LogMover::~LogMover() { stop(); }

Result<void> LogMover::move(const TopicPartition& partition, std::size_t directory) {
  const std::vector<LogDirectory> directories = logs_.directories();
  const std::optional<Uuid> present = logs_.directory_of(partition);
  if (!present) return Error{Errc::not_found, fmt::format("this broker has no log for {}", partition.to_string())};
  const std::string name = fmt::format("{}.{}-future", partition.to_string(), Uuid::random(*env_.random).to_hex());
  if (name.size() > kLongestName) return Error{Errc::limit, fmt::format("the directory name {} is too long", name)};
  MutexLock lock(mu_);
  if (stopping_) return Error{Errc::closed, "the broker is shutting down"};
  for (const auto& move : moves_) {
    if (move->partition != partition || move->given_up) continue;
    if (move->directory == directory) return {};
    move->given_up = true;
  }
  if (directories[directory].id != *present) begin(partition, directory, io::join(directories[directory].path, name));
  wake();
  return {};
}

void LogMover::go_on(const std::vector<LogManager::UnfinishedMove>& moves) {
  MutexLock lock(mu_);
  for (const LogManager::UnfinishedMove& move : moves) begin(move.partition, move.to, move.future);
  wake();
}

void LogMover::begin(const TopicPartition& partition, std::size_t directory, io::Path future) {
  auto move = std::make_shared<Move>();
  move->partition = partition;
  move->directory = directory;
  move->copy.directory = std::move(future);
  moves_.push_back(std::move(move));
  if (thread_ || options_.executor != nullptr) return;
  thread_.emplace([this] { work(); });
  ::pthread_setname_np(thread_->native_handle(), "log-mover");
}

void LogMover::wake() {
  wake_.notify_all();
  if (options_.executor == nullptr || is_turn_posted_ || stopping_) return;
  if (std::ranges::none_of(moves_, &Move::may_advance)) return;
  is_turn_posted_ = true;
  options_.executor->schedule(env_.clock->monotonic() + pause(), [this] {
    take_turn();
    MutexLock lock(mu_);
    is_turn_posted_ = false;
    wake();
  });
}

void LogMover::work() {
  while (true) {
    {
      MutexLock lock(mu_);
      wake_.wait(mu_, [&]() REQUIRES(mu_) { return stopping_ || std::ranges::any_of(moves_, &Move::may_advance); });
      if (stopping_) return;
      if (const DurationNs delay = pause(); delay > DurationNs{0}) wake_.wait_for(mu_, std::chrono::nanoseconds(delay.value));
    }
    take_turn();
  }
}

void LogMover::set_max_rate(std::optional<std::int64_t> bytes_per_second) {
  MutexLock lock(mu_);
  if (std::exchange(max_rate_, bytes_per_second) != bytes_per_second) throttled_until_ = MonotonicNs{0};
}

DurationNs LogMover::pause() const {
  // A cancelled move copies nothing.
  if (!max_rate_ || std::ranges::any_of(moves_, &Move::given_up)) return {0};
  return std::clamp(throttled_until_ - env_.clock->monotonic(), DurationNs{0}, to_ns(DurationMs{100}));
}

void LogMover::throttle(ByteCount copied) {
  if (!max_rate_ || copied <= ByteCount{0}) return;
  const DurationNs cost{copied.value * to_ns(DurationMs{1000}).value / std::max<std::int64_t>(*max_rate_, 1)};
  throttled_until_ = std::max(throttled_until_, env_.clock->monotonic()) + cost;
}

void LogMover::take_turn() {
  MutexLock turn(turn_mu_);
  std::shared_ptr<Move> move;
  {
    MutexLock lock(mu_);
    if (stopping_ || std::ranges::none_of(moves_, &Move::may_advance) || pause() > DurationNs{0}) return;
    while (!moves_[turn_ % moves_.size()]->may_advance()) ++turn_;
    const auto cancelled = std::ranges::find_if(moves_, &Move::given_up);
    move = cancelled != moves_.end() ? *cancelled : moves_[turn_++ % moves_.size()];
  }
  if (advance(move)) return;
  {
    MutexLock lock(mu_);
    std::erase(moves_, move);
  }
  if (move->is_announced && !move->has_moved && options_.abandoned) options_.abandoned(move->partition);
}

bool LogMover::request_approval(const std::shared_ptr<Move>& move) {
  if (!options_.announce) return true;
  {
    MutexLock lock(mu_);
    if (move->is_announced) return move->is_approved;
    move->is_announced = true;
  }
  options_.announce(move->partition, logs_.directories()[move->directory].id, [this, weak = std::weak_ptr(move)] {
    MutexLock lock(mu_);
    if (const std::shared_ptr<Move> waiting = weak.lock()) waiting->is_approved = true;
    wake();
  });
  return false;
}

bool LogMover::advance(const std::shared_ptr<Move>& shared_move) {
  Move& move = *shared_move;
  {
    MutexLock lock(mu_);
    if (move.given_up) {
      env_.logger->info("the move of {} was cancelled; deleting the copy {}", move.partition.to_string(),
                        move.copy.directory);
      drop(move);
      return false;
    }
  }
  const std::optional<std::shared_ptr<PartitionLog>> found = find_log(move);
  if (!found) return true;
  const std::shared_ptr<PartitionLog>& log = *found;
  if (!log) {
    drop(move);
    return false;
  }
  const auto step = [&]() -> Result<bool> {
    const ByteCount missing = TRY(log->copy_into(move.copy, kStep));
    ByteCount copied{0};
    std::optional<Offset> reached;
    for (const LogCopy::Part& part : move.copy.parts) {
      copied += part.copied;
      if (!part.is_complete && !reached) reached = part.of->base_offset();
    }
    bool has_many_moves = false;
    {
      MutexLock lock(mu_);
      has_many_moves = moves_.size() > kMaxOpenCopies;
      throttle(std::min(copied - move.copied, kStep));
      move.copied = copied;
      move.lag = missing == ByteCount{0} || !reached ? OffsetDelta{0} : log->log_end_offset() - *reached;
    }
    if (has_many_moves) TRY(close_copy_files(move.copy));
    if (missing > ByteCount{0} || !request_approval(shared_move)) return true;
    Result<void> moved = logs_.relocate(move.partition, move.directory, move.copy);
    // Appends were faster: once more.
    if (!moved && moved.error().code == Errc::limit) return true;
    if (!moved) return moved.error();
    move.has_moved = true;
    moved_(move.partition, logs_.directories()[move.directory].id);
    return false;
  };
  const auto segments = log->segment_list();
  Result<bool> goes_on = step();
  if (goes_on) return *goes_on;
  if (goes_on.error().code == Errc::not_found) log->check_files().has_value();
  // Retention or the cleaner has taken a segment away meanwhile, or a stand-in has replaced a missing one.
  if (goes_on.error().code == Errc::not_found && log->segment_list() != segments) return true;
  if (goes_on.error().code != Errc::closed && logs_.find(move.partition) == log) {
    env_.logger->error("cannot move {} to {}, so it stays in its current directory: {}", move.partition.to_string(),
                       logs_.directories()[move.directory].path, goes_on.error().message());
  }
  // An error names its file: one of the copy speaks of the target's disk.
  if (goes_on.error().code == Errc::io && goes_on.error().what.contains(move.copy.directory)) {
    logs_.mark_offline(logs_.directories()[move.directory].path, goes_on.error());
  }
  drop(move);
  return false;
}

std::optional<std::shared_ptr<PartitionLog>> LogMover::find_log(Move& move) {
  const auto set_waiting = [&](bool waits) {
    MutexLock lock(mu_);
    move.awaits_log = waits;
  };
  // Marked before looking: whoever says then that it is loaded takes the mark away.
  set_waiting(true);
  std::shared_ptr<PartitionLog> log = logs_.find(move.partition);
  if (!log && logs_.is_loading(move.partition)) return std::nullopt;
  // It may have come between the two looks.
  if (!log) log = logs_.find(move.partition);
  set_waiting(false);
  return log;
}

void LogMover::log_loaded(const TopicPartition& partition) {
  MutexLock lock(mu_);
  for (const auto& move : moves_) {
    if (move->partition == partition) move->awaits_log = false;
  }
  wake();
}

void LogMover::drop(Move& move) {
  move.copy.parts.clear();
  if (move.copy.must_stay) return;
  // What cannot be removed is found, and begun anew, by the next start.
  Result<void> removed = mark_unfinished(*env_.fs, move.copy.directory);
  if (removed) removed = env_.fs->remove_directory_tree(move.copy.directory);
  if (!removed) env_.logger->warn("{}", removed.error().message());
}

std::vector<LogMover::Status> LogMover::moves() const {
  std::vector<Status> all;
  MutexLock lock(mu_);
  for (const auto& move : moves_) {
    if (!move->given_up) all.push_back({move->partition, move->directory, move->copied, move->lag, move->is_announced});
  }
  return all;
}

void LogMover::stop() {
  std::optional<std::thread> thread;
  {
    MutexLock lock(mu_);
    stopping_ = true;
    thread.swap(thread_);
    wake_.notify_all();
  }
  if (thread) thread->join();
  // Waits for a turn that runs on the executor.
  const MutexLock turn(turn_mu_);
}

}  // namespace cordwood::storage
