// protocol/exchange.h — one request on its way in and the token with which its answer goes out.
//
// net makes them, broker uses them; neither knows the other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/executor.h"
#include "protocol/payload.h"
#include "protocol/security_protocol.h"

namespace cordwood::protocol {

// The broker's SASL state for one connection.
class LoginState {
 public:
  virtual ~LoginState() = default;
};

// The broker's state for the Produce requests of one connection.
class ProduceState {
 public:
  virtual ~ProduceState() = default;
};

// Who is on the other end; made when the connection is accepted, shared by its requests.
struct Peer {
  std::uint64_t connection_id = 0;
  std::string listener_name;       // "PLAINTEXT": which listener the connection came in on
  std::string local_host;          // the address that the client used to reach us
  std::uint16_t local_port = 0;
  std::string remote_host;         // "127.0.0.1"
  std::uint16_t remote_port = 0;
  std::string principal = "User:ANONYMOUS";
  Executor* loop = nullptr;        // the connection's loop; outlives every request
  SecurityProtocol security_protocol = SecurityProtocol::plaintext;
  bool is_token_authenticated = false;  // the client logged in with a delegation token
  // Null until the first request on a SASL listener. Only the connection's loop may use it.
  mutable std::shared_ptr<LoginState> login = nullptr;
  // Null until the first Produce request, which sets it before another request can start.
  mutable std::shared_ptr<ProduceState> produce = nullptr;
};

// The bytes of a frame without its length. Mutable, since a produce is rewritten where it lies. Freed (or pooled) by
// the last holder.
class Frame {
 public:
  virtual ~Frame() = default;
  virtual MutableBytesView bytes() = 0;
};

// The connection's side of an exchange. Safe for all threads.
class ResponseChannel {
 public:
  virtual ~ResponseChannel() = default;
  virtual void send(std::uint64_t sequence, Payload payload) = 0;
  virtual void send_nothing(std::uint64_t sequence) = 0;             // acks=0
  virtual void close(std::uint64_t sequence, std::string why) = 0;   // as Kafka: no answer, connection closed
  // Stops reading requests from the connection for `duration`. Responses are still sent.
  virtual void mute(DurationMs /*duration*/) {}
  // No later request can overtake this one or depends on its outcome. Once that holds for all requests in progress, the
  // connection may hand over further ones with this API key. Responses still leave in request order.
  virtual void allow_pipelining(std::uint64_t /*sequence*/, std::int16_t /*api_key*/) {}
  // A SASL login has succeeded. Later requests carry `peer`, and the limits for unauthenticated connections end. Call it
  // before the response is sent.
  virtual void authenticated(std::shared_ptr<const Peer> /*peer*/) {}
  // Closes the connection as soon as the response to `sequence` has been written, and hands over no further request.
  // Call it before the response is sent.
  virtual void close_after(std::uint64_t /*sequence*/, std::string /*why*/) {}

  // For released programs (compat/). Cordwood's connections offer no bytes, so there is nothing to merge.
  virtual BytesView read_ahead(std::uint64_t /*sequence*/) { return {}; }
  virtual std::unique_ptr<Frame> merge(std::uint64_t /*sequence*/, std::size_t /*count*/, std::size_t /*size*/) {
    return nullptr;
  }
};

// Answers one request exactly once, from any thread. Destroyed unanswered, it closes the connection: a client must never
// wait for an answer that cannot come.
class Responder {
 public:
  Responder() = default;
  Responder(std::shared_ptr<ResponseChannel> channel, std::uint64_t sequence)
      : channel_(std::move(channel)), sequence_(sequence) {}
  Responder(Responder&& other) noexcept = default;
  Responder& operator=(Responder&& other) noexcept {
    if (this != &other) {
      drop();
      channel_ = std::move(other.channel_);
      sequence_ = other.sequence_;
    }
    return *this;
  }
  ~Responder() { drop(); }

  bool pending() const { return channel_ != nullptr; }
  void send(Payload payload) {
    if (auto channel = std::move(channel_)) channel->send(sequence_, std::move(payload));
  }
  void send_nothing() {
    if (auto channel = std::move(channel_)) channel->send_nothing(sequence_);
  }
  void close(std::string why) {
    if (auto channel = std::move(channel_)) channel->close(sequence_, std::move(why));
  }
  // See ResponseChannel::mute(). Has no effect once the request has been answered.
  void mute(DurationMs duration) {
    if (channel_) channel_->mute(duration);
  }
  // See ResponseChannel::allow_pipelining(). The next request may be handled before this returns.
  void allow_pipelining(std::int16_t api_key) {
    if (const auto channel = channel_) channel->allow_pipelining(sequence_, api_key);
  }
  // See ResponseChannel::authenticated().
  void authenticated(std::shared_ptr<const Peer> peer) {
    if (channel_) channel_->authenticated(std::move(peer));
  }
  // See ResponseChannel::close_after().
  void close_after_response(std::string why) {
    if (channel_) channel_->close_after(sequence_, std::move(why));
  }

  // For released programs (compat/).
  BytesView read_ahead() { return channel_ ? channel_->read_ahead(sequence_) : BytesView(); }
  std::unique_ptr<Frame> merge(std::size_t count, std::size_t size) { return channel_->merge(sequence_, count, size); }

 private:
  void drop() {
    if (auto channel = std::move(channel_)) channel->close(sequence_, "the request was dropped without a response");
  }
  std::shared_ptr<ResponseChannel> channel_;
  std::uint64_t sequence_ = 0;
};

struct Request {
  std::unique_ptr<Frame> frame;
  std::shared_ptr<const Peer> peer;
  Responder responder;
  MonotonicNs received;
};

}  // namespace cordwood::protocol
