#include "broker/tiering/reads/kept_reads.h"

#include <utility>

namespace cordwood::broker::tiering {

void RemoteRead::end(RemoteRecords records, MonotonicNs now) {
  records_ = std::move(records);
  ended_ = now;
  is_done_.store(true);
  waiters_.wake_all();
}

std::shared_ptr<RemoteRead> KeptReads::find(const RemoteReadKey& key, ByteCount max_bytes) const {
  const MutexLock lock(mu_);
  const auto found = reads_.find(key);
  return found != reads_.end() && found->second->max_bytes() >= max_bytes ? found->second : nullptr;
}

void KeptReads::add(const std::shared_ptr<RemoteRead>& read) {
  const MutexLock lock(mu_);
  reads_.insert_or_assign(read->key(), read);
}

void KeptReads::remove(const RemoteRead& read) {
  const MutexLock lock(mu_);
  const auto found = reads_.find(read.key());
  if (found != reads_.end() && found->second.get() == &read) reads_.erase(found);
}

bool KeptReads::drop_ended_before(MonotonicNs time) {
  const MutexLock lock(mu_);
  std::erase_if(reads_, [time](const auto& entry) { return entry.second->has_ended_before(time); });
  return !reads_.empty();
}

}  // namespace cordwood::broker::tiering
