// Lets any thread of a cluster member send a request to another broker. It uses a BrokerClient on the control loop.
//
// Each request in flight has a connection to itself, so at most kMaxRequestsPerBroker are sent to one broker at a time.
// Further ones wait in order, and fail if kMaxWaitingPerBroker are waiting already. Nothing is retried.
// Thread safety: safe for all threads. Call stop() and the destructor after the control loop has stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "broker/coordinator/remote/broker_client.h"

namespace cordwood::broker {
class Broker;
struct ServiceEnvironment;
}  // namespace cordwood::broker

namespace cordwood::broker::coordinator {

class BrokerChannel {
 public:
  static constexpr std::size_t kMaxRequestsPerBroker = 32;
  static constexpr std::size_t kMaxWaitingPerBroker = 10'000;

  // `name` ends the client id, and `purpose` is BrokerClient::Options::purpose.
  BrokerChannel(const ServiceEnvironment& env, protocol::ClientLoop& loop, const std::string& name,
                std::string purpose);
  // For released programs (compat/).
  BrokerChannel(Broker& broker, const std::string& name, std::string purpose);

  // Sends `request` in the highest of `versions` that `node` supports. `done` runs exactly once and must not block: on
  // the control loop, or with Errc::closed in stop() or after it. A request that failed may have been executed. Bytes
  // that `request` points to must stay valid until then.
  template <class Response, class Request>
  void call(NodeId node, Request request, metadata::VersionRange versions,
            std::function<void(Result<protocol::Reply<Response>>)> done) {
    auto encode = [request = std::move(request)](std::int16_t version) {
      return protocol::encode_body(request, version);
    };
    auto decode = [done = std::move(done)](Result<protocol::ResponseBody> body, std::int16_t version) {
      if (!body) return done(body.error());
      done(protocol::decode_reply<Response>(std::move(*body), version));
    };
    send(node, {Request::kApiKey, versions, std::move(encode), std::move(decode)});
  }
  // Like call(), for a caller that encodes and decodes by itself.
  void send(NodeId node, BrokerClient::Call call) EXCLUDES(mu_);

  // For a RequestBatcher, which has limits of its own. Use it only on the control loop.
  BrokerClient& client() { return client_; }

  // Call it after each change of the metadata.
  void on_image();
  // Fails all requests, including later ones. Idempotent.
  void stop() EXCLUDES(mu_);

 private:
  using Done = decltype(BrokerClient::Call::done);
  struct Queue {
    std::deque<BrokerClient::Call> waiting;
    std::map<std::uint64_t, Done> in_flight;
  };

  void send_next(NodeId node) EXCLUDES(mu_);
  Done take_in_flight(NodeId node, std::uint64_t id) EXCLUDES(mu_);

  protocol::ClientLoop& loop_;
  BrokerClient client_;

  Mutex mu_;
  std::map<NodeId, Queue> queues_ GUARDED_BY(mu_);
  std::uint64_t last_id_ GUARDED_BY(mu_) = 0;
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::broker::coordinator
