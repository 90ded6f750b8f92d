// The stage of the request pipeline that injects faults. It exists only with --faults.
//
// The oldest active rule that matches a request counts a hit and decides what becomes of the request. The other
// requests go on unchanged. Thread safety: safe for all event loops.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/mutex.h"
#include "broker/api/partition_errors.h"
#include "broker/exchange.h"
#include "broker/pipeline/faults/fault_rules.h"

namespace cordwood::broker {

class FaultStage {
 public:
  // The rest of the pipeline. It is called on the event loop of the exchange.
  using Next = std::function<void(Exchange)>;

  // `broker` must outlive the stage.
  FaultStage(Broker& broker, std::shared_ptr<FaultRules> rules, Next next)
      : broker_(broker), rules_(std::move(rules)), next_(std::move(next)) {}

  // Call it on the event loop of the exchange, whose API must be served.
  void handle(Exchange exchange);

  // Once this has returned, a request whose delay ends is closed instead of being passed on. Idempotent.
  void stop();

 private:
  struct Hit {
    std::shared_ptr<FaultRule> rule;
    std::int64_t number = 0;
    PartitionSelector selector;
  };

  std::optional<Hit> count_hit(Exchange& exchange);
  void log_hit(const Hit& hit, const Exchange& exchange) const;
  void resume(Exchange exchange);

  Broker& broker_;
  const std::shared_ptr<FaultRules> rules_;
  const Next next_;
  Mutex resuming_mu_;  // held while a delayed request is passed on, so that stop() can wait for that
  bool is_stopped_ GUARDED_BY(resuming_mu_) = false;
};

}  // namespace cordwood::broker
