#include "inspector/broker_inspector.h"

#include <algorithm>
#include <utility>

#include "base/executor.h"
#include "broker/config.h"
#include "inspector/actions.h"
#include "inspector/rate_history.h"
#include "inspector/reading/broker_links.h"
#include "inspector/service.h"
#include "inspector/sources/live_source.h"

namespace cordwood::inspector {
namespace {

bool is_loopback_listener(const broker::ListenerAddress& listener) { return node::names_loopback(listener.host); }

// A base class of BrokerInspector, so that it is constructed before the Service that refers to it.
struct LiveParts {
  LiveParts(const node::ServiceContext& context, const Clock& clock, Random& random)
      : view(context.view), links(view, clock, context.client_route),
        source(view, clock, context.started, context.cluster, &links),
        actions(view, context.maintenance, clock, random, context.client_route), rate_history(view, clock) {}

  broker::View view;
  BrokerLinks links;
  LiveSource source;
  Actions actions;
  RateHistory rate_history;
};

class BrokerInspector final : private LiveParts, public Service {
 public:
  BrokerInspector(const node::ServiceContext& context, const Clock& clock, Random& random, decoding::DecodingSettings schemas)
      : LiveParts(context, clock, random),
        Service({.source = source, .actions = context.rules.actions ? &actions : nullptr, .metrics = context.metrics,
                 .files = view.files(), .clock = clock, .version = context.version,
                 .measurements = {.rates = &rate_history, .storage = context.storage}, .peers = source.peers(),
                 .schemas = {.settings = std::move(schemas)}},
                context.rules),
        clock_(clock),
        sampler_(clock, "rate-history") {
    schedule_sample();
  }

  ~BrokerInspector() override { sampler_.stop(); }

  void cancel_requests() override {
    Service::cancel_requests();
    actions.stop();
    links.stop();
  }

 private:
  void schedule_sample() {
    sampler_.schedule(clock_.monotonic() + to_ns(RateHistory::kSampleInterval), [this] {
      rate_history.sample();
      schedule_sample();
    });
  }

  const Clock& clock_;
  ThreadExecutor sampler_;
};

}  // namespace

std::unique_ptr<node::MonitoringService> make_broker_inspector(node::ServiceContext context, const Clock& clock, Random& random,
                                                               decoding::DecodingSettings schemas) {
  const broker::Config& config = context.view.config();
  const bool is_plain_start = config.given.empty() && context.is_loopback && std::ranges::all_of(config.listeners, is_loopback_listener);
  context.rules.actions = config.inspector_actions.value_or(is_plain_start);
  return std::make_unique<BrokerInspector>(context, clock, random, std::move(schemas));
}

}  // namespace cordwood::inspector
