#include "broker/simulation/wire.h"

#include <utility>

#include "base/crc32c.h"
#include "broker/local_connection.h"

namespace cordwood::broker::simulation {
namespace {

constexpr DurationMs kRetransmitInterval{25};

Side opposite(Side side) {
  return side == Side::client ? Side::server : Side::client;
}

}  // namespace

Wire::Wire(SimulatedExecutor& executor, const Links& links, NodeId client, NodeId server, Accept accept)
    : executor_(executor), links_(links), accept_(std::move(accept)) {
  end(Side::client).node = client;
  end(Side::server).node = server;
}

void Wire::send(Side side, Message message, protocol::Payload payload, std::size_t header_size) {
  if (end(side).is_closed) return;
  message.from = node(side);
  message.to = node(opposite(side));
  message.sent_at = executor_.scheduler().monotonic();
  enqueue(side, {.message = std::move(message), .unread_body = std::move(payload), .header_size = header_size});
}

void Wire::close(Side side, Closing how) {
  End& own = end(side);
  if (std::exchange(own.is_closed, true)) return;
  own.receiver = nullptr;
  // TCP sends no data before the handshake, so a connection that the server has not seen leaves no trace.
  if (accept_) return own.outgoing.clear();
  for (Packet& packet : own.outgoing) read_body(packet);
  if (how != Closing::silent) enqueue(side, {.closing = how});
}

void Wire::reset() {
  accept_ = nullptr;
  for (End& side : ends_) {
    side.outgoing.clear();
    side.is_closed = true;
  }
  for (End& side : ends_) {
    if (WireEnd* receiver = std::exchange(side.receiver, nullptr)) receiver->peer_closed(Closing::reset);
  }
}

void Wire::read_body(Packet& packet) {
  if (!packet.unread_body) return;
  Result<ByteVector> bytes = flatten_payload(*std::exchange(packet.unread_body, std::nullopt));
  if (!bytes) {
    packet.closing = Closing::reset;
    return;
  }
  bytes->erase(bytes->begin(), bytes->begin() + static_cast<std::ptrdiff_t>(packet.header_size));
  packet.message.body = *std::move(bytes);
}

void Wire::enqueue(Side from, Packet packet) {
  End& sender = end(from);
  if (sender.is_swallowed) return;
  Scheduler& scheduler = executor_.scheduler();
  packet.due = scheduler.monotonic() + links_.draw_delay(sender.node, node(opposite(from)), scheduler.random());
  sender.outgoing.push_back(std::move(packet));
  if (!sender.has_timer) deliver_at(from, sender.outgoing.front().due);
}

void Wire::deliver_at(Side from, MonotonicNs time) {
  end(from).has_timer = true;
  executor_.schedule(time, [self = shared_from_this(), from] { self->deliver_due(from); });
}

void Wire::deliver_due(Side from) {
  End& sender = end(from);
  const MonotonicNs now = executor_.scheduler().monotonic();
  while (!sender.outgoing.empty()) {
    if (sender.outgoing.front().due > now) return deliver_at(from, sender.outgoing.front().due);
    if (!deliver_first(from)) return deliver_at(from, now + to_ns(kRetransmitInterval));
  }
  sender.has_timer = false;
}

bool Wire::deliver_first(Side from) {
  End& sender = end(from);
  const LinkState link = links_.state(sender.node, node(opposite(from)));
  if (link == LinkState::black_hole) return false;
  // An interceptor may close or reset this wire, so the packet leaves the queue first.
  Packet packet = std::move(sender.outgoing.front());
  sender.outgoing.pop_front();
  read_body(packet);
  packet.message.is_abandoned = sender.is_closed;
  Fate fate = link == LinkState::rejecting ? Fate::reset : Fate::deliver;
  if (fate == Fate::deliver && !packet.closing) fate = links_.decide(packet.message);
  switch (fate) {
    case Fate::deliver:
      arrive(opposite(from), std::move(packet));
      break;
    case Fate::hold:
      sender.outgoing.push_front(std::move(packet));
      return false;
    case Fate::reset:
      reset();
      break;
    case Fate::swallow:
      sender.is_swallowed = true;
      sender.outgoing.clear();
      break;
  }
  return true;
}

void Wire::arrive(Side at, Packet packet) {
  if (at == Side::server && accept_) {
    const Accept accept = std::exchange(accept_, nullptr);
    if (!end(Side::client).is_closed) accept(shared_from_this());
  }
  End& target = end(at);
  if (packet.closing == Closing::reset) {
    end(opposite(at)).outgoing.clear();
    target.is_closed = true;
    if (WireEnd* receiver = std::exchange(target.receiver, nullptr)) receiver->peer_closed(Closing::reset);
  } else if (packet.closing) {
    if (target.receiver != nullptr) target.receiver->peer_closed(*packet.closing);
  } else if (target.receiver != nullptr) {
    executor_.scheduler().record(crc32c(packet.message.body));
    target.receiver->received(std::move(packet.message));
  } else {
    enqueue(at, {.closing = Closing::reset});
  }
}

}  // namespace cordwood::broker::simulation
