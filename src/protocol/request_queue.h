// The requests of one connection, from their start until their responses leave. It decides when the next request may
// start, and keeps the responses in request order. It knows no socket, so the simulation uses it too.
//
// As in Kafka, a request starts once all earlier ones have their responses. There is one rule for starting it sooner:
// every request in the queue has allowed pipelining for its API (ResponseChannel::allow_pipelining()).
//
// The owner repeats two steps: send each next_response() completely, and then start() a frame that may_start().
//
// Thread safety: one thread. Design: docs/contributing/decisions/0002-one-request-at-a-time.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "protocol/payload.h"

namespace cordwood::protocol {

class RequestQueue {
 public:
  static constexpr std::size_t kMaxRequests = 32;

  enum class State : std::uint8_t {
    idle,        // Any request may start.
    pipelining,  // A request may start if it has the API of those in the queue.
    busy,        // No request may start until responses have left.
    muted,       // No request may start before muted_until().
    closing,     // No request will start again. The last responses have yet to leave.
    finished,    // The response that was named in close_after() has left. Close the connection.
    failed,      // A request has failed, and the responses before it have left. Close the connection.
  };
  enum class Login : std::uint8_t { pending, done };

  // `clock` must outlive the queue.
  explicit RequestQueue(const Clock& clock) : clock_(clock) {}

  State state() const;
  bool empty() const { return requests_.empty(); }
  bool has_started_any() const { return last_sequence_ > 0; }
  MonotonicNs muted_until() const { return muted_until_; }
  // For State::finished and State::failed.
  const std::string& close_reason() const { return end_->reason; }

  // While a login is pending, nothing is pipelined.
  void set_login(Login login) { login_ = login; }

  // `frame` is a request without its size.
  bool may_start(BytesView frame) const;
  // Adds a request that may start, and returns its sequence number. The first is 1.
  std::uint64_t start();

  // The calls of ResponseChannel. Those with a sequence number ignore a request that has ended.
  void respond(std::uint64_t sequence, Payload response);
  void respond_nothing(std::uint64_t sequence);
  void fail(std::uint64_t sequence, std::string reason);
  void close_after(std::uint64_t sequence, std::string reason);
  void allow_pipelining(std::uint64_t sequence, std::int16_t api_key);
  // A pause that already lasts longer is kept.
  void mute(DurationMs duration);

  // The response of the oldest request, or null if it has none yet. The caller may move from it.
  Payload* next_response();
  // Removes that request, and returns its sequence number.
  std::uint64_t pop_response();

 private:
  struct Entry {
    std::uint64_t sequence = 0;
    std::optional<std::int16_t> pipelined_api;
    std::optional<Payload> response;
  };
  struct End {
    State state = State::failed;
    std::string reason;
  };

  // Returns end() unless the request is in the queue and has no response.
  std::vector<Entry>::iterator find_running(std::uint64_t sequence);

  const Clock& clock_;
  std::vector<Entry> requests_;  // the oldest first
  std::uint64_t last_sequence_ = 0;
  Login login_ = Login::done;
  MonotonicNs muted_until_;
  std::optional<End> end_;  // follows the last of requests_
};

}  // namespace cordwood::protocol
