#include "net/byte_budget.h"

#include <utility>

namespace cordwood::net {

ByteCount ByteBudget::used() const {
  ByteCount sum;
  used_.for_each([&](const std::atomic<std::int64_t>& part) { sum.value += part.load(); });
  return sum;
}

ByteBudget::Taken ByteBudget::try_take(ByteCount bytes, const void* taker) {
  MutexLock lock(mu_);
  const bool fits = used() + bytes <= limit_;
  if (!fits && overdraft_ != nullptr && overdraft_ != taker) return Taken::no;
  if (!fits) overdraft_ = taker;
  take(bytes);
  return fits ? Taken::yes : Taken::overdrawn;
}

bool ByteBudget::take_if_available(ByteCount bytes, Rank rank) {
  const MutexLock lock(mu_);
  if (used().value >= limit_for(rank)) return false;
  take(bytes);
  return true;
}

void ByteBudget::give_back(ByteCount bytes) {
  used_.local().fetch_sub(bytes.value);
  if (somebody_waits_.load()) wake_those_with_a_chance();
}

void ByteBudget::end_overdraft(const void* taker) {
  {
    MutexLock lock(mu_);
    if (overdraft_ != taker) return;
    overdraft_ = nullptr;
  }
  wake_those_with_a_chance();
}

void ByteBudget::wait(ByteCount bytes, std::function<void()> wake) { add_waiter({bytes, std::move(wake)}); }

void ByteBudget::wait_until_available(ByteCount bytes, Rank rank, std::function<void()> wake) {
  add_waiter({.bytes = bytes, .wake = std::move(wake), .rank = rank});
}

void ByteBudget::add_waiter(Waiter waiter) {
  {
    MutexLock lock(mu_);
    waiters_.push_back(std::move(waiter));
    somebody_waits_.store(true);
  }
  // What was given back between the failed try_take() and here has woken nobody.
  wake_those_with_a_chance();
}

void ByteBudget::forget_waiters() {
  std::vector<Waiter> forgotten;  // destroyed after the lock
  MutexLock lock(mu_);
  std::swap(forgotten, waiters_);
  somebody_waits_.store(false);
}

void ByteBudget::wake_those_with_a_chance() {
  std::vector<Waiter> chosen;
  {
    MutexLock lock(mu_);
    std::int64_t used = this->used().value;
    bool overdraft_free = overdraft_ == nullptr;
    std::erase_if(waiters_, [&](Waiter& waiter) {
      bool fits = waiter.rank ? used < limit_for(*waiter.rank) : used + waiter.bytes.value <= limit_.value;
      if (!fits && (waiter.rank || !overdraft_free)) return false;
      if (fits) {
        used += waiter.bytes.value;
      } else {
        overdraft_free = false;
      }
      chosen.push_back(std::move(waiter));
      return true;
    });
    somebody_waits_.store(!waiters_.empty());
  }
  for (auto& waiter : chosen) waiter.wake();
}

}  // namespace cordwood::net
