// The current QuotaTable. Each thread reads it through a slot of its own, so that readers do not contend.
//
// Thread safety: safe for all threads.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "base/mutex.h"
#include "base/threads/per_thread.h"
#include "broker/security/quotas/quota_table.h"

namespace cordwood::broker {

class PublishedQuotaTable {
 public:
  void publish(const std::shared_ptr<const QuotaTable>& table) {
    slots_.for_each([&table](Slot& slot) {
      std::shared_ptr<const QuotaTable> previous = table;
      const MutexLock lock(slot.mu);
      slot.table.swap(previous);
    });
  }

  std::optional<AppliedQuota> find(QuotaType type, std::string_view user, std::string_view client_id) const {
    Slot& slot = slots_.local();
    const MutexLock lock(slot.mu);
    return slot.table ? slot.table->find(type, user, client_id) : std::nullopt;
  }

 private:
  struct Slot {
    Mutex mu;
    std::shared_ptr<const QuotaTable> table GUARDED_BY(mu);
  };
  mutable PerThread<Slot> slots_;
};

}  // namespace cordwood::broker
