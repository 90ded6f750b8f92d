#include "net/admission/pending_logins.h"

#include <sys/resource.h>

#include <algorithm>

namespace cordwood::net {

std::size_t PendingLogins::default_capacity() {
  constexpr rlim_t kMaxCapacity = 4096;
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return kMaxCapacity;
  return std::clamp<rlim_t>(files.rlim_cur / 4, 1, kMaxCapacity);
}

void PendingLogins::add(std::uint64_t id, Login login) {
  const MutexLock lock(mu_);
  logins_.emplace(id, std::move(login));
}

void PendingLogins::remove(std::uint64_t id) {
  const MutexLock lock(mu_);
  logins_.erase(id);
}

bool PendingLogins::is_full() const {
  const MutexLock lock(mu_);
  return logins_.size() >= capacity_;
}

PendingLogins::Eviction PendingLogins::evict_oldest(Filter filter, MonotonicNs started_by) {
  std::uint64_t id = 0;
  {
    const MutexLock lock(mu_);
    const auto oldest = std::ranges::find_if(logins_, [&](const auto& entry) {
      return (filter.listener.empty() || entry.second.listener == filter.listener) &&
             (filter.address.empty() || entry.second.address == filter.address);
    });
    if (oldest == logins_.end()) return Eviction::no_match;
    if (oldest->second.started > started_by) return Eviction::too_recent;
    id = oldest->first;
    logins_.erase(oldest);
  }
  close_(id);
  return Eviction::evicted;
}

}  // namespace cordwood::net
