#include "inspector/broker_inspector.h"

#include <algorithm>
#include <utility>

#include "broker/config.h"
#include "inspector/actions.h"
#include "inspector/service.h"
#include "inspector/sources/live_source.h"

namespace cordwood::inspector {
namespace {

bool is_loopback_listener(const broker::ListenerAddress& listener) { return node::names_loopback(listener.host); }

// A base class of BrokerInspector, so that it is constructed before the Service that refers to it.
struct LiveParts {
  LiveParts(const node::ServiceContext& context, const Clock& clock, Random& random)
      : view(context.view), source(view, clock, context.started), actions(view, context.maintenance, clock, random) {}

  broker::View view;
  LiveSource source;
  Actions actions;
};

class BrokerInspector final : private LiveParts, public Service {
 public:
  BrokerInspector(const node::ServiceContext& context, const Clock& clock, Random& random)
      : LiveParts(context, clock, random),
        Service({.source = source, .actions = context.rules.actions ? &actions : nullptr, .metrics = context.metrics,
                 .files = view.files(), .clock = clock, .version = context.version},
                context.rules) {}

  void cancel_requests() override { actions.stop(); }
};

}  // namespace

std::unique_ptr<node::MonitoringService> make_broker_inspector(node::ServiceContext context, const Clock& clock, Random& random) {
  const broker::Config& config = context.view.config();
  const bool is_plain_start = config.given.empty() && context.is_loopback && std::ranges::all_of(config.listeners, is_loopback_listener);
  context.rules.actions = config.inspector_actions.value_or(is_plain_start);
  return std::make_unique<BrokerInspector>(context, clock, random);
}

}  // namespace cordwood::inspector
