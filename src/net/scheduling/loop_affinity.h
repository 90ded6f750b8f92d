// Decides which event loop should serve a connection.
//
// A consumer at the end of a log is cheapest on the loop of its producer, as long as that loop has time to spare. So
// each response is a vote: for the idle loop that woke the request, or else for the connection's home, which is the
// loop that it got when it was accepted. The connection should move once another loop has a clear majority.
//
// Thread safety: one thread at a time. Design: docs/contributing/internals/broker.md, "Scheduling".
#pragma once

#include <cstdint>

#include "base/executor.h"
#include "protocol/payload.h"

namespace cordwood::net {

class LoopAffinity {
 public:
  // The lead in votes that a move needs. Each move away from home doubles it for the next one, because a connection
  // that makes its host busy would otherwise move back and forth. The way home always takes kMinLead.
  static constexpr std::int32_t kMinLead = 8;
  static constexpr std::int32_t kMaxLead = 4096;
  // Larger responses gain little from sharing a loop, and would delay the producer, above all with TLS.
  static constexpr std::int64_t kMaxResponseBytes = 64 * KiB;

  // Whether the response is small and has records. Other responses vote for the home loop: a producer that followed
  // its waker would swap loops with the follower replica that completes its requests.
  static bool may_follow_waker(const protocol::Payload& response);

  explicit LoopAffinity(const Executor& home) : home_(&home), current_(&home) {}

  // `waker` is null for a vote for the home loop.
  void vote(const Executor* waker);

  // The loop to move to, or null.
  const Executor* target() const { return lead_ == needed_lead() ? candidate_ : nullptr; }
  void note_move(const Executor& to);
  void forget_votes() { lead_ = 0; }

  bool is_home(const Executor& loop) const { return &loop == home_; }

 private:
  std::int32_t needed_lead() const { return candidate_ == home_ ? kMinLead : lead_to_leave_; }

  const Executor* home_;
  const Executor* current_;
  const Executor* candidate_ = nullptr;
  std::int32_t lead_ = 0;  // of the candidate over all other loops together
  std::int32_t lead_to_leave_ = kMinLead;
};

}  // namespace cordwood::net
