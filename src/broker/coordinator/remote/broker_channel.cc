#include "broker/coordinator/remote/broker_channel.h"

#include <fmt/format.h>

#include "broker/common/service_environment.h"

namespace cordwood::broker::coordinator {
namespace {

Error channel_stopped_error() {
  return {Errc::closed, "the broker is shutting down"};
}

}  // namespace

BrokerChannel::BrokerChannel(const ServiceEnvironment& env, protocol::ClientLoop& loop, const std::string& name,
                             std::string purpose)
    : loop_(loop),
      client_(loop_, env.logger,
              {.client_id = fmt::format("broker-{}-{}", env.config.node_id, name),
               .listener_name = env.config.inter_broker_listener_name,
               .request_timeout = env.config.request_timeout_ms,
               .image = [&env] { return env.image(); },
               .purpose = std::move(purpose)}) {}

void BrokerChannel::send(NodeId node, BrokerClient::Call call) {
  {
    const MutexLock lock(mu_);
    if (!is_stopped_) {
      queues_[node].waiting.push_back(std::move(call));
      return loop_.post([this, node] { send_next(node); });
    }
  }
  call.done(channel_stopped_error(), 0);
}

// It runs once for each new request and once for each response, so it has at most one request to send or to reject.
void BrokerChannel::send_next(NodeId node) {
  BrokerClient::Call call;
  bool is_rejected = false;
  {
    const MutexLock lock(mu_);
    Queue& queue = queues_[node];
    if (!queue.waiting.empty() && queue.in_flight.size() < kMaxRequestsPerBroker) {
      call = std::move(queue.waiting.front());
      queue.waiting.pop_front();
      const std::uint64_t id = ++last_id_;
      queue.in_flight[id] = std::move(call.done);
      call.done = [this, node, id](Result<protocol::ResponseBody> body, std::int16_t version) {
        take_in_flight(node, id)(std::move(body), version);
      };
    } else if (queue.waiting.size() > kMaxWaitingPerBroker) {
      call = std::move(queue.waiting.back());
      queue.waiting.pop_back();
      is_rejected = true;
    } else {
      return;
    }
  }
  if (!is_rejected) return client_.send(node, std::move(call));
  call.done(Error{Errc::limit, fmt::format("too many requests are waiting for broker {}", node)}, 0);
}

BrokerChannel::Done BrokerChannel::take_in_flight(NodeId node, std::uint64_t id) {
  const MutexLock lock(mu_);
  Queue& queue = queues_.at(node);
  // Posted, because a request can fail inside send_next().
  if (!queue.waiting.empty()) loop_.post([this, node] { send_next(node); });
  return std::move(queue.in_flight.extract(id).mapped());
}

void BrokerChannel::on_image() {
  loop_.post([this] { client_.drop_departed_brokers(); });
}

void BrokerChannel::stop() {
  client_.close();
  std::map<NodeId, Queue> queues;
  {
    const MutexLock lock(mu_);
    is_stopped_ = true;
    queues.swap(queues_);
  }
  for (const auto& [node, queue] : queues) {
    for (const auto& [id, done] : queue.in_flight) done(channel_stopped_error(), 0);
    for (const BrokerClient::Call& call : queue.waiting) call.done(channel_stopped_error(), 0);
  }
}

}  // namespace cordwood::broker::coordinator
