#include "net/connection.h"

#include <fmt/format.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/threads/spares.h"
#include "net/connection_set.h"
#include "net/memory/loop_memory.h"

namespace cordwood::net {
namespace {

// How often a large request tries to get its memory.
constexpr DurationMs kMemoryRetryInterval{25};

// A client that has closed its side has almost always gone. This is how long its last request may still wait.
constexpr DurationMs kMaxWaitAfterShutdown{10'000};
constexpr std::int64_t kMaxTlsAlertBytes = 31;

// "connections.max.idle.ms" beyond this is as good as never, and would overflow in nanoseconds.
constexpr DurationMs kLongestIdle{INT64_MAX / 2'000'000};

// What a client that has not logged in may send with one read, and before other connections have their turn.
constexpr std::size_t kLoginReadBytes = 4 * KiB;
constexpr std::int64_t kLoginBytesPerTurn = 64 * KiB;

// kafka-python discards a response that it reads together with the end of the stream. It would report a wrong password
// as a lost connection.
constexpr DurationMs kTimeToReadLastResponse{100};

constexpr std::size_t kFrameSizeBytes = 4;

// The socket is not reported as readable until it holds `bytes`, is full, or has ended.
void set_receive_watermark(const Transport& transport, int bytes) {
  ::setsockopt(transport.fd(), SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof(bytes));
  // No read triggers an ACK meanwhile. If ACKs were delayed, a client with a full send buffer would stall.
  const int on = 1;
  if (bytes > 1) ::setsockopt(transport.fd(), IPPROTO_TCP, TCP_QUICKACK, &on, sizeof(on));
}

// `queue` is SIOCINQ for bytes that were not read, or SIOCOUTQ for those that the client has not received.
std::int64_t queued_bytes(const Transport& transport, unsigned long queue) {
  int bytes = 0;
  return ::ioctl(transport.fd(), queue, &bytes) == 0 ? bytes : 0;
}

// How long ago the newest bytes arrived, if the socket has any that were not read.
std::optional<DurationMs> age_of_unread_bytes(const Transport& transport) {
  std::byte first{};
  if (::recv(transport.fd(), &first, 1, MSG_PEEK | MSG_DONTWAIT) <= 0) return std::nullopt;
  tcp_info info{};
  socklen_t size = sizeof(info);
  if (::getsockopt(transport.fd(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return std::nullopt;
  return DurationMs{info.tcpi_last_data_recv};
}

}  // namespace

template <class Function>
void ConnectionChannel::on_loop(Function function) {
  if (loop_.on_loop_thread()) {
    if (connection_ != nullptr) function(*connection_);
    return;
  }
  loop_.post([self = shared_from_this(), function = std::move(function)]() mutable {
    if (self->connection_ != nullptr) function(*self->connection_);
  });
}

void ConnectionChannel::send(std::uint64_t sequence, protocol::Payload payload) {
  on_loop([sequence, payload = std::move(payload)](Connection& connection) mutable {
    connection.answer(sequence, std::move(payload));
  });
}

void ConnectionChannel::send_nothing(std::uint64_t sequence) {
  on_loop([sequence](Connection& connection) { connection.answer_nothing(sequence); });
}

void ConnectionChannel::close(std::uint64_t sequence, std::string why) {
  on_loop([sequence, why = std::move(why)](Connection& connection) mutable { connection.refuse(sequence, std::move(why)); });
}

void ConnectionChannel::mute(DurationMs duration) {
  on_loop([duration](Connection& connection) { connection.mute(duration); });
}

void ConnectionChannel::allow_pipelining(std::uint64_t sequence, std::int16_t api_key) {
  on_loop([sequence, api_key](Connection& connection) { connection.allow_pipelining(sequence, api_key); });
}

void ConnectionChannel::authenticated(std::shared_ptr<const protocol::Peer> peer) {
  on_loop([peer = std::move(peer)](Connection& connection) { connection.authenticated(peer); });
}

void ConnectionChannel::close_after(std::uint64_t sequence, std::string why) {
  on_loop([sequence, why = std::move(why)](Connection& connection) mutable { connection.close_after(sequence, std::move(why)); });
}

BytesView ConnectionChannel::read_ahead(std::uint64_t sequence) {
  return loop_.on_loop_thread() && connection_ != nullptr ? connection_->read_ahead(sequence) : BytesView();
}

std::unique_ptr<protocol::Frame> ConnectionChannel::merge(std::uint64_t sequence, std::size_t count, std::size_t size) {
  CHECK(size > 0 && size <= read_ahead(sequence).size(), "{} bytes cannot be merged into a request", size);
  return connection_->merge(sequence, count, size);
}

Connection::Connection(ConnectionSet& set, std::uint64_t id, std::unique_ptr<Transport> transport,
                       std::shared_ptr<const protocol::Peer> peer)
    : set_(set),
      id_(id),
      transport_(std::move(transport)),
      peer_(std::move(peer)),
      channel_(std::make_shared<ConnectionChannel>(set.loop(), *this)),
      reader_(set.pool(), set.budget(), set.settings().request_max_bytes),
      writer_(set.shared_reads()),
      affinity_(set.loop()),
      account_(std::make_unique<MemoryAccount>(set.memory())) {
  reader_.set_limits(set.budget(), set.largest_request(), FrameReader::Advance::whole);
  reader_.set_large_pools(set.memory().limits().large_requests);
}

Connection::~Connection() {
  channel_->detach();
  set_.loop().unwatch(watch_);
  set_.loop().cancel(idle_timer_);
  set_.loop().cancel(retry_timer_);
  set_.loop().cancel(unmute_timer_);
  if (login_) login_->on_lifted();
}

void Connection::require_login(SaslLimits limits) {
  reader_.set_limits(limits.budget, limits.max_receive_size, FrameReader::Advance::minimal);
  login_ = std::make_unique<SaslLimits>(std::move(limits));
}

void Connection::authenticated(std::shared_ptr<const protocol::Peer> peer) {
  peer_ = std::move(peer);
  if (!login_) return;
  reader_.set_limits(set_.budget(), set_.largest_request(), FrameReader::Advance::whole);
  std::exchange(login_, nullptr)->on_lifted();
}

void Connection::close_after(std::uint64_t sequence, std::string why) {
  if (last_request_ || find_awaited(sequence) == nullptr) return;
  last_request_ = std::make_unique<LastRequest>(LastRequest{sequence, std::move(why)});
}

bool Connection::open() {
  // Edge-triggered for everything once and for all: no system call is spent on changing what is waited for.
  auto watch = set_.loop().watch(transport_->fd(), EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, *this);
  if (!watch) {
    set_.report(*peer_, watch.error().message());
    return false;
  }
  watch_ = *watch;
  readable_ = transport_->has_buffered_input();
  last_activity_ = set_.clock().monotonic();
  if (const std::optional<DurationMs> idle = idle_limit()) schedule_idle_check(last_activity_ + to_ns(*idle));
  return true;
}

void Connection::on_events(std::uint32_t epoll_events) {
  if (epoll_events & (EPOLLIN | EPOLLRDHUP | EPOLLERR | EPOLLHUP)) readable_ = true;
  if (epoll_events & (EPOLLOUT | EPOLLERR | EPOLLHUP)) writable_ = true;
  if ((epoll_events & (EPOLLRDHUP | EPOLLHUP)) && !std::exchange(peer_shut_down_, true)) {
    last_activity_ = set_.clock().monotonic();
    schedule_idle_check(last_activity_ + to_ns(std::min(idle_limit().value_or(kLongestIdle), kMaxWaitAfterShutdown)));
  }
  if (epoll_events & (EPOLLERR | EPOLLHUP)) reset_ = true;
  drive();
}

void Connection::drive() {
  if (!set_.begin_driving()) {
    set_.drive_later(id_);
    return;
  }
  driving_ = true;
  turn_left_ = login_ ? kLoginBytesPerTurn : ConnectionSet::kBytesPerTurn;
  is_drive_deferred_ = false;
  input_ = BytesView(leftover_).subspan(leftover_used_);
  Step step = Step::again;
  while (step == Step::again && !over_) step = writer_.busy() ? write_some() : is_answered() ? begin_answer() : read_some();
  driving_ = false;
  if (!over_) keep_leftover();
  set_.end_driving();
  if (over_) return set_.remove(id_);  // destroys this
  account_for_memory();
  if (affinity_.target() != nullptr && is_at_rest()) set_.move_to_target(*this);  // may destroy this
}

void Connection::account_for_memory() {
  const bool has_input = reader_.inside_frame() || !leftover_.empty() || held_;
  if (!has_input && !writer_.busy() && !holds_memory_) return;
  const std::size_t input = reader_.guaranteed_bytes() + leftover_.capacity() + (held_ ? held_->bytes().size() : 0);
  const ByteCount response_before = account_->response();
  account_->set({static_cast<std::int64_t>(input)}, writer_.memory_held());
  holds_memory_ = reader_.inside_frame() || account_->input().value > 0 || account_->response().value > 0 ||
                  account_->has_large_response();
  if (holds_memory_) {
    set_.watch_progress();
  } else {
    account_->stop_observing();
  }
  if (account_->response() != response_before) set_.response_memory_changed(*this);
}

ByteCount Connection::response_memory() const { return account_->response(); }

std::optional<std::string> Connection::check_progress() {
  const bool is_sending = writer_.busy() && !writable_;
  const bool is_receiving = !writer_.busy() && reader_.inside_frame() && !readable_ && !needs_memory_;
  if (!is_sending && !is_receiving) {
    account_->stop_observing();
    return std::nullopt;
  }
  // The socket's buffers hide megabytes of progress from the event loop.
  const std::int64_t transferred = bytes_read_ + queued_bytes(*transport_, SIOCINQ) +
                                   static_cast<std::int64_t>(writer_.bytes_sent()) - queued_bytes(*transport_, SIOCOUTQ);
  const ByteCount size = is_sending ? writer_.response_size() : ByteCount{reader_.announced_size()};
  const MemoryAccount::Verdict verdict = account_->observe(set_.clock().monotonic(), transferred, size);
  if (!verdict.is_stalled) return std::nullopt;

  const bool has_request = reader_.inside_frame() && !needs_memory_ &&
                           reader_.announced_size() > MemoryAccount::kFreeBytes.value;
  const bool has_large_request = has_request && reader_.uses_large_pools() && reader_.guaranteed_bytes() == 0;
  const bool is_in_the_way = (has_request && !reader_.uses_large_pools() && reader_.budget().has_waiters()) ||
                             (account_->input().value > 0 && set_.memory().is_input_full()) ||
                             (account_->response().value > 0 && set_.memory().are_responses_full()) ||
                             ((has_large_request || account_->has_large_response()) && verdict.is_large_memory_wanted);
  if (!is_in_the_way) return std::nullopt;
  return fmt::format("its {} of {} bytes stalled while other connections were waiting for memory",
                     is_sending ? "response" : "request", size);
}

bool Connection::is_at_rest() const {
  const bool has_input = reader_.inside_frame() || !leftover_.empty() || held_;
  const bool has_output = !awaited_.empty() || writer_.busy();
  const bool is_restricted = login_ || last_request_ || unmute_timer_ != 0;
  return !has_input && !has_output && !is_restricted && !peer_shut_down_ && !reset_;
}

bool Connection::is_reclaimable(MonotonicNs now) const {
  const DurationMs min_idle = sequence_ > 0 || has_moved_ ? kMinIdleTime : kMinSilentTime;
  return now - last_activity_ >= to_ns(min_idle) && is_at_rest() && !transport_->has_buffered_input() &&
         queued_bytes(*transport_, SIOCINQ) == 0 && queued_bytes(*transport_, SIOCOUTQ) == 0;
}

void Connection::drive_if_deferred() {
  if (is_drive_deferred_) drive();
}

Connection::Step Connection::write_some() {
  if (!writable_ || is_reading_cold_range_) return Step::wait;
  std::uint64_t before = writer_.bytes_sent();
  auto progress = writer_.write(*transport_, {turn_left_}, set_.read_mode());
  auto count = static_cast<std::int64_t>(writer_.bytes_sent() - before);
  turn_left_ -= count;
  if (count > 0) last_activity_ = set_.clock().monotonic();
  switch (progress) {
    case PayloadWriter::Progress::done: return Step::again;
    case PayloadWriter::Progress::blocked: writable_ = false; return Step::wait;
    case PayloadWriter::Progress::used_turn: set_.drive_later(id_); return Step::wait;
    case PayloadWriter::Progress::cold_file:
      is_reading_cold_range_ = true;
      set_.read_cold_range(id_, writer_.cold_range());
      return Step::wait;
    case PayloadWriter::Progress::failed: break;
  }
  return end(writer_.peer_is_gone() ? std::string_view() : writer_.error());
}

Connection::Step Connection::read_some() {
  if (!awaited_.empty() && reset_) return end();
  if (last_request_) return end_after_last_request();
  if (set_.quiet() || unmute_timer_ != 0) return Step::wait;
  if (!awaited_.empty() && (held_ ? !is_pipelined(held_->bytes()) : !pipelined_api())) {
    if (held_ || login_ || is_closing_) return Step::wait;
    if (turn_left_ > 0 && next_joins()) return take_input();
    if (!should_read_to_join()) return Step::wait;
  }
  if (turn_left_ <= 0) {
    set_.drive_later(id_);
    return Step::wait;
  }
  if (held_) return hand_over_or_hold(std::move(held_));
  if (!input_.empty() || needs_memory_ || has_bad_size_) return take_input();
  // Half-closed by the peer. The connection ends once everything it has asked is answered.
  if (read_ended_) return awaited_.empty() ? end() : Step::wait;
  if (!readable_) return wait_for_input();
  if (std::exchange(has_low_watermark_, false)) set_receive_watermark(*transport_, 1);

  MutableBytesView room = reader_.room();
  bool into_frame = !room.empty();
  const bool reads_little = login_ || set_.memory().is_input_full();
  if (!into_frame) room = reads_little ? set_.scratch().first(kLoginReadBytes) : set_.scratch();
  Moved moved = transport_->read(room);
  switch (moved.status) {
    case Moved::Status::would_block: readable_ = false; return wait_for_input();
    case Moved::Status::end: read_ended_ = true; return Step::again;
    case Moved::Status::failed: return end(transport_->failure().empty() ? "" : "TLS failed: " + transport_->failure());
    case Moved::Status::some: break;
  }
  last_activity_ = set_.clock().monotonic();
  bytes_read_ += static_cast<std::int64_t>(moved.count);
  // Tiny TLS records cost far more than their bytes, and may keep coming without the socket ever being drained.
  turn_left_ -= std::max(static_cast<std::int64_t>(moved.count), moved.may_have_more ? ConnectionSet::kRequestCost : 0);
  // A short read has emptied the socket, and what comes later is a new edge; only the end of the stream may be behind it.
  if (moved.count < room.size() && !moved.may_have_more && !peer_shut_down_) readable_ = false;
  if (into_frame) return next_frame(reader_.filled(moved.count));
  set_.read_buffer().commit(moved.count);
  input_ = room.first(moved.count);
  return awaited_.empty() ? take_input() : Step::again;
}

Connection::Step Connection::wait_for_input() {
  // With fewer bytes, setting and resetting the watermark costs about what it saves.
  constexpr std::int64_t kMinWatermark = 256 * KiB;
  constexpr std::int64_t kMaxWatermark = 1 * MiB;
  const std::int64_t missing = reader_.missing_bytes();
  if (missing < kMinWatermark || has_low_watermark_) return Step::wait;
  // TLS may hold some of the missing bytes already.
  if (transport_->is_tls() || login_) return Step::wait;
  has_low_watermark_ = true;
  set_receive_watermark(*transport_, static_cast<int>(std::min(missing, kMaxWatermark)));
  return Step::wait;
}

Connection::Step Connection::take_input() {
  if (std::unique_ptr<protocol::Frame> frame = borrow_frame()) return hand_over_or_hold(std::move(frame));
  reader_.set_guaranteed_size(set_.memory().is_input_full() ? kLoginReadBytes : FrameReader::kFirstPiece);
  return next_frame(reader_.take(input_));
}

BytesView Connection::whole_frame() const {
  if (reader_.inside_frame() || input_.size() < kFrameSizeBytes) return {};
  const std::int64_t size = load_be<std::int32_t>(input_, 0);
  const BytesView rest = input_.subspan(kFrameSizeBytes);
  if (size <= 0 || size > std::ssize(rest) || size > set_.settings().request_max_bytes.value) return {};
  return rest.first(static_cast<std::size_t>(size));
}

std::unique_ptr<protocol::Frame> Connection::borrow_frame() {
  if (login_ || input_.size() < ReadBuffer::kMinBorrowedBytes) return nullptr;
  const BytesView body = whole_frame();
  std::unique_ptr<protocol::Frame> frame = set_.read_buffer().borrow(body);
  if (frame) input_ = input_.subspan(kFrameSizeBytes + body.size());
  return frame;
}

Connection::Step Connection::next_frame(FrameReader::State state) {
  needs_memory_ = state == FrameReader::State::need_memory;
  switch (state) {
    case FrameReader::State::need_bytes: return Step::again;
    case FrameReader::State::need_memory:
      if (reset_) return end();
      wait_for_memory();
      return Step::wait;
    case FrameReader::State::bad_size:
      // Earlier requests still get their responses.
      has_bad_size_ = true;
      if (!awaited_.empty()) return Step::wait;
      return end_for_bad_size();
    case FrameReader::State::frame_ready: return hand_over_or_hold(reader_.frame());
  }
  return Step::again;
}

void Connection::wait_for_memory() {
  if (reader_.uses_large_pools()) {
    if (retry_timer_ != 0) return;
    retry_timer_ = set_.loop().schedule(set_.clock().monotonic() + to_ns(kMemoryRetryInterval), [this] {
      retry_timer_ = 0;
      drive();
    });
  } else if (!std::exchange(memory_wake_set_, true)) {
    if (login_) return set_.wake_when_memory_is_there(id_, reader_.memory_wanted(), reader_.budget());
    set_.wake_when_memory_is_available(id_, reader_.memory_wanted(), reader_.rank());
  }
}

void Connection::mute(DurationMs duration) {
  const MonotonicNs until = set_.clock().monotonic() + to_ns(duration);
  if (unmute_timer_ != 0 && until <= muted_until_) return;
  muted_until_ = until;
  set_.loop().cancel(unmute_timer_);
  unmute_timer_ = set_.loop().schedule(until, [this] {
    unmute_timer_ = 0;
    drive();
  });
}

void Connection::memory_is_there() {
  memory_wake_set_ = false;
  const bool may_not_read = writer_.busy() || unmute_timer_ != 0 || !awaited_.empty();
  const std::shared_ptr<ByteBudget> budget = set_.budget();
  drive();  // may destroy this
  // The budget has counted on this connection to take the memory, and has left others waiting.
  if (may_not_read) budget->give_back({0});
}

void Connection::response_memory_is_there() {
  waits_for_response_memory_ = false;
  drive();
}

void Connection::cold_bytes_are_there(Result<ByteVector> bytes) {
  is_reading_cold_range_ = false;
  writer_.set_cold_bytes(std::move(bytes));
  drive();
}

std::optional<std::int16_t> Connection::pipelined_api() const {
  if (awaited_.empty() || login_ || awaited_.size() >= kMaxPipelinedRequests) return std::nullopt;
  const std::optional<std::int16_t> api = awaited_.front().pipelined_api;
  // A response that waits for its turn counts too: its client has not seen it yet.
  const auto allows_it = [&](const Awaited& request) {
    return request.pipelined_api == api && !(request.answer && std::holds_alternative<Refusal>(*request.answer));
  };
  return api && std::ranges::all_of(awaited_, allows_it) ? api : std::nullopt;
}

bool Connection::is_pipelined(BytesView frame) const {
  return frame.size() >= sizeof(std::int16_t) && pipelined_api() == load_be<std::int16_t>(frame, 0);
}

Connection::Step Connection::hand_over_or_hold(std::unique_ptr<protocol::Frame> frame) {
  const BytesView bytes = frame->bytes();
  if (set_.memory().are_responses_full() && !login_ && !set_.sink().has_small_response(bytes)) {
    if (reset_) return end();
    held_ = std::move(frame);
    if (!std::exchange(waits_for_response_memory_, true)) set_.wake_when_response_memory_is_there(id_);
    return Step::wait;
  }
  if (awaited_.empty() || is_pipelined(bytes) || set_.sink().joins(*peer_, bytes)) {
    hand_over(std::move(frame));
  } else {
    held_ = std::move(frame);
  }
  return Step::again;
}

void Connection::hand_over(std::unique_ptr<protocol::Frame> frame) {
  // A fetch that an earlier request has completed must not wait for this one.
  set_.loop().cancel_stand_in();
  awaited_.emplace_back();
  turn_left_ -= ConnectionSet::kRequestCost;
  protocol::Request request;
  request.frame = std::move(frame);
  request.peer = peer_;
  request.responder = protocol::Responder(channel_, ++sequence_);
  request.received = set_.clock().monotonic();
  is_handing_over_ = true;
  set_.sink().handle(std::move(request));
  is_handing_over_ = false;
}

BytesView Connection::read_ahead(std::uint64_t sequence) const {
  if (!is_handing_over_ || sequence != sequence_ || login_ || last_request_ || unmute_timer_ != 0) return {};
  // No whole frame within this limit is larger than socket.request.max.bytes.
  const auto limit = std::min(FrameReader::kFirstPiece, static_cast<std::size_t>(set_.settings().request_max_bytes.value));
  return input_.first(std::min(input_.size(), limit));
}

std::unique_ptr<protocol::Frame> Connection::merge(std::uint64_t sequence, std::size_t count, std::size_t size) {
  Awaited* const request = find_awaited(sequence);
  CHECK(request != nullptr, "requests were merged into one that has its response");
  request->is_merged = true;
  turn_left_ -= static_cast<std::int64_t>(count) * ConnectionSet::kRequestCost;
  std::unique_ptr<protocol::Frame> frame = set_.read_buffer().borrow(input_.first(size));
  if (!frame) frame = reader_.frame_of(input_.first(size));
  input_ = input_.subspan(size);
  return frame;
}

void Connection::answer(std::uint64_t sequence, protocol::Payload payload) {
  set_.shared_reads().note_response(payload);
  const EventLoop* const waker = set_.loop().idle_poster();
  affinity_.vote(waker != nullptr && LoopAffinity::may_follow_waker(payload) ? waker : nullptr);
  answered(sequence, std::move(payload));
}

void Connection::answer_nothing(std::uint64_t sequence) { answered(sequence, Nothing{}); }
void Connection::refuse(std::uint64_t sequence, std::string why) { answered(sequence, Refusal{std::move(why)}); }

Connection::Awaited* Connection::find_awaited(std::uint64_t sequence) {
  const std::uint64_t first = sequence_ + 1 - awaited_.size();
  if (sequence < first || sequence > sequence_ || awaited_[sequence - first].answer) return nullptr;
  return &awaited_[sequence - first];
}

void Connection::allow_pipelining(std::uint64_t sequence, std::int16_t api_key) {
  Awaited* const request = find_awaited(sequence);
  if (request == nullptr) return;
  request->pipelined_api = api_key;
  if (!driving_) drive();
}

void Connection::answered(std::uint64_t sequence, Answer answer) {
  Awaited* const request = find_awaited(sequence);
  if (request == nullptr) return;
  if (std::holds_alternative<Refusal>(answer)) is_closing_ = true;
  request->answer = std::move(answer);
  if (driving_) return;
  if (!set_.loop().on_loop_thread()) return drive();
  // The responses of one loop iteration leave together: docs/contributing/internals/broker.md, "Scheduling".
  if (!std::exchange(is_drive_deferred_, true)) set_.drive_deferred(id_);
}

Connection::Step Connection::begin_answer() {
  Step step = Step::again;
  auto next = awaited_.begin();
  Answer& first = *(next++)->answer;
  if (const auto* refusal = std::get_if<Refusal>(&first)) step = end(refusal->why);
  if (auto* payload = std::get_if<protocol::Payload>(&first)) {
    if (awaited_.front().is_merged) {
      writer_.start_framed(std::move(*payload));
    } else {
      writer_.start(std::move(*payload));
    }
    for (; next != awaited_.end() && next->answer; ++next) {
      auto* const further = std::get_if<protocol::Payload>(&*next->answer);
      if (further == nullptr || !(next->is_merged ? writer_.join_framed(*further) : writer_.join(*further))) break;
    }
  }
  awaited_.erase(awaited_.begin(), next);
  return step;
}

bool Connection::next_joins() const {
  const BytesView body = whole_frame();
  return !body.empty() && set_.sink().joins(*peer_, body);
}

bool Connection::should_read_to_join() const {
  // A frame that has been started is always finished, because other connections may be waiting for its memory.
  if (reader_.inside_frame()) return true;
  const bool has_candidate =
      input_.empty() ? readable_
                     : input_.size() >= kFrameSizeBytes && load_be<std::int32_t>(input_, 0) <= kMaxJoiningBytes;
  return has_candidate && turn_left_ > 0 && awaited_.size() < kMaxPipelinedRequests && set_.sink().may_be_joined(*peer_);
}

Connection::Step Connection::end(std::string_view why) {
  if (!why.empty() && !over_) set_.report(*peer_, why);
  over_ = true;
  return Step::wait;
}

Connection::Step Connection::end_after_last_request() {
  if (last_request_->sequence + awaited_.size() > sequence_) return Step::wait;
  if (!std::exchange(last_request_->is_answered, true)) mute(kTimeToReadLastResponse);
  if (unmute_timer_ != 0 && !peer_shut_down_) return Step::wait;
  // Closing a socket with unread input resets the connection, which may discard the response.
  const MutableBytesView discarded = set_.scratch();
  std::ignore = ::recv(transport_->fd(), discarded.data(), discarded.size(), MSG_DONTWAIT);
  return end(last_request_->why);
}

Connection::Step Connection::end_for_bad_size() {
  // The first bytes of a TLS handshake record, read as a size.
  constexpr std::int32_t kTlsHelloPrefix = 0x1603;
  const std::int32_t size = reader_.announced_size();
  if (!login_ && size > 0 && size <= set_.settings().request_max_bytes.value) {
    set_.warn_of_request_beyond_budget(*peer_, {size});
    return end();
  }
  const bool is_tls_hello = sequence_ == 0 && !transport_->is_tls() && size >> 16 == kTlsHelloPrefix;
  return end(fmt::format("invalid request size of {} bytes ({} is {}){}", size,
                         login_ ? "sasl.server.max.receive.size" : "socket.request.max.bytes",
                         login_ ? login_->max_receive_size : set_.settings().request_max_bytes,
                         is_tls_hello ? "; the client uses TLS, but this listener does not" : ""));
}

void Connection::keep_leftover() {
  const BytesView input = std::exchange(input_, {});
  if (input.empty()) {
    keep_spare<Connection>(leftover_);
    leftover_ = ByteVector();
    leftover_used_ = 0;
  } else if (input.data() >= leftover_.data() && input.data() < leftover_.data() + leftover_.size()) {
    leftover_used_ = leftover_.size() - input.size();
  } else {
    if (leftover_.capacity() == 0) leftover_ = take_spare<ByteVector, Connection>();
    leftover_.assign(input.begin(), input.end());
    leftover_used_ = 0;
  }
}

std::optional<DurationMs> Connection::idle_limit() const {
  // Closing loses nothing but a response, unless further requests have arrived.
  const bool is_abandoned = peer_shut_down_ && !awaited_.empty() && !held_ && !reader_.inside_frame() && leftover_.empty() &&
                            queued_bytes(*transport_, SIOCINQ) <= (transport_->is_tls() ? kMaxTlsAlertBytes : 0);
  const DurationMs idle = set_.settings().max_idle_ms;
  if (idle.value < 0 || idle >= kLongestIdle) return is_abandoned ? std::optional(kMaxWaitAfterShutdown) : std::nullopt;
  return is_abandoned ? std::min(idle, kMaxWaitAfterShutdown) : idle;
}

void Connection::schedule_idle_check(MonotonicNs deadline) {
  set_.loop().cancel(idle_timer_);
  idle_timer_ = set_.loop().schedule(deadline, [this] {
    idle_timer_ = 0;
    check_idle();
  });
}

void Connection::check_idle() {
  MonotonicNs now = set_.clock().monotonic();
  if (has_low_watermark_) {
    // A slow client is not idle, although its bytes have caused no event.
    if (const auto age = age_of_unread_bytes(*transport_)) last_activity_ = std::max(last_activity_, now - to_ns(*age));
  }
  const bool is_waiting_for_us = (!awaited_.empty() || needs_memory_ || waits_for_response_memory_) && !peer_shut_down_;
  MonotonicNs deadline = (is_waiting_for_us ? now : last_activity_) + to_ns(idle_limit().value_or(kLongestIdle));
  if (peer_shut_down_) deadline = std::min(deadline, now + to_ns(kMaxWaitAfterShutdown));
  if (deadline > now) return schedule_idle_check(deadline);
  end();
  drive();
}

}  // namespace cordwood::net
