// net/connection.h — one client's connection: frames in, requests to the sink in order, answers out in order.
//
// The next request is handed over when the answer to the one before has gone to the socket completely; while the sink says
// that requests join those that wait (appends that are written together), whole frames that one read has already brought
// are handed over without that wait. So are further frames of up to kMaxJoiningBytes, while the sink's may_be_joined() is
// true. Anything else that a client pipelines stays in the kernel. A connection holds the frames it has handed over, their
// responses, at most one further frame and the rest of one read. A client that does not read its responses is not read
// from. An idle connection holds no buffer at all.
//
// Requests that only wait for their responses can allow pipelining (ResponseChannel::allow_pipelining()). The connection
// then keeps reading, and hands over requests of the same API until kMaxPipelinedRequests wait.
//
// A handler may also take further frames of the same read into its own request (ResponseChannel::merge()).
//
// A response that the handler does not give at once leaves at the end of its loop iteration. Those of one connection
// share a system call.
//
// Until a SASL login has succeeded, requests are handed over strictly one at a time, and SaslLimits apply to them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/types.h"
#include "net/event_loop.h"
#include "net/frame_reader.h"
#include "net/payload_writer.h"
#include "net/scheduling/loop_affinity.h"
#include "net/transport.h"
#include "protocol/exchange.h"

namespace cordwood::net {

class Connection;
class ConnectionSet;
class MemoryAccount;

// The limits of a connection until ResponseChannel::authenticated() is called.
struct SaslLimits {
  std::shared_ptr<ByteBudget> budget;  // used instead of the server's
  ByteCount max_receive_size;
  std::function<void()> on_lifted;  // runs once, when the login succeeds or the connection is destroyed
};

// The end that waiting requests hold: forgets the connection when that goes.
class ConnectionChannel final : public protocol::ResponseChannel,
                                public std::enable_shared_from_this<ConnectionChannel> {
 public:
  ConnectionChannel(EventLoop& loop, Connection& connection) : loop_(loop), connection_(&connection) {}
  void send(std::uint64_t sequence, protocol::Payload payload) override;
  void send_nothing(std::uint64_t sequence) override;
  void close(std::uint64_t sequence, std::string why) override;
  void mute(DurationMs duration) override;
  void allow_pipelining(std::uint64_t sequence, std::int16_t api_key) override;
  void authenticated(std::shared_ptr<const protocol::Peer> peer) override;
  void close_after(std::uint64_t sequence, std::string why) override;
  BytesView read_ahead(std::uint64_t sequence) override;
  std::unique_ptr<protocol::Frame> merge(std::uint64_t sequence, std::size_t count, std::size_t size) override;
  // On the loop.
  void detach() { connection_ = nullptr; }

 private:
  template <class Function>
  void on_loop(Function function);

  EventLoop& loop_;
  Connection* connection_;  // the loop's thread alone touches it
};

// One thread: its loop.
class Connection final : public EventLoop::Handler {
 public:
  static constexpr std::size_t kMaxPipelinedRequests = 32;
  // A larger request is not read in order to join earlier ones. It would delay their responses and save little.
  static constexpr std::int32_t kMaxJoiningBytes = 256 * KiB;

  Connection(ConnectionSet& set, std::uint64_t id, std::unique_ptr<Transport> transport,
             std::shared_ptr<const protocol::Peer> peer);
  ~Connection() override;

  // Call it before open().
  void require_login(SaslLimits limits);
  // Begins to read. False when the loop has no room for it; the connection is then to be destroyed.
  bool open();

  // Does all that can be done now. Destroys the connection when it is over or moves to another loop, so the caller must
  // not use it afterwards.
  void drive();
  // See ConnectionSet::drive_deferred(). Does nothing if the connection has been driven since.
  void drive_if_deferred();
  void on_events(std::uint32_t epoll_events) override;

  // From the channel. An answer to a request that waits for none is ignored.
  void answer(std::uint64_t sequence, protocol::Payload payload);
  void answer_nothing(std::uint64_t sequence);
  void refuse(std::uint64_t sequence, std::string why);
  void allow_pipelining(std::uint64_t sequence, std::int16_t api_key);
  void authenticated(std::shared_ptr<const protocol::Peer> peer);
  void close_after(std::uint64_t sequence, std::string why);
  BytesView read_ahead(std::uint64_t sequence) const;
  std::unique_ptr<protocol::Frame> merge(std::uint64_t sequence, std::size_t count, std::size_t size);

  // Hands over no further request for `duration`. A pause that already lasts longer is kept.
  void mute(DurationMs duration);

  void memory_is_there();
  void response_memory_is_there();
  // Whether it keeps memory while it waits for its client, and the part of that which counts towards the loop's limit on
  // responses.
  bool holds_memory() const { return holds_memory_; }
  ByteCount response_memory() const;
  // Call it regularly while holds_memory(). Returns why the connection must be closed, if its client is stalled and others
  // need that memory.
  std::optional<std::string> check_progress();
  // The result of ConnectionSet::read_cold_range().
  void cold_bytes_are_there(Result<ByteVector> bytes);

