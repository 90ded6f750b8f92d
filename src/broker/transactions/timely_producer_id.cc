#include "broker/transactions/timely_producer_id.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "broker/common/service_environment.h"
#include "broker/role/cluster_role.h"
#include "broker/transactions/producer_ids.h"

namespace cordwood::broker::transactions {
namespace {

// The allocator and the deadline race to finish it.
struct ProducerIdWait {
  void finish(std::optional<ProducerId> id) {
    if (!is_finished.exchange(true)) std::exchange(done, nullptr)(id);
  }

  std::function<void(std::optional<ProducerId>)> done;
  std::atomic<bool> is_finished = false;
};

}  // namespace

void allocate_producer_id_in_time(const ServiceEnvironment& env, const ClusterRole& role,
                                  ProducerIdAllocator& allocator, std::function<void(std::optional<ProducerId>)> done) {
  const auto wait = std::make_shared<ProducerIdWait>();
  wait->done = std::move(done);
  allocator.allocate(
      [wait](Result<std::int64_t> id) { wait->finish(id ? std::optional(ProducerId{*id}) : std::nullopt); });
  const std::optional<DurationMs> max_wait = role.max_controller_wait();
  if (wait->is_finished || !max_wait) return;
  env.timers.schedule(env.clock.monotonic() + to_ns(*max_wait), [weak = std::weak_ptr(wait)] {
    if (const std::shared_ptr<ProducerIdWait> late = weak.lock()) late->finish(std::nullopt);
  });
}

}  // namespace cordwood::broker::transactions
