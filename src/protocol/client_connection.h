// Non-blocking requests to other nodes: brokers and controllers.
//
// `net` implements these interfaces with sockets, and the simulation implements them in memory. The broker knows
// neither.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/executor.h"
#include "base/result.h"
#include "base/types.h"
#include "protocol/exchange.h"
#include "protocol/payload.h"
#include "protocol/wire.h"

namespace cordwood::protocol {

// Brokers and controllers are reached through different listeners, which may differ in their security settings.
enum class NodeRole : std::uint8_t { broker, controller };

struct NodeAddress {
  std::string host;  // a name or an IP address
  std::uint16_t port = 0;
  NodeRole role = NodeRole::broker;
  friend auto operator<=>(const NodeAddress&, const NodeAddress&) = default;
  // "host:port", with an IPv6 address in brackets.
  std::string to_string() const;
};

// The body of a response, after its header.
struct ResponseBody {
  std::shared_ptr<Frame> frame;  // owns the bytes
  BytesView bytes;
};

// One connection to a node. It connects when it has a request to send, and again after a failure. Requests may be
// pipelined. It does not send ApiVersions by itself.
//
// Thread safety: create, use and destroy it on its ClientLoop, or destroy it after that loop has stopped.
class ClientConnection {
 public:
  using Done = std::function<void(Result<ResponseBody>)>;

  // Closes the connection and drops the callbacks of outstanding requests without calling them. A callback may destroy
  // its own connection.
  virtual ~ClientConnection() = default;

  // Sends a request whose `body` is encoded for `version`. `done` runs once on the loop, in request order, and never
  // before this call returns. Any failure closes the connection and fails all outstanding requests with Errc::io: the
  // node cannot be reached, closes the connection, sends a malformed frame or does not respond within `timeout`. The
  // node may have executed a request that failed.
  virtual void send(std::int16_t api_key, std::int16_t version, Payload body, DurationMs timeout, Done done) = 0;
};

// An executor that also serves client connections.
class ClientLoop : public Executor {
 public:
  // Does not block, and does not connect yet.
  virtual std::unique_ptr<ClientConnection> connect(NodeAddress address, std::string client_id) = 0;
  // Runs nothing more, and returns when the running function has ended. Idempotent. Do not call it on the loop itself.
  // The destructor calls it. The loop must outlive its connections.
  virtual void stop() = 0;
};

// Thread safety: safe for all threads. It must outlive its loops.
class Network {
 public:
  virtual ~Network() = default;
  // A function that blocks one loop does not delay another. Errors: io.
  virtual Result<std::unique_ptr<ClientLoop>> start_loop(std::string_view name) = 0;
};

// A decoded response. Its `records` fields point into `frame`.
template <class Response>
struct Reply {
  Response message;
  std::int16_t version = 0;
  std::shared_ptr<Frame> frame;
};

template <class Request>
Payload encode_body(const Request& request, std::int16_t version) {
  Encoder encoder(Request::form(version));
  encode(request, encoder, version);
  return encoder.take();
}

// Fails with Errc::corrupt if the body is malformed.
template <class Response>
Result<Reply<Response>> decode_reply(ResponseBody body, std::int16_t version) {
  Reply<Response> reply{.version = version, .frame = std::move(body.frame)};
  Decoder decoder(body.bytes, Response::form(version));
  decode(reply.message, decoder, version);
  if (!decoder.ok()) return Error{Errc::corrupt, std::string("malformed ") + Response::kName};
  return reply;
}

// ClientConnection::send() with encoding and decoding.
template <class Response, class Request>
void call(ClientConnection& connection, const Request& request, std::int16_t version, DurationMs timeout,
          std::function<void(Result<Reply<Response>>)> done) {
  connection.send(Request::kApiKey, version, encode_body(request, version), timeout,
                  [version, done = std::move(done)](Result<ResponseBody> body) {
                    if (!body) return done(body.error());
                    done(decode_reply<Response>(std::move(*body), version));
                  });
}

}  // namespace cordwood::protocol
