// One simulated TCP connection: two ordered streams of messages.
//
// The file ranges of a message are read when it arrives, which is the latest moment at which sendfile could read them.
// An end that has closed answers every message with a reset.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>

#include "broker/simulation/links.h"
#include "broker/simulation/scheduler.h"
#include "protocol/payload.h"

namespace cordwood::broker::simulation {

enum class Side : std::uint8_t { client, server };

enum class Closing : std::uint8_t {
  orderly,  // FIN: it follows the messages that were sent.
  reset,    // RST
  silent,   // a power cut: the other end learns nothing
};

// The kernel's side of a socket. Its methods run on the network's executor, also while the process is frozen.
class WireEnd {
 public:
  virtual ~WireEnd() = default;
  virtual void received(Message message) = 0;
  virtual void peer_closed(Closing how) = 0;
};

class Wire : public std::enable_shared_from_this<Wire> {
 public:
  // Runs when the first request arrives, and must attach the server's end. Otherwise the connection is refused.
  using Accept = std::function<void(const std::shared_ptr<Wire>&)>;

  // `executor` and `links` must outlive the wire.
  Wire(SimulatedExecutor& executor, const Links& links, NodeId client, NodeId server, Accept accept);

  NodeId node(Side side) const { return end(side).node; }
  // `receiver` must close its side before it is destroyed.
  void attach(Side side, WireEnd& receiver) { end(side).receiver = &receiver; }
  bool is_attached(Side side) const { return end(side).receiver != nullptr; }

  // Sets the message's `from` and `to`. Its body is `payload` without the first `header_size` bytes.
  void send(Side side, Message message, protocol::Payload payload, std::size_t header_size = 0);
  // Afterwards this side sends and receives nothing, and holds no file. Idempotent.
  void close(Side side, Closing how);
  // Loses the messages in flight, and resets both ends.
  void reset();

 private:
  struct Packet {
    MonotonicNs due;
    std::optional<Closing> closing;  // absent for a message
    Message message;
    std::optional<protocol::Payload> unread_body;
    std::size_t header_size = 0;
  };
  struct End {
    NodeId node;
    WireEnd* receiver = nullptr;
    bool is_closed = false;
    std::list<Packet> outgoing;
    bool has_timer = false;
    bool is_swallowed = false;
  };

  End& end(Side side) { return ends_[static_cast<std::size_t>(side)]; }
  const End& end(Side side) const { return ends_[static_cast<std::size_t>(side)]; }
  // Turns the packet into a reset if a file range cannot be read whole, since the sender then closes its socket.
  static void read_body(Packet& packet);
  void enqueue(Side from, Packet packet);
  void deliver_at(Side from, MonotonicNs time);
  void deliver_due(Side from);
  // Returns false if the first packet has to wait.
  bool deliver_first(Side from);
  void arrive(Side at, Packet packet);

  SimulatedExecutor& executor_;
  const Links& links_;
  Accept accept_;  // empty once it has run
  std::array<End, 2> ends_;
};

}  // namespace cordwood::broker::simulation
