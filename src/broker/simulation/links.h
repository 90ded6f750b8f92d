// The state of the simulated network between nodes: delays, partitions, and interceptors that see every message.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/random.h"
#include "base/types.h"
#include "protocol/wire.h"

namespace cordwood::broker::simulation {

// A request or a response at the moment when it would arrive.
struct Message {
  NodeId from;
  NodeId to;
  bool is_response = false;
  std::int16_t api_key = 0;
  std::int16_t version = 0;
  std::int32_t correlation_id = 0;
  std::string client_id;
  ByteVector body;  // without the header
  MonotonicNs sent_at;
  bool is_abandoned = false;  // The sender has closed the connection since, after a timeout or by dying.

  template <class Request>
  bool is_request() const {
    return !is_response && api_key == Request::kApiKey;
  }
  template <class Request>
  bool is_response_to() const {
    return is_response && api_key == Request::kApiKey;
  }
  // The `records` fields of the result point into `body`.
  template <class Body>
  Body decode_body() const {
    Body decoded;
    protocol::Decoder decoder(body, Body::form(version));
    decode(decoded, decoder, version);
    CHECK(decoder.ok(), "the message is a {}", Body::kName);
    return decoded;
  }
  template <class Body>
  void replace_body(const Body& replacement) {
    protocol::Encoder encoder(Body::form(version));
    encode(replacement, encoder, version);
    body = encoder.take_bytes();
  }
};

enum class Fate : std::uint8_t {
  deliver,
  hold,     // The message and those after it wait, and the interceptors see it again a little later.
  reset,    // The message is lost, and both ends see the connection fail.
  swallow,  // The message and all later ones in its direction are lost silently.
};

// May change the message, and may call anything that does not step the scheduler, such as SimulatedCluster::crash().
using Interceptor = std::function<Fate(Message&)>;
using InterceptorId = std::uint64_t;

// Each packet gets a random delay in this range. The packets of one connection stay in order.
struct Delay {
  DurationNs min{100'000};
  DurationNs max{1'000'000};
};

enum class LinkState : std::uint8_t {
  up,
  black_hole,  // Packets wait, and arrive once the link is up, as TCP retransmits them.
  rejecting,   // Each packet resets its connection.
};

// A link has one direction. It carries the requests of `from` to `to`, and the responses of `from` to `to`.
class Links {
 public:
  void set_state(NodeId from, NodeId to, LinkState state) { states_[{from, to}] = state; }
  // Sets both directions.
  void partition(NodeId a, NodeId b, LinkState state = LinkState::black_hole);
  void set_delay(NodeId from, NodeId to, Delay delay) { delays_[{from, to}] = delay; }
  void set_default_delay(Delay delay) { default_delay_ = delay; }
  // Brings every link up with the default delay. Interceptors stay.
  void heal();

  // Interceptors run in the order of their creation, until one returns another fate than `deliver`.
  InterceptorId intercept(Interceptor interceptor);
  // An interceptor must not remove itself.
  void remove_interceptor(InterceptorId id) { interceptors_.erase(id); }

  // Every link to a machine without power is a black hole.
  void set_powered(NodeId node, bool is_powered);

  LinkState state(NodeId from, NodeId to) const;
  DurationNs draw_delay(NodeId from, NodeId to, Random& random) const;
  Fate decide(Message& message) const;

 private:
  std::map<std::pair<NodeId, NodeId>, LinkState> states_;
  std::map<std::pair<NodeId, NodeId>, Delay> delays_;
  Delay default_delay_;
  std::set<NodeId> powered_off_;
  std::map<InterceptorId, Interceptor> interceptors_;
  InterceptorId last_interceptor_ = 0;
};

}  // namespace cordwood::broker::simulation
