// Bounds the memory of fetches with many partitions, which is far more than the size of their requests.
//
// A fetch reserves memory before it is planned, and is delayed until it gets it. If it then has to wait for records, it
// exchanges that for a reservation in a second pool, so that long polls never delay other fetches.
//
// Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "base/resources/memory_budget.h"
#include "base/resources/memory_pool.h"
#include "broker/exchange.h"
#include "broker/fetch/dependencies.h"

namespace cordwood::broker {

class FetchMemory {
 public:
  // A fetch of up to this many partitions reserves nothing, and takes no lock.
  static constexpr std::size_t kFreePartitions = 32;

  explicit FetchMemory(const MemoryBudget& budget);

  // Both return nothing if the pool is too full. An empty pool admits any fetch.
  std::optional<MemoryReservation> reserve_for_reading(std::size_t partitions) {
    return reserve(*reading_, partitions);
  }
  std::optional<MemoryReservation> reserve_for_waiting(std::size_t partitions) {
    return reserve(*waiting_, partitions);
  }

 private:
  static std::optional<MemoryReservation> reserve(MemoryPool& pool, std::size_t partitions);

  std::shared_ptr<MemoryPool> reading_;
  std::shared_ptr<MemoryPool> waiting_;
};

using AdmittedFetch = std::function<void(Exchange, MemoryReservation)>;
// Calls `then` on the event loop once reserve_for_reading() has succeeded, unless the client has gone by then.
void wait_for_fetch_memory(const FetchDependencies& deps, FetchMemory& memory, Exchange exchange,
                           std::size_t partitions, AdmittedFetch then);

}  // namespace cordwood::broker
