#include "broker/pipeline/faults/held_request.h"

#include <algorithm>
#include <utility>

#include "broker/broker.h"
#include "broker/replication/delayed_operation.h"

namespace cordwood::broker {
namespace {

// The rules outlive the brokers and their event loops, so a removal wakes nobody. A held request looks for it.
constexpr DurationMs kFaultRemovalCheckInterval{10};

class FaultDelay final : public DelayedOperation {
 public:
  struct Held {
    Exchange exchange;
    std::shared_ptr<const FaultRule> rule;
    std::function<void(Exchange)> resume;
    MonotonicNs until;
    bool is_disconnected = false;
  };

  static void begin(Broker& broker, Held held) {
    const auto delay = std::make_shared<FaultDelay>(broker, std::move(held));
    delay->schedule_check();
    delay->wait();
  }

  FaultDelay(Broker& broker, Held held)
      : DelayedOperation(broker.delayed_operations(), held.exchange.peer()), broker_(broker), held_(std::move(held)) {}

 private:
  void schedule_check() {
    set_deadline(std::min(held_.until, broker_.clock().monotonic() + to_ns(kFaultRemovalCheckInterval)));
  }

  bool is_ready() override { return broker_.clock().monotonic() >= held_.until || held_.rule->state().is_removed; }

  bool on_deadline() override {
    if (!is_ready()) schedule_check();
    return false;
  }

  void on_complete(Completion completion) override {
    if (completion == Completion::shut_down) return held_.exchange.close("the broker is shutting down");
    if (completion == Completion::disconnected) {
      held_.is_disconnected = true;
      return begin(broker_, std::move(held_));
    }
    const auto peer = held_.exchange.peer_ptr();
    held_.resume(std::move(held_.exchange));
    // The handler may have begun to wait or opened a session, and nobody else would end that.
    if (held_.is_disconnected) broker_.disconnected(*peer);
  }

  Broker& broker_;
  Held held_;
};

}  // namespace

void hold_request(Broker& broker, Exchange exchange, std::shared_ptr<const FaultRule> rule,
                  std::function<void(Exchange)> resume) {
  const MonotonicNs until = broker.clock().monotonic() + to_ns(*rule->spec().delay);
  FaultDelay::begin(broker, {std::move(exchange), std::move(rule), std::move(resume), until});
}

}  // namespace cordwood::broker
