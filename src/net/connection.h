// One client's connection. It joins three parts, and moves bytes between them and the socket in turns:
//
//   RequestReader            turns the input into frames, within the memory budget
//   protocol::RequestQueue   decides when the next frame goes to the sink, and orders the responses
//   PayloadWriter            sends one response at a time
//
// Sending comes first. So a client that does not read its responses is not read from, and a request that the queue
// holds back starts only when the responses before it are in the socket. A response that the handler does not give at
// once leaves at the end of its loop iteration, or in its next turn if the connection is in the backlog. Small
// responses share a system call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "net/event_loop.h"
#include "net/frame_reader.h"
#include "net/payload_writer.h"
#include "net/scheduling/loop_affinity.h"
#include "protocol/exchange.h"
#include "security/transport/transport.h"

namespace cordwood::protocol {
class RequestQueue;
}

namespace cordwood::net {

class Connection;
class ConnectionSet;
class MemoryAccount;
class RequestReader;

// The limits of a connection until ResponseChannel::authenticated() is called.
struct SaslLimits {
  std::shared_ptr<ByteBudget> budget;  // used instead of the server's
  ByteCount max_receive_size;
  std::function<void()> on_lifted;  // runs once, when the login succeeds or the connection is destroyed
};

// The end that requests hold. It takes their calls to the connection's loop, and drops them once the connection is
// gone.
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
  // On the loop.
  void detach() { connection_ = nullptr; }

  // For released programs (compat/).
  BytesView read_ahead(std::uint64_t sequence) override;
  std::unique_ptr<protocol::Frame> merge(std::uint64_t sequence, std::size_t count, std::size_t size) override;

 private:
  template <class... Arguments>
  void on_loop(void (Connection::*method)(Arguments...), Arguments... arguments);

  EventLoop& loop_;
  Connection* connection_;  // the loop's thread alone touches it
};

// One thread: its loop.
class Connection final : public EventLoop::Handler {
 public:
  Connection(ConnectionSet& set, std::uint64_t id, std::unique_ptr<Transport> transport,
             std::shared_ptr<const protocol::Peer> peer);
  ~Connection() override;

  // Call it before open().
  void require_login(SaslLimits limits);
  // Begins to read. False when the loop has no room for it; the connection is then to be destroyed.
  bool open();

  // Takes a turn, unless the connection waits in the set's backlog. A turn destroys the connection when it is over or
  // moves to another loop, so the caller must not use it afterwards. That holds for all of this group.
  void drive();
  void drive_if_deferred();   // for ConnectionSet::drive_deferred()
  void drive_from_backlog();  // for ConnectionSet::drive_later()
  void on_events(std::uint32_t epoll_events) override;
  void memory_is_there();
  void response_memory_is_there();
  void cold_bytes_are_there(Result<ByteVector> bytes);  // the result of ConnectionSet::read_cold_range()

  // The calls of protocol::ResponseChannel.
  void answer(std::uint64_t sequence, protocol::Payload payload);
  void answer_nothing(std::uint64_t sequence);
  void refuse(std::uint64_t sequence, std::string why);
  void mute(DurationMs duration);
  void allow_pipelining(std::uint64_t sequence, std::int16_t api_key);
  void authenticated(std::shared_ptr<const protocol::Peer> peer);
  void close_after(std::uint64_t sequence, std::string why);

  // Whether it keeps memory while it waits for its client, and the part of that which counts towards the loop's limit
  // on responses.
  bool holds_memory() const;
  ByteCount response_memory() const;
  // Call it regularly while holds_memory(). Returns why the connection must be closed, if its client is stalled and
  // others need that memory.
  std::optional<std::string> check_progress();

  const std::shared_ptr<const protocol::Peer>& peer() const { return peer_; }
  MonotonicNs last_activity() const { return last_activity_; }
  // Whether it may be closed for a client that waits for a slot: it is at rest, has no unread input, and has been idle
  // for kMinIdleTime, or for kMinSilentTime if it has never sent a request.
  bool is_reclaimable(MonotonicNs now) const;
  static constexpr DurationMs kMinIdleTime{10'000};
  static constexpr DurationMs kMinSilentTime{2000};

  // For ConnectionSet::move_to_target(). After take_transport(), destroy the connection before the transport.
  void note_move() { has_moved_ = true; }
  LoopAffinity& affinity() { return affinity_; }
  std::unique_ptr<Transport> take_transport() { return std::move(transport_); }

  // For released programs (compat/).
  static constexpr std::size_t kMaxPipelinedRequests = 32;
  static constexpr std::int32_t kMaxJoiningBytes = 256 * KiB;
  BytesView read_ahead(std::uint64_t sequence) const;
  std::unique_ptr<protocol::Frame> merge(std::uint64_t sequence, std::size_t count, std::size_t size);

 private:
  // When the next turn comes: after an event, now, at the end of the loop iteration, or from the backlog.
  enum class Turn : std::uint8_t { waiting, running, deferred, backlogged };
  // What follows a step of a turn. With `yield`, there is more to do but the turn is used up.
  enum class Step : std::uint8_t { again, wait, yield, close };
  enum class Client : std::uint8_t { connected, shut_down, reset };
  enum class Output : std::uint8_t { writable, blocked, reading_file };
  // The memory for which the set will wake the connection.
  enum class MemoryWait : std::uint8_t { none, request, response };

  Step step();
  // Passes the next responses to the writer. Returns false if there is none.
  bool start_response();
  Step write();
  Step read();
  Step start_request();
  Step wait_for_request_memory();
  Step resume_at(MonotonicNs time);
  // Logs `why` unless it is empty.
  Step close(std::string_view why);
  Step close_after_last_response();
  Step close_for_bad_size();
  void defer_turn();

  void account_for_memory();
  // Whether the transport and the peer are its whole state, so that a new Connection could take over from here.
  bool is_at_rest() const;
  DurationMs idle_limit() const;
  void check_idle_at(MonotonicNs deadline);
  void check_idle();

  ConnectionSet& set_;
  const std::uint64_t id_;
  std::unique_ptr<Transport> transport_;
  std::shared_ptr<const protocol::Peer> peer_;
  std::unique_ptr<SaslLimits> login_;  // null once the client has authenticated
  const std::shared_ptr<ConnectionChannel> channel_;

  const std::unique_ptr<RequestReader> reader_;
  const std::unique_ptr<protocol::RequestQueue> requests_;
  PayloadWriter writer_;
  const std::unique_ptr<MemoryAccount> account_;
  LoopAffinity affinity_;

  Turn turn_ = Turn::waiting;
  Client client_ = Client::connected;
  Output output_ = Output::writable;
  MemoryWait memory_wait_ = MemoryWait::none;
  bool has_moved_ = false;  // so it has sent requests that requests_ has not seen
  ByteCount turn_left_;
  MonotonicNs last_activity_;
  EventLoop::WatchId watch_ = 0;
  TimerId idle_timer_ = 0;
  TimerId resume_timer_ = 0;
};

}  // namespace cordwood::net
