#include "broker/handlers/large_share_request.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "broker/broker.h"
#include "broker/handlers/scratch.h"
#include "broker/replication/delayed_operation.h"
#include "broker/request_meter.h"
#include "broker/share_fetch/manager.h"

namespace cordwood::broker {
namespace {

using share_fetch::ShareRequest;

// The request worker owns the other fields until the stage is `prepared`. If the event loop has abandoned the request
// before that, the worker closes the exchange.
struct SharePreparation {
  enum class Stage : std::uint8_t { pending, prepared, abandoned };

  SharePreparation(Exchange from, PrepareShareRequest function)
      : exchange(std::move(from)), prepare(std::move(function)) {}

  void run(Broker& broker, const BoundFunction& wake_loop) {
    if (stage.load() == Stage::pending) {
      const MeteredWork work(exchange.meter());
      is_admitted = prepare(broker, exchange, request);
    }
    if (stage.exchange(Stage::prepared) == Stage::pending) return wake_loop();
    // The request may have opened a session after the connection's sessions were ended.
    broker.share_partitions().disconnected(exchange.peer().connection_id);
    if (exchange.pending()) exchange.close("disconnected");
  }

  std::atomic<Stage> stage = Stage::pending;
  Exchange exchange;
  PrepareShareRequest prepare;
  ShareRequest request;
  bool is_admitted = false;
};

// Waits on the event loop for the request worker, and so learns of a disconnect or a shutdown in the meantime.
class SharePreparationWait final : public DelayedOperation {
 public:
  SharePreparationWait(Broker& broker, std::shared_ptr<SharePreparation> preparation, RespondToShareRequest respond)
      : DelayedOperation(broker.delayed_operations(), preparation->exchange.peer()),
        broker_(broker),
        preparation_(std::move(preparation)),
        respond_(respond) {}

 private:
  using Stage = SharePreparation::Stage;

  bool is_ready() override { return preparation_->stage.load() == Stage::prepared; }

  void on_complete(Completion completion) override {
    if (preparation_->stage.exchange(Stage::abandoned) != Stage::prepared || !preparation_->is_admitted) return;
    Exchange& exchange = preparation_->exchange;
    if (completion == Completion::disconnected) return exchange.close("disconnected");
    if (completion == Completion::shut_down) return exchange.close("the broker is shutting down");
    const MeteredWork work(exchange.meter());
    start_share_request(broker_, std::move(exchange), std::move(preparation_->request), respond_);
  }

  Broker& broker_;
  const std::shared_ptr<SharePreparation> preparation_;
  const RespondToShareRequest respond_;
};

}  // namespace

void prepare_share_request_on_worker(Broker& broker, Exchange exchange, PrepareShareRequest prepare,
                                     RespondToShareRequest respond) {
  const auto preparation = std::make_shared<SharePreparation>(std::move(exchange), std::move(prepare));
  const auto operation = std::make_shared<SharePreparationWait>(broker, preparation, respond);
  operation->wait();
  broker.scratch().worker.post(
      broker.clock(), [&broker, preparation, wake_loop = operation->waker()] { preparation->run(broker, wake_loop); });
}

void respond_to_share_request_on_worker(Broker& broker, Exchange exchange, ShareRequest request,
                                        RespondToShareRequest respond) {
  auto task = [&broker, respond, waiting = std::make_shared<Exchange>(std::move(exchange)),
               finished = std::make_shared<ShareRequest>(std::move(request))] {
    const MeteredWork work(waiting->meter());
    respond(broker, *waiting, *finished);
  };
  broker.scratch().worker.post(broker.clock(), std::move(task));
}

}  // namespace cordwood::broker
