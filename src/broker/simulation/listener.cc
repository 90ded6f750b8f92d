#include "broker/simulation/listener.h"

#include <algorithm>
#include <list>
#include <optional>
#include <string>
#include <utility>

#include "broker/simulation/owned_frame.h"
#include "protocol/header.h"

namespace cordwood::broker::simulation {
namespace {

ByteVector request_frame(const Message& message) {
  protocol::Encoder encoder(protocol::request_form(message.api_key, message.version));
  protocol::encode_request_header({.api_key = message.api_key,
                                   .version = message.version,
                                   .correlation_id = message.correlation_id,
                                   .client_id = message.client_id},
                                  encoder);
  encoder.raw(message.body);
  return encoder.take_bytes();
}

// Checks the header at the start of `response`, and returns its size.
std::size_t response_header_size(const protocol::Payload& response, const Message& request) {
  const protocol::Form form = protocol::response_header_form(request.api_key, request.version);
  protocol::Decoder decoder(std::get<ByteVector>(response.pieces.at(0)), form);
  const std::int32_t correlation_id = decoder.i32();
  if (form == protocol::Form::flexible) decoder.skip_tagged_fields();
  CHECK(decoder.ok() && correlation_id == request.correlation_id, "the response to API {} has the request's header",
        request.api_key);
  return decoder.position();
}

}  // namespace

class Listener::Connection final : public WireEnd,
                                   public protocol::ResponseChannel,
                                   public std::enable_shared_from_this<Connection> {
 public:
  Connection(Listener& listener, std::shared_ptr<Wire> wire, std::shared_ptr<const protocol::Peer> peer)
      : listener_(&listener), wire_(std::move(wire)), peer_(std::move(peer)) {
    wire_->attach(Side::server, *this);
  }

  void received(Message message) override {
    ByteVector frame = request_frame(message);
    message.body.clear();
    unread_.push_back({std::move(message), std::move(frame)});
    drive_later();
  }

  void peer_closed(Closing how) override {
    peer_closing_ = how;
    drive_later();
  }

  void send(std::uint64_t sequence, protocol::Payload payload) override {
    update(sequence, [payload = std::move(payload)](Awaited& awaited) mutable {
      awaited.is_done = true;
      awaited.response = std::move(payload);
    });
  }

  void send_nothing(std::uint64_t sequence) override {
    update(sequence, [](Awaited& awaited) { awaited.is_done = true; });
  }

  void close(std::uint64_t sequence, std::string why) override {
    update(sequence, [why = std::move(why)](Awaited& awaited) {
      awaited.is_done = true;
      awaited.close_reason = why;
    });
  }

  void allow_pipelining(std::uint64_t sequence, std::int16_t api_key) override {
    update(sequence, [api_key](Awaited& awaited) { awaited.pipelined_api = api_key; });
  }

  void mute(DurationMs duration) override {
    if (listener_ == nullptr) return;
    muted_until_ = std::max(muted_until_, loop().scheduler().monotonic() + to_ns(duration));
    loop().schedule(muted_until_, [self = shared_from_this()] { self->drive(); });
  }

  void drive_later() {
    if (listener_ == nullptr || std::exchange(is_drive_posted_, true)) return;
    loop().post([self = shared_from_this()] {
      self->is_drive_posted_ = false;
      self->drive();
    });
  }

  // Closes the socket without calling the service.
  void detach() {
    listener_ = nullptr;
    wire_->close(Side::server, unread_.empty() ? Closing::orderly : Closing::reset);
    awaited_.clear();
  }

  void end() {
    const std::shared_ptr<Connection> self = shared_from_this();
    Listener& listener = *listener_;
    detach();
    listener.connections_.erase(peer_->connection_id);
    listener.service_.disconnected(*peer_);
  }

 private:
  struct Unread {
    Message header;
    ByteVector frame;
  };
  struct Awaited {
    std::uint64_t sequence = 0;
    Message header;
    std::optional<std::int16_t> pipelined_api;
    bool is_done = false;
    std::optional<protocol::Payload> response;
    std::optional<std::string> close_reason;
  };

  SimulatedExecutor& loop() { return listener_->loop_; }

  // Changes a waiting request on the loop.
  void update(std::uint64_t sequence, std::function<void(Awaited&)> change) {
    if (listener_ == nullptr) return;
    if (!loop().is_current()) {
      return loop().post([self = shared_from_this(), sequence, change = std::move(change)]() mutable {
        self->update(sequence, std::move(change));
      });
    }
    const auto awaited = std::ranges::find(awaited_, sequence, &Awaited::sequence);
    if (awaited == awaited_.end() || awaited->is_done) return;
    change(*awaited);
    if (!is_driving_) drive();
  }

  void drive() {
    if (listener_ == nullptr) return;
    Listener& listener = *listener_;
    if (listener.is_driving_) return drive_later();
    const std::shared_ptr<Connection> self = shared_from_this();
    listener.is_driving_ = is_driving_ = true;
    while (listener_ != nullptr && advance()) {
    }
    listener.is_driving_ = is_driving_ = false;
  }

  // Takes one step. Returns false if the connection has to wait.
  bool advance() {
    if (peer_closing_ == Closing::reset || (peer_closing_ && awaited_.empty() && unread_.empty())) {
      end();
    } else if (!awaited_.empty() && awaited_.front().is_done) {
      respond();
    } else if (may_hand_over()) {
      hand_over();
    } else {
      return false;
    }
    return true;
  }

  void respond() {
    Awaited awaited = std::move(awaited_.front());
    awaited_.pop_front();
    if (awaited.close_reason) {
      listener_->logger_.info("closing the connection from {}: {}", peer_->remote_host, *awaited.close_reason);
      return end();
    }
    if (!awaited.response) return;
    const std::size_t header_size = response_header_size(*awaited.response, awaited.header);
    awaited.header.is_response = true;
    wire_->send(Side::server, std::move(awaited.header), *std::move(awaited.response), header_size);
  }

  bool may_hand_over() {
    if (unread_.empty() || !listener_->is_serving_ || loop().scheduler().monotonic() < muted_until_) return false;
    const Unread& next = unread_.front();
    const auto lets_it_pass = [&](const Awaited& awaited) {
      return !awaited.close_reason && awaited.pipelined_api == next.header.api_key;
    };
    if (std::ranges::all_of(awaited_, lets_it_pass)) return true;
    return listener_->service_.joins && listener_->service_.joins(*peer_, next.frame);
  }

  void hand_over() {
    Unread next = std::move(unread_.front());
    unread_.pop_front();
    awaited_.push_back({.sequence = ++last_sequence_, .header = std::move(next.header)});
    listener_->service_.handle({.frame = std::make_unique<OwnedFrame>(std::move(next.frame)),
                                .peer = peer_,
                                .responder = protocol::Responder(shared_from_this(), last_sequence_),
                                .received = loop().scheduler().monotonic()});
  }

  Listener* listener_;  // null once the connection has ended
  std::shared_ptr<Wire> wire_;
  std::shared_ptr<const protocol::Peer> peer_;
  std::list<Unread> unread_;
  std::list<Awaited> awaited_;
  std::uint64_t last_sequence_ = 0;
  std::optional<Closing> peer_closing_;
  MonotonicNs muted_until_;
  bool is_drive_posted_ = false;
  bool is_driving_ = false;
};

Listener::Listener(SimulatedExecutor& loop, Logger& logger, protocol::Peer local, Service service)
    : loop_(loop), logger_(logger), local_(std::move(local)), service_(std::move(service)) {}

Listener::~Listener() {
  for (const auto& [id, connection] : connections_) connection->detach();
}

void Listener::accept(const std::shared_ptr<Wire>& wire) {
  auto peer = std::make_shared<protocol::Peer>(local_);
  peer->connection_id = ++last_connection_id_;
  peer->remote_host = fmt::format("node{}", wire->node(Side::client));
  peer->remote_port = static_cast<std::uint16_t>(last_connection_id_);
  peer->loop = &loop_;
  connections_.emplace(last_connection_id_, std::make_shared<Connection>(*this, wire, std::move(peer)));
}

void Listener::set_serving(bool is_serving) {
  is_serving_ = is_serving;
  for (const auto& [id, connection] : connections_) connection->drive_later();
}

void Listener::disconnect_all() {
  while (!connections_.empty()) connections_.begin()->second->end();
}

}  // namespace cordwood::broker::simulation
