// Closes idle connections when the descriptor or memory budget has no slot for clients that wait in a backlog.
//
// A round visits the loops twice: to list their idle connections, and to close the least recently used ones that are
// still idle. Connection::is_reclaimable() says which connections qualify.
//
// Thread safety: call it on the loop of the first set. Destroy it after all loops have stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"

namespace cordwood::net {

class ConnectionSet;

class SlotReclaimer {
 public:
  explicit SlotReclaimer(std::vector<ConnectionSet*> sets) : sets_(std::move(sets)) {}

  // Starts a round that closes at most `wanted` connections, unless one is running or has just ended.
  void reclaim(std::size_t wanted);

 private:
  void list_idle(std::size_t set, std::size_t wanted);
  void close_idle(std::size_t set);

  const std::vector<ConnectionSet*> sets_;
  bool is_running_ = false;
  std::optional<MonotonicNs> last_round_;
  // The last activity and id of each candidate. Only the loop that the round is visiting uses it.
  std::vector<std::pair<MonotonicNs, std::uint64_t>> idle_;
};

}  // namespace cordwood::net
