#include "broker/handlers/fetch_memory.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "broker/broker.h"
#include "broker/handlers/scratch.h"
#include "broker/replication/delayed_operation.h"
#include "broker/request_meter.h"

namespace cordwood::broker {
namespace {

// The partition's entry in the plan, its result, and its waiter or its part of the response.
constexpr std::int64_t kFetchBytesPerPartition = 448;
constexpr DurationMs kFetchAdmissionInterval{5};

class DelayedAdmission final : public DelayedOperation {
 public:
  DelayedAdmission(Broker& broker, Exchange exchange, std::size_t partitions, AdmittedFetch then)
      : DelayedOperation(broker.delayed_operations(), exchange.peer()),
        broker_(broker),
        exchange_(std::move(exchange)),
        partitions_(partitions),
        then_(std::move(then)) {}

 private:
  bool is_ready() override {
    memory_ = broker_.scratch().fetch_memory->reserve_for_reading(partitions_);
    if (!memory_) set_deadline(broker_.clock().monotonic() + to_ns(kFetchAdmissionInterval));
    return memory_.has_value();
  }

  bool on_deadline() override { return false; }

  void on_complete(Completion completion) override {
    if (completion != Completion::ready) return exchange_.close("its fetch was still waiting for memory");
    const MeteredWork work(exchange_.meter());
    then_(broker_, std::move(exchange_), *std::move(memory_));
  }

  Broker& broker_;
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

void wait_for_fetch_memory(Broker& broker, Exchange exchange, std::size_t partitions, AdmittedFetch then) {
  std::make_shared<DelayedAdmission>(broker, std::move(exchange), partitions, std::move(then))->start();
}

}  // namespace cordwood::broker
