#include "net/client/socket_connection.h"

#include <fmt/format.h>
#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "net/client/loop_connector.h"
#include "protocol/header.h"
#include "protocol/messages/fetch.h"

namespace cordwood::net {

SocketConnection::SocketConnection(Context context, protocol::NodeAddress address, std::string client_id)
    : context_(std::move(context)), address_(std::move(address)), client_id_(std::move(client_id)) {}

SocketConnection::~SocketConnection() {
  close_socket();
  for (const Outstanding& request : outstanding_) context_.loop.cancel(request.timer);
}

void SocketConnection::send(std::int16_t api_key, std::int16_t version, protocol::Payload body, DurationMs timeout,
                            Done done) {
  const std::int32_t id = last_correlation_id_ = last_correlation_id_ % INT32_MAX + 1;
  protocol::Encoder header(protocol::request_form(api_key, version));
  protocol::encode_request_header({api_key, version, id, client_id_}, header);
  body.pieces.insert(body.pieces.begin(), header.take_bytes());
  unsent_.push_back(std::move(body));
  const MonotonicNs deadline = context_.clock.monotonic() + to_ns(timeout);
  const TimerId timer = context_.loop.schedule(deadline, [this, id, timeout] { on_timeout(id, timeout); });
  outstanding_.push_back({api_key, version, id, deadline, timer, std::move(done)});
  if (state_ == State::closed) {
    start_connect();
  } else if (state_ == State::connected && !writer_.busy()) {
    write_requests();
  }
}

void SocketConnection::start_connect() {
  state_ = State::connecting;
  security::ClientSecurity security = context_.security ? context_.security(address_.role) : security::ClientSecurity();
  if (security.sasl) login_.emplace(std::move(security.sasl), client_id_, context_.clock, security::MayBlock::no);
  connector_ = std::make_unique<LoopConnector>(context_.loop, context_.clock, outstanding_.front().deadline,
                                               [this](auto connected) { start_session(std::move(connected)); });
  connector_->start(context_.resolver, address_, std::move(security.tls),
                    address_.role == protocol::NodeRole::broker ? context_.broker_receive_buffer : std::nullopt);
}

void SocketConnection::start_session(Result<std::unique_ptr<Transport>> connected) {
  connector_.reset();
  if (!connected) return fail(connected.error());
  transport_ = *std::move(connected);
  watched_events_ = EPOLLIN;
  const Result<EventLoop::WatchId> watch = context_.loop.watch(transport_->fd(), watched_events_, *this);
  if (!watch) return fail(watch.error());
  watch_ = *watch;
  state_ = State::connected;
  if (login_) start_login();
  write_requests();
}

void SocketConnection::start_login() {
  state_ = State::logging_in;
  const Result<ByteVector> frame = login_->start();
  if (!frame) return fail_login(frame.error());
  send_login_frame(*frame);
}

void SocketConnection::send_login_frame(const ByteVector& frame) {
  constexpr std::size_t kSizeBytes = 4;
  constexpr std::size_t kCorrelationIdAt = 8;
  // Only a broker from before KRaft wants tokens without a request header.
  if (writer_.busy() || frame.size() < kCorrelationIdAt + sizeof login_correlation_id_) {
    return fail_login({Errc::io, "the node does not follow the protocol"});
  }
  login_correlation_id_ = load_be<std::int32_t>(frame, kCorrelationIdAt);
  protocol::Payload payload;
  payload.pieces.emplace_back(to_vector(BytesView(frame).subspan(kSizeBytes)));
  writer_.start(std::move(payload));
}

void SocketConnection::read_login_responses() {
  do {
    const Result<std::shared_ptr<protocol::Frame>> frame =
        reader_.read(*transport_, login_correlation_id_, ByteCount{security::kMaxLoginResponseBytes});
    if (!frame) return fail_login(frame.error());
    if (*frame == nullptr) continue;
    const Result<std::optional<ByteVector>> next = login_->receive((*frame)->bytes());
    if (!next) return fail_login(next.error());
    if (*next) {
      send_login_frame(**next);
    } else {
      state_ = State::connected;
      is_login_fresh_ = true;
    }
    return write_requests();
  } while (transport_->has_buffered_input());
}

void SocketConnection::fail_login(const Error& cause) {
  fail({Errc::io, "the SASL login failed: " + cause.what, cause.sys_errno});
}

// An idle connection becomes readable when the node closes it. TLS also sends records that hold no data.
void SocketConnection::read_while_idle() {
  std::array<std::byte, 1> unexpected{};
  if (!transport_->is_tls() || transport_->read(unexpected).status != Moved::Status::would_block) close_socket();
}

void SocketConnection::on_events(std::uint32_t epoll_events) {
  if ((epoll_events & EPOLLOUT) != 0) write_requests();
  if ((epoll_events & (EPOLLIN | EPOLLERR | EPOLLHUP)) == 0) return;
  if (state_ == State::logging_in) return read_login_responses();
  if (state_ == State::connected) read_responses();
}

bool SocketConnection::start_next_request() {
  if (state_ != State::connected || unsent_.empty()) return false;
  if (login_ && !std::exchange(is_login_fresh_, false) && login_->is_renewal_due()) {
    if (outstanding_.size() == unsent_.size()) start_login();
    return writer_.busy();
  }
  writer_.start(std::move(unsent_.front()));
  unsent_.pop_front();
  return true;
}

void SocketConnection::write_requests() {
  while (writer_.busy() || start_next_request()) {
    const PayloadWriter::Progress progress = writer_.write(*transport_, ByteCount{INT32_MAX});
    if (progress == PayloadWriter::Progress::failed) return fail({Errc::io, writer_.error()});
    if (progress != PayloadWriter::Progress::done) break;
  }
  if (state_ == State::closed) return;
  const std::uint32_t wanted = writer_.busy() ? EPOLLIN | EPOLLOUT : EPOLLIN;
  if (std::exchange(watched_events_, wanted) == wanted) return;
  if (const Result<void> changed = context_.loop.change(watch_, wanted); !changed) fail(changed.error());
}

void SocketConnection::read_responses() {
  const std::weak_ptr alive(alive_);
  do {
    if (outstanding_.empty() && !reader_.has_unread_bytes()) return read_while_idle();
    if (outstanding_.empty()) return fail({Errc::io, "the node sent more responses than it got requests"});
    const bool is_fetch = outstanding_.front().api_key == protocol::FetchRequest::kApiKey;
    Result<std::shared_ptr<protocol::Frame>> frame = reader_.read(*transport_, outstanding_.front().correlation_id,
                                                                  is_fetch ? ByteCount{INT32_MAX} : kMaxResponseBytes);
    if (!frame) return fail(frame.error());
    if (*frame == nullptr && transport_->has_buffered_input()) continue;
    if (*frame == nullptr) return;
    Result<protocol::ResponseBody> body = body_of(std::move(*frame));
    if (!body) return fail(body.error());
    const Outstanding request = std::move(outstanding_.front());
    outstanding_.pop_front();
    context_.loop.cancel(request.timer);
    request.done(std::move(body));
    // Requests may be waiting for this response, so that the login can be renewed.
    if (!alive.expired() && login_ && !unsent_.empty()) write_requests();
  } while (!alive.expired() && state_ == State::connected &&
           (reader_.has_unread_bytes() || transport_->has_buffered_input()));
}

Result<protocol::ResponseBody> SocketConnection::body_of(std::shared_ptr<protocol::Frame> frame) const {
  const Outstanding& request = outstanding_.front();
  protocol::Decoder header(frame->bytes(), protocol::response_header_form(request.api_key, request.version));
  header.i32();  // the correlation id
  if (header.form() == protocol::Form::flexible) header.skip_tagged_fields();
  if (!header.ok()) return Error{Errc::io, "the header of the response is malformed"};
  const BytesView bytes = frame->bytes().subspan(header.position());
  return protocol::ResponseBody{std::move(frame), bytes};
}

void SocketConnection::on_timeout(std::int32_t correlation_id, DurationMs timeout) {
  if (state_ != State::connected) {
    const std::string_view step = connector_ ? connector_->activity() : "complete the SASL login";
    return fail({Errc::io, fmt::format("cannot {} within {} ms", step, timeout)});
  }
  // The response may have arrived while this process was paused.
  const std::weak_ptr alive(alive_);
  read_responses();
  if (alive.expired() || std::ranges::count(outstanding_, correlation_id, &Outstanding::correlation_id) == 0) return;
  fail({Errc::io, fmt::format("no response within {} ms", timeout)});
}

void SocketConnection::close_socket() {
  context_.loop.unwatch(std::exchange(watch_, 0));
  connector_.reset();
  login_.reset();
  transport_.reset();
  state_ = State::closed;
  writer_ = PayloadWriter();
  reader_.reset();
}

void SocketConnection::fail(const Error& cause) {
  const Error error{Errc::io, fmt::format("{}: {}", address_.to_string(), cause.what), cause.sys_errno};
  context_.logger.debug("Closed the connection of {} to {}", client_id_, error.message());
  close_socket();
  unsent_.clear();
  for (const Outstanding& request : outstanding_) context_.loop.cancel(request.timer);
  context_.loop.post([alive = std::weak_ptr(alive_), failed = std::exchange(outstanding_, {}), error] {
    for (const Outstanding& request : failed) {
      if (!alive.expired()) request.done(error);
    }
  });
}

}  // namespace cordwood::net
