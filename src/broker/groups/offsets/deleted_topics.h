// The topics whose deletion this broker has seen most recently.
//
// A coordinator may fail before it has deleted a topic's offsets, so its successor looks for them. A topic that is
// merely missing from the metadata proves nothing, because the previous coordinator may have had newer metadata. Thread
// safety: safe for all threads.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "base/uuid.h"

namespace cordwood::broker::groups {

class DeletedTopics {
 public:
  static constexpr std::size_t kMaxTopics = 10'000;

  void add(const std::string& name, Uuid id) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    if (!ids_.insert_or_assign(name, id).second) return;
    order_.push_back(name);
    if (order_.size() <= kMaxTopics) return;
    ids_.erase(order_.front());
    order_.pop_front();
  }

  // The id of the last deleted topic of this name.
  std::optional<Uuid> find(const std::string& name) const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    const auto found = ids_.find(name);
    return found == ids_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  mutable Mutex mu_;
  std::map<std::string, Uuid> ids_ GUARDED_BY(mu_);
  std::deque<std::string> order_ GUARDED_BY(mu_);  // the keys of ids_, oldest first
};

}  // namespace cordwood::broker::groups
