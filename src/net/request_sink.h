// net/request_sink.h — where complete frames go. server/ plugs the broker in.
#pragma once

#include "protocol/exchange.h"

namespace cordwood::net {

class RequestSink {
 public:
  virtual ~RequestSink() = default;
  // Called on the connection's loop, in the order of its requests. The next one comes once this one has its response,
  // or has allowed pipelining (protocol/request_queue.h). Must not block.
  virtual void handle(protocol::Request request) = 0;
  // On the loop, while no request of the connection waits: whether it may move to another loop. Its later requests then
  // have a new Peer with the same connection_id. Call Server::quiesce() before stop() if this can return true, or a
  // connection that is moving is closed without a call of disconnected().
  virtual bool may_move(const protocol::Peer&) { return false; }
  // Whether the response to this request is known to be small. The request then does not wait while unread responses
  // use up their memory.
  virtual bool has_small_response(BytesView /*frame*/) { return false; }
  // The connection is gone. Called on its loop, after its last handle().
  virtual void disconnected(const protocol::Peer& peer) = 0;

  // For released programs (compat/). Nothing calls these.
  virtual bool joins(const protocol::Peer&, BytesView) { return false; }
  virtual bool may_be_joined(const protocol::Peer&) { return false; }
};

}  // namespace cordwood::net