  MonotonicNs last_activity() const { return last_activity_; }
  // Whether it may be closed for a client that waits for a slot: it is at rest, has no unread input, and has been idle for
  // kMinIdleTime, or for kMinSilentTime if it has never sent a request.
  bool is_reclaimable(MonotonicNs now) const;
  static constexpr DurationMs kMinIdleTime{10'000};
  static constexpr DurationMs kMinSilentTime{2000};

  const std::shared_ptr<const protocol::Peer>& peer() const { return peer_; }

  // For ConnectionSet::move_to_target(). After take_transport(), destroy the connection before the transport.
  void note_move() { has_moved_ = true; }
  LoopAffinity& affinity() { return affinity_; }
  std::unique_ptr<Transport> take_transport() { return std::move(transport_); }

 private:
  enum class Step { again, wait };
  struct Nothing {};
  struct Refusal {
    std::string why;
  };
  using Answer = std::variant<protocol::Payload, Nothing, Refusal>;
  struct Awaited {
    std::optional<Answer> answer;
    std::optional<std::int16_t> pipelined_api;  // set once the request allows pipelining
    bool is_merged = false;                     // its payload holds several responses, with their sizes
  };

  struct LastRequest {
    std::uint64_t sequence = 0;
    std::string why;
    bool is_answered = false;
  };

  Step write_some();
  Step read_some();
  // The socket is empty. Within a large frame, asks the kernel for one wake-up instead of one for each piece.
  Step wait_for_input();
  Step take_input();
  // The body of the next frame, if input_ holds all of it and its size is valid. Otherwise empty.
  BytesView whole_frame() const;
  // Takes that frame off input_ without a copy. Returns null if reader_ must take it instead.
  std::unique_ptr<protocol::Frame> borrow_frame();
  Step next_frame(FrameReader::State state);
  void hand_over(std::unique_ptr<protocol::Frame> frame);
  // The API whose requests may be handed over, if all waiting requests allow that.
  std::optional<std::int16_t> pipelined_api() const;
  bool is_pipelined(BytesView frame) const;
  Step hand_over_or_hold(std::unique_ptr<protocol::Frame> frame);
  Awaited* find_awaited(std::uint64_t sequence);
  // An answer is there for the request that waits longest: it leaves. None may be on its way.
  bool is_answered() const { return !awaited_.empty() && awaited_.front().answer.has_value(); }
  Step begin_answer();
  void answered(std::uint64_t sequence, Answer answer);
  // The next request has come along with one that waits, and joins it.
  bool next_joins() const;
  // Whether to go on reading although a request waits, because the next one may join it.
  bool should_read_to_join() const;
  // The connection is over; drive() destroys it. Reported when there is something to say.
  Step end(std::string_view why = {});
  Step end_after_last_request();
  Step end_for_bad_size();
  void keep_leftover();
  // Whether the transport and the peer are its whole state, so that a new Connection could take over from here.
  bool is_at_rest() const;
  void wait_for_memory();
  void account_for_memory();
  // Without a value, the connection may be idle for ever.
  std::optional<DurationMs> idle_limit() const;
  void schedule_idle_check(MonotonicNs deadline);
  void check_idle();

  ConnectionSet& set_;
  const std::uint64_t id_;
  std::unique_ptr<Transport> transport_;
  std::shared_ptr<const protocol::Peer> peer_;
  std::shared_ptr<ConnectionChannel> channel_;
  FrameReader reader_;
  PayloadWriter writer_;
  LoopAffinity affinity_;
  ByteVector leftover_;  // read, but belonging to frames that must wait
  std::size_t leftover_used_ = 0;  // so many of its first bytes have been consumed
  BytesView input_;      // what of the scratch or of leftover_ is not consumed; inside of drive() only

  EventLoop::WatchId watch_ = 0;
  TimerId idle_timer_ = 0;
  TimerId retry_timer_ = 0;   // set while a large request waits for memory
  TimerId unmute_timer_ = 0;  // set while the connection is muted
  MonotonicNs muted_until_;
  MonotonicNs last_activity_;
  std::uint64_t sequence_ = 0;    // of the request handed over last
  std::vector<Awaited> awaited_;  // of the last requests up to that one: their answers, as far as they came
  std::unique_ptr<protocol::Frame> held_;  // read ahead, but neither pipelined nor able to join the last request
  std::unique_ptr<SaslLimits> login_;      // null once the client has authenticated
  std::unique_ptr<LastRequest> last_request_;  // set by close_after()
  std::unique_ptr<MemoryAccount> account_;
  std::int64_t bytes_read_ = 0;
  std::int64_t turn_left_ = 0;    // bytes that this drive() may still move
  bool readable_ = false;
  bool writable_ = false;
  bool has_low_watermark_ = false;  // from wait_for_input() until the next read; bytes may arrive without an event
  bool peer_shut_down_ = false;   // an event said so: a read will find the end of the stream
  bool read_ended_ = false;       // a read has found it
  bool reset_ = false;            // no answer can arrive any more
  bool needs_memory_ = false;     // the reader stands still until the budget has some
  bool has_bad_size_ = false;     // the next frame is invalid, and ends the connection
  bool is_closing_ = false;       // a request has failed, so no later one may take effect
  bool memory_wake_set_ = false;
  bool waits_for_response_memory_ = false;
  bool holds_memory_ = false;
  bool is_reading_cold_range_ = false;
  bool driving_ = false;
  bool is_handing_over_ = false;  // the sink is handling request `sequence_`
  bool is_drive_deferred_ = false;
  bool has_moved_ = false;  // so it has sent requests that sequence_ does not count
  bool over_ = false;
};

}  // namespace cordwood::net
