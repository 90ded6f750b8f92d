#include "net/connection_limits.h"

#include <algorithm>
#include <utility>

namespace cordwood::net {

void ConnectionLimits::reconfigure(Settings settings) {
  std::vector<std::function<void()>> waiters;
  {
    MutexLock lock(mu_);
    settings_ = std::move(settings);
    std::swap(waiters, waiters_);
  }
  for (auto& wake : waiters) wake();
}

bool ConnectionLimits::full() const {
  MutexLock lock(mu_);
  return count_ >= settings_.max_connections;
}

ConnectionLimits::Limit ConnectionLimits::reached(const std::string& listener) const {
  const MutexLock lock(mu_);
  if (listener != settings_.exempt_listener && count_ >= settings_.max_connections) return Limit::total;
  const auto limit = settings_.listeners.find(listener);
  const auto entry = by_listener_.find(listener);
  const std::int64_t open = entry == by_listener_.end() ? 0 : entry->second;
  if (limit != settings_.listeners.end() && open >= limit->second) return Limit::listener;
  if (listener != settings_.exempt_listener && count_ >= settings_.affordable) return Limit::memory;
  // The exempt listener takes the descriptor of another listener's connection, which is closed a moment later.
  constexpr std::int64_t kMaxPendingCloses = 8;
  const std::int64_t closable = listener == settings_.exempt_listener ? std::min(count_ - open, kMaxPendingCloses) : 0;
  return claim_descriptors(count_ + 1) + closable > count_ ? Limit::none : Limit::descriptors;
}

std::int64_t ConnectionLimits::claim_descriptors(std::int64_t wanted) const {
  return settings_.claim_descriptors ? settings_.claim_descriptors(wanted) : wanted;
}

bool ConnectionLimits::is_exceeded_by(const std::string& listener) const {
  const MutexLock lock(mu_);
  return listener == settings_.exempt_listener &&
         (count_ > std::min(settings_.max_connections, settings_.affordable) || claim_descriptors(count_) < count_);
}

bool ConnectionLimits::admit(const std::string& address, const std::string& listener) {
  MutexLock lock(mu_);
  std::int64_t& here = by_address_[address];
  const auto own_limit = settings_.overrides.find(address);
  if (here >= (own_limit == settings_.overrides.end() ? settings_.max_connections_per_ip : own_limit->second)) {
    if (here == 0) by_address_.erase(address);
    return false;
  }
  ++here;
  ++by_listener_[listener];
  ++count_;
  return true;
}

void ConnectionLimits::admit_replacement(const std::string& address, const std::string& listener) {
  const MutexLock lock(mu_);
  ++by_address_[address];
  ++by_listener_[listener];
  ++count_;
}

void ConnectionLimits::leave(const std::string& address, const std::string& listener) {
  std::vector<std::function<void()>> waiters;
  {
    MutexLock lock(mu_);
    --count_;
    claim_descriptors(count_);
    --by_listener_[listener];
    auto here = by_address_.find(address);
    if (here != by_address_.end() && --here->second == 0) by_address_.erase(here);
    std::swap(waiters, waiters_);
  }
  for (auto& wake : waiters) wake();
}

void ConnectionLimits::when_one_leaves(std::function<void()> wake) {
  MutexLock lock(mu_);
  waiters_.push_back(std::move(wake));
}

std::int64_t ConnectionLimits::count() const {
  MutexLock lock(mu_);
  return count_;
}

std::int64_t ConnectionLimits::count(const std::string& listener) const {
  MutexLock lock(mu_);
  const auto found = by_listener_.find(listener);
  return found == by_listener_.end() ? 0 : found->second;
}

std::size_t ConnectionLimits::max_delayed_closes() const {
  const MutexLock lock(mu_);
  return settings_.max_delayed_closes;
}

}  // namespace cordwood::net
