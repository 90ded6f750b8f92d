#include "broker/simulation/links.h"

namespace cordwood::broker::simulation {

void Links::partition(NodeId a, NodeId b, LinkState state) {
  set_state(a, b, state);
  set_state(b, a, state);
}

void Links::heal() {
  states_.clear();
  delays_.clear();
}

InterceptorId Links::intercept(Interceptor interceptor) {
  interceptors_.emplace(++last_interceptor_, std::move(interceptor));
  return last_interceptor_;
}

void Links::set_powered(NodeId node, bool is_powered) {
  if (is_powered) {
    powered_off_.erase(node);
  } else {
    powered_off_.insert(node);
  }
}

LinkState Links::state(NodeId from, NodeId to) const {
  if (powered_off_.contains(to)) return LinkState::black_hole;
  const auto found = states_.find({from, to});
  return found == states_.end() ? LinkState::up : found->second;
}

DurationNs Links::draw_delay(NodeId from, NodeId to, Random& random) const {
  const auto found = delays_.find({from, to});
  const Delay delay = found == delays_.end() ? default_delay_ : found->second;
  const auto spread = static_cast<std::uint64_t>((delay.max - delay.min).value);
  return delay.min + DurationNs{static_cast<std::int64_t>(random.below(spread + 1))};
}

Fate Links::decide(Message& message) const {
  for (const auto& [id, interceptor] : interceptors_) {
    if (const Fate fate = interceptor(message); fate != Fate::deliver) return fate;
  }
  return Fate::deliver;
}

}  // namespace cordwood::broker::simulation
