#include "broker/handlers/dispatch.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "broker/broker.h"
#include "broker/handlers/forwarding/forwarded_apis.h"
#include "broker/handlers/rejection.h"
#include "broker/handlers/scratch.h"
#include "broker/request_meter.h"
#include "broker/role/cluster_role.h"
#include "protocol/request_scan.h"

namespace cordwood::broker {
namespace {

// An entry takes at least one byte, and n bytes hold less than n * n bytes of text, so short requests need no scan.
constexpr std::int64_t kMaxUnscannedBytes = 1024;
static_assert(kMaxUnscannedBytes * kMaxUnscannedBytes <= kMaxLoopTextBytes);

bool needs_scan(const ApiEntry& api, Exchange& exchange) {
  // ApiVersions responds to an unknown version without reading the body.
  if (exchange.version() < api.min_version || exchange.version() > api.max_version) return false;
  return static_cast<std::int64_t>(exchange.body().size()) >
         std::min({kMaxUnscannedBytes, api.limits.max_entries, api.limits.max_loop_entries});
}

Handler handler_for(const ApiEntry& api, const Broker& broker) {
  const Handler forward = broker.cluster_role().is_own_controller() ? nullptr : forwarding_handler(api.key);
  return forward != nullptr ? forward : handler_of(api);
}

}  // namespace

void dispatch(const ApiEntry& api, Broker& broker, Exchange exchange) {
  // Any other request must see the records that were produced before it in this loop iteration.
  if (api.key != protocol::ProduceRequest::kApiKey) broker.scratch().produce_turns.run(exchange.loop());
  const Handler handler = handler_for(api, broker);
  if (!needs_scan(api, exchange)) return handler(broker, std::move(exchange));
  const std::int64_t divisor = broker.scratch().limit_divisor;
  const protocol::RequestSize limit{
      api.limits.max_entries / (api.limits.max_entries >= kMinDividedEntries ? divisor : 1),
      kMaxRequestTextBytes / divisor};
  const protocol::RequestSize size = protocol::scan_request(api.key, exchange.version(), exchange.body(), limit).size;
  if (size.entries > limit.entries) {
    return reject_request(broker, exchange, fmt::format("it has more than {} entries", limit.entries));
  }
  if (size.text_bytes > limit.text_bytes) {
    return reject_request(broker, exchange,
                          fmt::format("its names and values add up to more than {} MiB", limit.text_bytes / MiB));
  }
  if (api.limits.runs_on_loop(size)) return handler(broker, std::move(exchange));
  run_on_worker(broker, std::move(exchange), handler);
}

void run_on_worker(Broker& broker, Executor& loop, std::function<void()> task) {
  if (RequestWorker::is_current_thread()) return task();
  // Writing the staged batches keeps a connection's records in order: its earlier ones reach the log first, and its
  // next Produce request cannot join the staged ones, so it waits for this response.
  broker.scratch().produce_turns.run(loop);
  broker.scratch().worker.post(broker.clock(), std::move(task));
}

void run_on_worker(Broker& broker, Exchange exchange, std::function<void(Broker&, Exchange)> task) {
  Executor& loop = exchange.loop();
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  run_on_worker(broker, loop, [&broker, waiting, task = std::move(task)] {
    const MeteredWork work(waiting->meter());
    task(broker, std::move(*waiting));
  });
}

void submit_to_controller(Broker& broker, metadata::Controller::Decide decide) {
  broker.controller().submit(std::move(decide));
  if (!RequestWorker::is_current_thread()) return;
  // The controller reports outcomes in order. The wait also ends if it drops this decision.
  auto reached = std::make_shared<std::promise<void>>();
  const std::future<void> done = reached->get_future();
  broker.controller().submit([reached = std::move(reached)](const metadata::Image&) {
    metadata::Controller::Decision decision;
    decision.done = [reached](const Result<std::shared_ptr<const metadata::Image>>&) { reached->set_value(); };
    return decision;
  });
  const UnmeteredWork while_waiting;
  done.wait();
}

}  // namespace cordwood::broker
