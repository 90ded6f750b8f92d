#include "storage/segment/open_files.h"

#include <algorithm>
#include <cerrno>
#include <utility>

namespace cordwood::storage {

bool is_out_of_descriptors(const Error& error) {
  return error.sys_errno == EMFILE || error.sys_errno == ENFILE || error.sys_errno == ENOMEM;
}

void OpenFiles::take_out(std::size_t place) {
  ring_[place] = std::move(ring_.back());
  ring_.pop_back();
}

std::shared_ptr<OpenFiles::Holder> OpenFiles::pick(Visit visit) {
  // Where nearly all hold unsynced records, looking at every one for the few that do not costs more than an fsync.
  constexpr std::size_t kPatience = 64;
  std::size_t first_unsynced = ring_.size();
  const std::size_t steps = std::min(2 * ring_.size(), kPatience);
  for (std::size_t step = 0; step < steps; ++step, ++hand_) {
    if (hand_ >= ring_.size()) hand_ = 0;
    std::shared_ptr<Holder> holder = ring_[hand_].lock();
    if (!holder) {
      take_out(hand_);
      return nullptr;
    }
    if (holder->take_used() && visit == Visit::spare_used) continue;
    if (holder->has_unsynced()) {
      if (first_unsynced == ring_.size()) first_unsynced = hand_;
      continue;
    }
    take_out(hand_);
    return holder;
  }
  if (first_unsynced == ring_.size()) return nullptr;
  std::shared_ptr<Holder> holder = ring_[first_unsynced].lock();
  take_out(first_unsynced);
  return holder;
}

bool OpenFiles::close(const std::shared_ptr<Holder>& holder) {
  if (holder->close_files()) return true;
  MutexLock lock(mu_);
  ring_.push_back(holder);
  ++hand_;  // which may stand at the end, and would pick it again
  return false;
}

std::size_t OpenFiles::used() const {
  return ring_.size() + entering_ + kept_.size() + second_files_.load(std::memory_order_relaxed);
}

void OpenFiles::forget_released() {
  std::erase_if(kept_, [](const std::weak_ptr<Holder>& holder) { return holder.expired(); });
}

void OpenFiles::close_excess() {
  // The bound is exceeded if nothing can be closed. If all segments are in constant use, the last rounds take any.
  constexpr int kRounds = 6;
  for (int round = 0; round < kRounds; ++round) {
    std::shared_ptr<Holder> victim;
    {
      MutexLock lock(mu_);
      if (used() + lent_ > at_most_) forget_released();
      if (used() + lent_ <= at_most_) return;
      victim = pick(round < kRounds / 2 ? Visit::spare_used : Visit::take_any);
    }
    if (victim) close(victim);
  }
}

// The holder enters the ring last, so that it is not closed to make space for itself.
void OpenFiles::opened(std::weak_ptr<Holder> holder) {
  {
    MutexLock lock(mu_);
    ++entering_;
  }
  close_excess();
  MutexLock lock(mu_);
  --entering_;
  ring_.push_back(std::move(holder));
}

void OpenFiles::opened_second_file() {
  second_files_.fetch_add(1, std::memory_order_relaxed);
  close_excess();
}

void OpenFiles::keep(std::weak_ptr<Holder> holder) {
  std::shared_ptr<Holder> oldest;
  {
    MutexLock lock(mu_);
    kept_.push_back(std::move(holder));
    const std::size_t max_kept = std::max<std::size_t>(1, (at_most_ - lent_) / 4);
    if (kept_.size() > max_kept) forget_released();
    if (kept_.size() <= max_kept) return;
    oldest = kept_.front().lock();
    kept_.pop_front();
  }
  if (oldest) oldest->close_files();
}

std::size_t OpenFiles::lend(std::size_t wanted) {
  MutexLock lock(mu_);
  const std::size_t unused = at_most_ - std::min(at_most_, used());
  lent_ = std::min(wanted, std::max(lent_, std::min(unused, at_most_ / 4 * 3)));
  return lent_;
}

bool OpenFiles::make_room() {
  std::size_t wanted = 0;
  {
    MutexLock lock(mu_);
    wanted = std::max<std::size_t>(1, ring_.size() / 8);
  }
  bool closed_any = false;
  for (std::size_t i = 0; i < wanted; ++i) {
    std::shared_ptr<Holder> victim;
    {
      MutexLock lock(mu_);
      if (ring_.empty()) break;
      victim = pick(Visit::take_any);
    }
    if (!victim || close(victim)) closed_any = true;
  }
  return closed_any;
}

void OpenFiles::close_idle(std::size_t at_most_syncs) {
  std::vector<std::shared_ptr<Holder>> idle;
  std::size_t syncs = 0;
  {
    MutexLock lock(mu_);
    forget_released();
    for (std::size_t i = 0; i < ring_.size();) {
      std::shared_ptr<Holder> holder = ring_[i].lock();
      if (holder && (holder->take_used() || (holder->has_unsynced() && ++syncs > at_most_syncs))) {
        ++i;
        continue;
      }
      take_out(i);
      if (holder) idle.push_back(std::move(holder));
    }
  }
  for (const auto& holder : idle) close(holder);
}

std::size_t OpenFiles::count() const {
  MutexLock lock(mu_);
  return ring_.size();
}

}  // namespace cordwood::storage
