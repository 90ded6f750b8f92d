#include "broker/fetch/memory.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "broker/replication/delayed_operation.h"
#include "broker/request_meter.h"

namespace cordwood::broker {
namespace {

// The partition's entry in the plan, its result, and its waiter or its part of the response.
constexpr std::int64_t kFetchBytesPerPartition = 448;
constexpr DurationMs kFetchAdmissionInterval{5};

class DelayedAdmission final : public DelayedOperation {
 public:
  DelayedAdmission(const FetchDependencies& deps, FetchMemory& memory, Exchange exchange, std::size_t partitions,
                   AdmittedFetch then)
      : DelayedOperation(deps.delayed_operations, exchange.peer()),
        deps_(deps),
        pools_(memory),
        exchange_(std::move(exchange)),
        partitions_(partitions),
        then_(std::move(then)) {}

 private:
  bool is_ready() override {
    memory_ = pools_.reserve_for_reading(partitions_);
    if (!memory_) set_deadline(deps_.env.clock.monotonic() + to_ns(kFetchAdmissionInterval));
    return memory_.has_value();
  }

  bool on_deadline() override { return false; }

  void on_complete(Completion completion) override {
    if (completion != Completion::ready) return exchange_.close("its fetch was still waiting for memory");
    const MeteredWork work(exchange_.meter());
    then_(std::move(exchange_), *std::move(memory_));
  }

  const FetchDependencies& deps_;
  FetchMemory& pools_;
  Exchange exchange_;
  const std::size_t partitions_;
  const AdmittedFetch then_;
  std::optional<MemoryReservation> memory_;
};

}  // namespace

FetchMemory::FetchMemory(const MemoryBudget& budget)
    : reading_(std::make_shared<MemoryPool>(ByteCount{budget.sessions().value / 4})),
      waiting_(std::make_shared<MemoryPool>(ByteCount{budget.sessions().value / 4})) {}

std::optional<MemoryReservation> FetchMemory::reserve(MemoryPool& pool, std::size_t partitions) {
  if (partitions <= kFreePartitions) return MemoryReservation();
  const ByteCount bytes{static_cast<std::int64_t>(partitions) * kFetchBytesPerPartition};
  return pool.try_reserve(std::min(bytes, pool.capacity()));
}

void wait_for_fetch_memory(const FetchDependencies& deps, FetchMemory& memory, Exchange exchange,
                           std::size_t partitions, AdmittedFetch then) {
  std::make_shared<DelayedAdmission>(deps, memory, std::move(exchange), partitions, std::move(then))->start();
}

}  // namespace cordwood::broker
