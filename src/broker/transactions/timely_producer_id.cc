#include "broker/transactions/timely_producer_id.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "broker/broker.h"
#include "broker/transactions/producer_ids.h"

namespace cordwood::broker::transactions {
namespace {

constexpr DurationMs kMaxProducerIdWait{1'000};

// The allocator and the deadline race to finish it.
struct ProducerIdWait {
  void finish(std::optional<ProducerId> id) {
    if (!is_finished.exchange(true)) std::exchange(done, nullptr)(id);
  }

  std::function<void(std::optional<ProducerId>)> done;
  std::atomic<bool> is_finished = false;
};

}  // namespace

void allocate_timely_producer_id(Broker& broker, std::function<void(std::optional<ProducerId>)> done) {
  const auto wait = std::make_shared<ProducerIdWait>();
  wait->done = std::move(done);
  broker.producer_ids().allocate(
      [wait](Result<std::int64_t> id) { wait->finish(id ? std::optional(ProducerId{*id}) : std::nullopt); });
  if (wait->is_finished || !broker.is_cluster_member()) return;
  broker.timers().schedule(broker.clock().monotonic() + to_ns(kMaxProducerIdWait), [weak = std::weak_ptr(wait)] {
    if (const std::shared_ptr<ProducerIdWait> late = weak.lock()) late->finish(std::nullopt);
  });
}

}  // namespace cordwood::broker::transactions
