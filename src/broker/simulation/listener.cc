#include "broker/simulation/listener.h"

#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "broker/simulation/owned_frame.h"
#include "protocol/header.h"
#include "protocol/request_queue.h"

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
      : listener_(&listener), wire_(std::move(wire)), peer_(std::move(peer)), requests_(listener.loop_.scheduler()) {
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
    update(
        [this, sequence, payload = std::move(payload)]() mutable { requests_.respond(sequence, std::move(payload)); });
  }

  void send_nothing(std::uint64_t sequence) override {
    update([this, sequence] {
      requests_.respond_nothing(sequence);
      headers_.erase(sequence);
    });
  }

  void close(std::uint64_t sequence, std::string why) override {
    update([this, sequence, why = std::move(why)] { requests_.fail(sequence, why); });
  }

  void close_after(std::uint64_t sequence, std::string why) override {
    update([this, sequence, why = std::move(why)] { requests_.close_after(sequence, why); });
  }

  void allow_pipelining(std::uint64_t sequence, std::int16_t api_key) override {
    update([this, sequence, api_key] { requests_.allow_pipelining(sequence, api_key); });
  }

  void mute(DurationMs duration) override {
    update([this, duration] {
      requests_.mute(duration);
      loop().schedule(requests_.muted_until(), [self = shared_from_this()] { self->drive(); });
    });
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
    while (requests_.next_response() != nullptr) requests_.pop_response();  // They may hold files.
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

  SimulatedExecutor& loop() { return listener_->loop_; }

  // Changes the queue, on the loop.
  void update(std::function<void()> change) {
    if (listener_ == nullptr) return;
    if (!loop().is_current()) {
      return loop().post(
          [self = shared_from_this(), change = std::move(change)]() mutable { self->update(std::move(change)); });
    }
    change();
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
    using State = protocol::RequestQueue::State;
    const State state = requests_.state();
    if (state == State::failed || state == State::finished) {
      listener_->logger_.info("closing the connection from {}: {}", peer_->remote_host, requests_.close_reason());
      end();
    } else if (peer_closing_ == Closing::reset || (peer_closing_ && requests_.empty() && unread_.empty())) {
      end();
    } else if (protocol::Payload* response = requests_.next_response()) {
      respond(std::move(*response));
    } else if (listener_->is_serving_ && !unread_.empty() && requests_.may_start(unread_.front().frame)) {
      hand_over();
    } else {
      return false;
    }
    return true;
  }

  void respond(protocol::Payload response) {
    Message header = std::move(headers_.extract(requests_.pop_response()).mapped());
    const std::size_t header_size = response_header_size(response, header);
    header.is_response = true;
    wire_->send(Side::server, std::move(header), std::move(response), header_size);
  }

  void hand_over() {
    Unread next = std::move(unread_.front());
    unread_.pop_front();
    const std::uint64_t sequence = requests_.start();
    headers_.emplace(sequence, std::move(next.header));
    listener_->service_.handle({.frame = std::make_unique<OwnedFrame>(std::move(next.frame)),
                                .peer = peer_,
                                .responder = protocol::Responder(shared_from_this(), sequence),
                                .received = loop().scheduler().monotonic()});
  }

  Listener* listener_;  // null once the connection has ended
  std::shared_ptr<Wire> wire_;
  std::shared_ptr<const protocol::Peer> peer_;
  std::list<Unread> unread_;
  protocol::RequestQueue requests_;
  std::map<std::uint64_t, Message> headers_;  // of the requests in the queue, by sequence number
  std::optional<Closing> peer_closing_;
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
