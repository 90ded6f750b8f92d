// The current QuotaTable. Each thread reads it through one of several slots, so that readers do not contend.
//
// Thread safety: safe for all threads.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <thread>

#include "base/mutex.h"
#include "broker/security/quotas/quota_table.h"

namespace cordwood::broker {

class PublishedQuotaTable {
 public:
  void publish(const std::shared_ptr<const QuotaTable>& table) {
    for (Slot& slot : slots_) {
      std::shared_ptr<const QuotaTable> previous = table;
      const MutexLock lock(slot.mu);
      slot.table.swap(previous);
    }
  }

  std::optional<AppliedQuota> find(QuotaType type, std::string_view user, std::string_view client_id) const {
    Slot& slot = slots_.at(std::hash<std::thread::id>()(std::this_thread::get_id()) % slots_.size());
    const MutexLock lock(slot.mu);
    return slot.table ? slot.table->find(type, user, client_id) : std::nullopt;
  }

 private:
  static constexpr std::size_t kSlotCount = 64;
  static constexpr std::size_t kCacheLineBytes = 64;
  struct alignas(kCacheLineBytes) Slot {
    Mutex mu;
    std::shared_ptr<const QuotaTable> table GUARDED_BY(mu);
  };
  mutable std::array<Slot, kSlotCount> slots_;
};

}  // namespace cordwood::broker
