#include "net/connection.h"

#include <fmt/format.h>
#include <linux/sockios.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "net/connection_set.h"
#include "net/frames/request_reader.h"
#include "net/memory/loop_memory.h"
#include "protocol/request_queue.h"

namespace cordwood::net {

using protocol::RequestQueue;

namespace {

// How often a large request tries to get its memory.
constexpr DurationMs kMemoryRetryInterval{25};

// A client that has closed its side has almost always gone. This is how long its last request may still wait.
constexpr DurationMs kMaxWaitAfterShutdown{10'000};
constexpr std::int64_t kMaxTlsAlertBytes = 31;

// "connections.max.idle.ms" beyond this is as good as never, and would overflow in nanoseconds.
constexpr DurationMs kLongestIdle{INT64_MAX / 2'000'000};

// kafka-python discards a response that it reads together with the end of the stream. It would report a wrong password
// as a lost connection.
constexpr DurationMs kTimeToReadLastResponse{100};

// `queue` is SIOCINQ for bytes that were not read, or SIOCOUTQ for those that the client has not received.
std::int64_t queued_bytes(const Transport& transport, unsigned long queue) {
  int bytes = 0;
  return ::ioctl(transport.fd(), queue, &bytes) == 0 ? bytes : 0;
}

}  // namespace

template <class... Arguments>
void ConnectionChannel::on_loop(void (Connection::*method)(Arguments...), Arguments... arguments) {
  if (!loop_.on_loop_thread()) {
    loop_.post([self = shared_from_this(), method, ... moved = std::move(arguments)]() mutable {
      self->on_loop(method, std::move(moved)...);
    });
  } else if (connection_ != nullptr) {
    (connection_->*method)(std::move(arguments)...);
  }
}

void ConnectionChannel::send(std::uint64_t sequence, protocol::Payload payload) {
  on_loop(&Connection::answer, sequence, std::move(payload));
}

void ConnectionChannel::send_nothing(std::uint64_t sequence) {
  on_loop(&Connection::answer_nothing, sequence);
}

void ConnectionChannel::close(std::uint64_t sequence, std::string why) {
  on_loop(&Connection::refuse, sequence, std::move(why));
}

void ConnectionChannel::mute(DurationMs duration) {
  on_loop(&Connection::mute, duration);
}

void ConnectionChannel::allow_pipelining(std::uint64_t sequence, std::int16_t api_key) {
  on_loop(&Connection::allow_pipelining, sequence, api_key);
}

void ConnectionChannel::authenticated(std::shared_ptr<const protocol::Peer> peer) {
  on_loop(&Connection::authenticated, std::move(peer));
}

void ConnectionChannel::close_after(std::uint64_t sequence, std::string why) {
  on_loop(&Connection::close_after, sequence, std::move(why));
}

Connection::Connection(ConnectionSet& set, std::uint64_t id, std::unique_ptr<Transport> transport,
                       std::shared_ptr<const protocol::Peer> peer)
    : set_(set),
      id_(id),
      transport_(std::move(transport)),
      peer_(std::move(peer)),
      channel_(std::make_shared<ConnectionChannel>(set.loop(), *this)),
      reader_(std::make_unique<RequestReader>(set)),
      requests_(std::make_unique<RequestQueue>(set.clock())),
      writer_(set.shared_reads()),
      account_(std::make_unique<MemoryAccount>(set.memory())),
      affinity_(set.loop()) {}

Connection::~Connection() {
  channel_->detach();
  set_.loop().unwatch(watch_);
  set_.loop().cancel(idle_timer_);
  set_.loop().cancel(resume_timer_);
  if (login_) login_->on_lifted();
}

void Connection::require_login(SaslLimits limits) {
  reader_->set_login_limits(limits.budget, limits.max_receive_size);
  requests_->set_login(RequestQueue::Login::pending);
  login_ = std::make_unique<SaslLimits>(std::move(limits));
}

bool Connection::open() {
  // Edge-triggered for everything once and for all: no system call is spent on changing what is waited for.
  auto watch = set_.loop().watch(transport_->fd(), EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, *this);
  if (!watch) {
    set_.report(*peer_, watch.error().message());
    return false;
  }
  watch_ = *watch;
  if (transport_->has_buffered_input()) reader_->note_readable();
  last_activity_ = set_.clock().monotonic();
  check_idle_at(last_activity_ + to_ns(idle_limit()));
  return true;
}

// The calls of requests.

void Connection::answer(std::uint64_t sequence, protocol::Payload payload) {
  set_.shared_reads().note_response(payload);
  const EventLoop* const waker = set_.loop().idle_poster();
  affinity_.vote(waker != nullptr && LoopAffinity::may_follow_waker(payload) ? waker : nullptr);
  requests_->respond(sequence, std::move(payload));
  defer_turn();
}

void Connection::answer_nothing(std::uint64_t sequence) {
  requests_->respond_nothing(sequence);
  defer_turn();
}

void Connection::refuse(std::uint64_t sequence, std::string why) {
  requests_->fail(sequence, std::move(why));
  defer_turn();
}

void Connection::allow_pipelining(std::uint64_t sequence, std::int16_t api_key) {
  requests_->allow_pipelining(sequence, api_key);
  defer_turn();
}

void Connection::mute(DurationMs duration) {
  requests_->mute(duration);
}

void Connection::close_after(std::uint64_t sequence, std::string why) {
  requests_->close_after(sequence, std::move(why));
}

void Connection::authenticated(std::shared_ptr<const protocol::Peer> peer) {
  peer_ = std::move(peer);
  if (!login_) return;
  reader_->set_ordinary_limits();
  requests_->set_login(RequestQueue::Login::done);
  std::exchange(login_, nullptr)->on_lifted();
}

void Connection::defer_turn() {
  if (turn_ != Turn::waiting) return;
  turn_ = Turn::deferred;
  set_.drive_deferred(id_);
}

// The events that start a turn.

void Connection::on_events(std::uint32_t epoll_events) {
  if (epoll_events & EPOLLIN) reader_->note_readable();
  if ((epoll_events & (EPOLLOUT | EPOLLERR | EPOLLHUP)) && output_ == Output::blocked) output_ = Output::writable;
  if (epoll_events & (EPOLLRDHUP | EPOLLERR | EPOLLHUP)) {
    reader_->note_shutdown();
    if (client_ == Client::connected) {
      client_ = Client::shut_down;
      last_activity_ = set_.clock().monotonic();
      check_idle_at(last_activity_ + to_ns(std::min(idle_limit(), kMaxWaitAfterShutdown)));
    }
    if (epoll_events & (EPOLLERR | EPOLLHUP)) client_ = Client::reset;
  }
  drive();
}

void Connection::drive_if_deferred() {
  if (turn_ == Turn::deferred) drive();
}

void Connection::drive_from_backlog() {
  turn_ = Turn::waiting;
  drive();
}

void Connection::memory_is_there() {
  if (memory_wait_ == MemoryWait::request) memory_wait_ = MemoryWait::none;
  const bool takes_it = reader_->state() == RequestReader::State::needs_memory && turn_ != Turn::backlogged &&
                        !writer_.busy() && requests_->state() == RequestQueue::State::idle;
  const std::shared_ptr<ByteBudget> budget = set_.budget();
  drive();
  // The budget has counted on this connection to take the memory, and has left others waiting.
  if (!takes_it) budget->give_back({0});
}

void Connection::response_memory_is_there() {
  if (memory_wait_ == MemoryWait::response) memory_wait_ = MemoryWait::none;
  drive();
}

void Connection::cold_bytes_are_there(Result<ByteVector> bytes) {
  output_ = Output::writable;
  writer_.set_cold_bytes(std::move(bytes));
  drive();
}

// A turn.

void Connection::drive() {
  if (turn_ == Turn::backlogged) return;
  turn_ = Turn::running;
  const ByteCount allowed{login_ ? ConnectionSet::kLoginBytesPerTurn : ConnectionSet::kBytesPerTurn};
  turn_left_ = allowed;
  Step next = Step::again;
  while (next == Step::again) next = step();
  reader_->end_turn();
  set_.note_turn(allowed - turn_left_);
  if (next == Step::close) return set_.remove(id_);

  turn_ = next == Step::yield ? Turn::backlogged : Turn::waiting;
  if (turn_ == Turn::backlogged) set_.drive_later(id_);
  account_for_memory();
  if (affinity_.target() != nullptr && is_at_rest()) set_.move_to_target(*this);
}

Connection::Step Connection::step() {
  if (writer_.busy() || start_response()) return write();
  if (client_ == Client::reset && !requests_->empty()) return Step::close;
  switch (requests_->state()) {
    case RequestQueue::State::idle:
    case RequestQueue::State::pipelining:
      return set_.quiet() ? Step::wait : read();
    case RequestQueue::State::muted:
      return resume_at(requests_->muted_until());
    case RequestQueue::State::finished:
      return close_after_last_response();
    case RequestQueue::State::failed:
      return close(requests_->close_reason());
    case RequestQueue::State::busy:
    case RequestQueue::State::closing:
      break;
  }
  return Step::wait;
}

bool Connection::start_response() {
  protocol::Payload* response = requests_->next_response();
  if (response == nullptr) return false;
  writer_.start(std::move(*response));
  do {
    requests_->pop_response();
    response = requests_->next_response();
  } while (response != nullptr && writer_.join(*response));
  return true;
}

Connection::Step Connection::write() {
  if (output_ != Output::writable) return Step::wait;
  const std::uint64_t before = writer_.bytes_sent();
  // A small response leaves even if its request has used up the turn.
  const auto progress = writer_.write(*transport_, std::max(turn_left_, ByteCount{1}), set_.read_mode());
  const ByteCount sent{static_cast<std::int64_t>(writer_.bytes_sent() - before)};
  turn_left_ -= sent;
  if (sent.value > 0) last_activity_ = set_.clock().monotonic();
  switch (progress) {
    case PayloadWriter::Progress::done:
      return Step::again;
    case PayloadWriter::Progress::used_turn:
      return Step::yield;
    case PayloadWriter::Progress::blocked:
      output_ = Output::blocked;
      return Step::wait;
    case PayloadWriter::Progress::cold_file:
      output_ = Output::reading_file;
      set_.read_cold_range(id_, writer_.cold_range());
      return Step::wait;
    case PayloadWriter::Progress::failed:
      break;
  }
  return close(writer_.peer_is_gone() ? std::string_view() : writer_.error());
}

Connection::Step Connection::read() {
  if (turn_left_.value <= 0 && reader_->state() != RequestReader::State::drained) return Step::yield;
  const ByteCount cost = reader_->advance(*transport_);
  turn_left_ -= cost;
  if (cost.value > 0) last_activity_ = set_.clock().monotonic();
  switch (reader_->state()) {
    case RequestReader::State::reading:
      return Step::again;
    case RequestReader::State::drained:
      return Step::wait;
    case RequestReader::State::has_frame:
      return start_request();
    case RequestReader::State::needs_memory:
      return wait_for_request_memory();
    // In these two cases, earlier requests still get their responses.
    case RequestReader::State::bad_size:
      return requests_->empty() ? close_for_bad_size() : Step::wait;
    case RequestReader::State::ended:
      return requests_->empty() ? Step::close : Step::wait;
    case RequestReader::State::failed:
      break;
  }
  return close(transport_->failure().empty() ? "" : "TLS failed: " + transport_->failure());
}

Connection::Step Connection::start_request() {
  if (!requests_->may_start(reader_->frame())) return Step::wait;
  if (set_.memory().are_responses_full() && !login_ && !set_.sink().has_small_response(reader_->frame())) {
    if (client_ == Client::reset) return Step::close;
    if (std::exchange(memory_wait_, MemoryWait::response) != MemoryWait::response) {
      set_.wake_when_response_memory_is_there(id_);
    }
    return Step::wait;
  }
  turn_left_ -= ByteCount{ConnectionSet::kRequestCost};
  set_.sink().handle({.frame = reader_->take_frame(),
                      .peer = peer_,
                      .responder = protocol::Responder(channel_, requests_->start()),
                      .received = set_.clock().monotonic()});
  return Step::again;
}

Connection::Step Connection::wait_for_request_memory() {
  if (client_ == Client::reset) return Step::close;
  const FrameReader& frames = reader_->frames();
  if (frames.uses_large_pools()) return resume_at(set_.clock().monotonic() + to_ns(kMemoryRetryInterval));
  if (std::exchange(memory_wait_, MemoryWait::request) == MemoryWait::request) return Step::wait;
  if (login_) {
    set_.wake_when_memory_is_there(id_, frames.memory_wanted(), frames.budget());
  } else {
    set_.wake_when_memory_is_available(id_, frames.memory_wanted(), frames.rank());
  }
  return Step::wait;
}

Connection::Step Connection::resume_at(MonotonicNs time) {
  set_.loop().cancel(resume_timer_);
  resume_timer_ = set_.loop().schedule(time, [this] { drive(); });
  return Step::wait;
}

Connection::Step Connection::close(std::string_view why) {
  if (!why.empty()) set_.report(*peer_, why);
  return Step::close;
}

Connection::Step Connection::close_after_last_response() {
  const MonotonicNs time = std::max(last_activity_ + to_ns(kTimeToReadLastResponse), requests_->muted_until());
  if (client_ == Client::connected && set_.clock().monotonic() < time) return resume_at(time);
  // Closing a socket with unread input resets the connection, which may discard the response.
  reader_->end_turn();  // frees the read buffer
  const MutableBytesView discarded = set_.read_buffer().prepare();
  std::ignore = ::recv(transport_->fd(), discarded.data(), discarded.size(), MSG_DONTWAIT);
  return close(requests_->close_reason());
}

Connection::Step Connection::close_for_bad_size() {
  // The first bytes of a TLS handshake record, read as a size.
  constexpr std::int32_t kTlsHelloPrefix = 0x1603;
  const std::int32_t size = reader_->frames().announced_size();
  if (!login_ && size > 0 && size <= set_.settings().request_max_bytes.value) {
    set_.warn_of_request_beyond_budget(*peer_, {size});
    return Step::close;
  }
  const bool is_tls_hello = !requests_->has_started_any() && !transport_->is_tls() && size >> 16 == kTlsHelloPrefix;
  return close(fmt::format("invalid request size of {} bytes ({} is {}){}", size,
                           login_ ? "sasl.server.max.receive.size" : "socket.request.max.bytes",
                           login_ ? login_->max_receive_size : set_.settings().request_max_bytes,
                           is_tls_hello ? "; the client uses TLS, but this listener does not" : ""));
}

// Memory and idleness.

void Connection::account_for_memory() {
  const ByteCount response_before = account_->response();
  account_->set(reader_->unadmitted_memory(), writer_.memory_held());
  if (holds_memory()) {
    set_.watch_progress();
  } else {
    account_->stop_observing();
  }
  if (account_->response() != response_before) set_.response_memory_changed(*this);
}

bool Connection::holds_memory() const {
  return reader_->frames().inside_frame() || account_->input().value > 0 || account_->response().value > 0 ||
         account_->has_large_response() || writer_.holds_source_memory();
}

ByteCount Connection::response_memory() const {
  return account_->response();
}

std::optional<std::string> Connection::check_progress() {
  const FrameReader& frames = reader_->frames();
  const bool is_sending = writer_.busy() && output_ == Output::blocked;
  const bool is_receiving =
      !writer_.busy() && frames.inside_frame() && reader_->state() == RequestReader::State::drained;
  if (!is_sending && !is_receiving) {
    account_->stop_observing();
    return std::nullopt;
  }
  // The socket's buffers hide megabytes of progress from the event loop.
  const std::int64_t transferred = reader_->bytes_read() + queued_bytes(*transport_, SIOCINQ) +
                                   static_cast<std::int64_t>(writer_.bytes_sent()) -
                                   queued_bytes(*transport_, SIOCOUTQ);
  const ByteCount size = is_sending ? writer_.response_size() : ByteCount{frames.announced_size()};
  const MemoryAccount::Verdict verdict = account_->observe(set_.clock().monotonic(), transferred, size);
  if (!verdict.is_stalled) return std::nullopt;

  const bool has_request = frames.inside_frame() && reader_->state() != RequestReader::State::needs_memory &&
                           frames.announced_size() > MemoryAccount::kFreeBytes.value;
  const bool has_large_request = has_request && frames.uses_large_pools() && frames.guaranteed_bytes() == 0;
  const bool is_in_the_way = (has_request && !frames.uses_large_pools() && frames.budget().has_waiters()) ||
                             (account_->input().value > 0 && set_.memory().is_input_full()) ||
                             (account_->response().value > 0 && set_.memory().are_responses_full()) ||
                             (verdict.is_remote_memory_wanted && writer_.holds_source_memory()) ||
                             ((has_large_request || account_->has_large_response()) && verdict.is_large_memory_wanted);
  if (!is_in_the_way) return std::nullopt;
  return fmt::format("its {} of {} bytes stalled while other connections were waiting for memory",
                     is_sending ? "response" : "request", size);
}

bool Connection::is_at_rest() const {
  return turn_ == Turn::waiting && client_ == Client::connected && !login_ && !reader_->has_input() &&
         requests_->state() == RequestQueue::State::idle && !writer_.busy();
}

bool Connection::is_reclaimable(MonotonicNs now) const {
  const DurationMs min_idle = requests_->has_started_any() || has_moved_ ? kMinIdleTime : kMinSilentTime;
  return now - last_activity_ >= to_ns(min_idle) && is_at_rest() && !transport_->has_buffered_input() &&
         queued_bytes(*transport_, SIOCINQ) == 0 && queued_bytes(*transport_, SIOCOUTQ) == 0;
}

DurationMs Connection::idle_limit() const {
  // Closing loses nothing but a response, unless further requests have arrived.
  const bool is_abandoned = client_ != Client::connected && !requests_->empty() && !reader_->has_input() &&
                            queued_bytes(*transport_, SIOCINQ) <= (transport_->is_tls() ? kMaxTlsAlertBytes : 0);
  const DurationMs idle = set_.settings().max_idle_ms;
  return std::min(idle.value < 0 ? kLongestIdle : idle, is_abandoned ? kMaxWaitAfterShutdown : kLongestIdle);
}

void Connection::check_idle_at(MonotonicNs deadline) {
  set_.loop().cancel(idle_timer_);
  idle_timer_ = set_.loop().schedule(deadline, [this] { check_idle(); });
}

void Connection::check_idle() {
  const MonotonicNs now = set_.clock().monotonic();
  const bool is_connected = client_ == Client::connected;
  const bool waits_for_broker = !requests_->empty() || memory_wait_ == MemoryWait::response ||
                                reader_->state() == RequestReader::State::needs_memory;
  MonotonicNs deadline = (is_connected && waits_for_broker ? now : last_activity_) + to_ns(idle_limit());
  if (!is_connected) deadline = std::min(deadline, now + to_ns(kMaxWaitAfterShutdown));
  if (deadline > now) return check_idle_at(deadline);
  set_.remove(id_);
}

}  // namespace cordwood::net
