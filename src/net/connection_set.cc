#include "net/connection_set.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "net/memory/loop_memory.h"
#include "security/transport/address.h"

namespace cordwood::net {
namespace {
constexpr DurationMs kProgressCheckInterval{500};
}

ConnectionSet::ConnectionSet(EventLoop& loop, RequestSink& sink, const Clock& clock, Logger& logger,
                             ConnectionSettings settings, std::shared_ptr<ByteBudget> budget, ConnectionLimits& limits)
    : ConnectionSet(loop, sink, clock, logger, settings, std::move(budget), limits, MemoryLimits()) {}

ConnectionSet::ConnectionSet(EventLoop& loop, RequestSink& sink, const Clock& clock, Logger& logger,
                             ConnectionSettings settings, std::shared_ptr<ByteBudget> budget, ConnectionLimits& limits,
                             const MemoryLimits& memory)
    : loop_(loop),
      sink_(sink),
      clock_(clock),
      settings_(settings),
      memory_(std::make_unique<LoopMemory>(memory)),
      pool_(std::make_shared<FramePool>(memory.spare_frames)),
      budget_(std::move(budget)),
      limits_(limits),
      closings_(clock, logger),
      budget_warnings_(clock, logger),
      read_buffer_(kScratch, budget_) {}

ConnectionSet::~ConnectionSet() { close_all(); }

void ConnectionSet::add(std::unique_ptr<Transport> transport, std::shared_ptr<const protocol::Peer> peer,
                        std::optional<SaslLimits> login) {
  Connection& connection = insert(std::move(transport), std::move(peer));
  if (login) connection.require_login(std::move(*login));
  if (!connection.open()) remove(connection.peer()->connection_id);
}

Connection& ConnectionSet::insert(std::unique_ptr<Transport> transport, std::shared_ptr<const protocol::Peer> peer) {
  std::uint64_t id = peer->connection_id;
  auto [entry, added] =
      connections_.emplace(id, std::make_unique<Connection>(*this, id, std::move(transport), std::move(peer)));
  CHECK(added, "connection id {} used twice", id);
  return *entry->second;
}

Connection* ConnectionSet::find(std::uint64_t id) const {
  const auto entry = connections_.find(id);
  return entry != connections_.end() ? entry->second.get() : nullptr;
}

bool ConnectionSet::close_least_recently_used(std::string_view exempt_listener) {
  const Connection* oldest = nullptr;
  for (const auto& [id, connection] : connections_) {
    if (connection->peer()->listener_name == exempt_listener) continue;
    if (oldest == nullptr || connection->last_activity() < oldest->last_activity()) oldest = connection.get();
  }
  if (oldest == nullptr) return false;
  report(*oldest->peer(), "the limit on connections is reached, and another broker needs its slot");
  remove(oldest->peer()->connection_id);
  return true;
}

void ConnectionSet::list_activity(std::string_view exempt_listener,
                                  std::vector<std::pair<MonotonicNs, std::uint64_t>>& activity) const {
  for (const auto& [id, connection] : connections_) {
    if (connection->peer()->listener_name != exempt_listener) activity.emplace_back(connection->last_activity(), id);
  }
}

void ConnectionSet::close(std::uint64_t id, std::string_view why) {
  const Connection* const connection = find(id);
  if (connection == nullptr) return;
  report(*connection->peer(), why);
  remove(id);
}

void ConnectionSet::list_reclaimable(std::vector<std::pair<MonotonicNs, std::uint64_t>>& activity) const {
  const MonotonicNs now = clock_.monotonic();
  for (const auto& [id, connection] : connections_) {
    if (connection->is_reclaimable(now)) activity.emplace_back(connection->last_activity(), id);
  }
}

void ConnectionSet::reclaim(std::uint64_t id) {
  const Connection* const connection = find(id);
  if (connection == nullptr || !connection->is_reclaimable(clock_.monotonic())) return;
  close(id, "it is idle, and another client waits for its slot");
}

void ConnectionSet::close_all() {
  loop_.cancel(std::exchange(progress_timer_, 0));
  waiting_for_responses_.clear();
  while (!connections_.empty()) remove(connections_.begin()->first);
}

void ConnectionSet::remove(std::uint64_t id) {
  const std::shared_ptr<const protocol::Peer> peer = erase(id);
  limits_.leave(peer->remote_host, peer->listener_name);
  sink_.disconnected(*peer);
  wake_for_response_memory();
}

std::shared_ptr<const protocol::Peer> ConnectionSet::erase(std::uint64_t id) {
  auto entry = connections_.find(id);
  CHECK(entry != connections_.end(), "connection {} removed twice", id);
  std::unique_ptr<Connection> connection = std::move(entry->second);
  connections_.erase(entry);
  if (!connection->affinity().is_home(loop_)) --guests_;
  return connection->peer();
}

bool ConnectionSet::admit_guest() {
  for (std::int32_t guests = guests_; guests < kMaxGuests;) {
    if (guests_.compare_exchange_weak(guests, guests + 1)) return true;
  }
  return false;
}

void ConnectionSet::move_to_target(Connection& connection) {
  LoopAffinity affinity = connection.affinity();
  connection.affinity().forget_votes();
  const auto found = std::ranges::find_if(siblings_, [&](ConnectionSet* set) { return &set->loop_ == affinity.target(); });
  if (quiet_ || found == siblings_.end()) return;
  ConnectionSet& target = **found;
  const bool is_guest = !affinity.is_home(target.loop_);
  // The sink may take locks that all loops share, so it is not asked while the target is full.
  if (is_guest && target.guests_ >= kMaxGuests) return;
  if (!sink_.may_move(*connection.peer()) || (is_guest && !target.admit_guest())) return;

  affinity.note_move(target.loop_);
  // A posted function must be copyable.
  auto transport = std::make_shared<std::unique_ptr<Transport>>(connection.take_transport());
  auto peer = std::make_shared<protocol::Peer>(*erase(connection.peer()->connection_id));
  peer->loop = &target.loop_;
  target.loop_.post([&target, transport, peer, affinity] {
    Connection& moved = target.insert(std::move(*transport), peer);
    moved.affinity() = affinity;
    moved.note_move();
    // epoll reports the current state of a new descriptor, so it misses nothing that has arrived meanwhile.
    if (!moved.open()) target.remove(peer->connection_id);
  });
}

void ConnectionSet::drive_deferred(std::uint64_t id) {
  deferred_.push_back(id);
  defer_end_of_iteration();
}

void ConnectionSet::drive_later(std::uint64_t id) {
  backlog_.push_back(id);
  defer_end_of_iteration();
}

void ConnectionSet::defer_end_of_iteration() {
  if (!std::exchange(is_end_deferred_, true)) loop_.defer([this] { end_iteration(); });
}

void ConnectionSet::end_iteration() {
  // These turns may defer further ones, which wait for the next iteration.
  const std::size_t count = deferred_.size();
  for (std::size_t i = 0; i < count; ++i) {
    if (Connection* connection = find(deferred_[i])) connection->drive_if_deferred();
  }
  deferred_.erase(deferred_.begin(), deferred_.begin() + static_cast<std::ptrdiff_t>(count));

  for (auto turns = std::max<std::int64_t>(1, backlog_share_.value / kBytesPerTurn); turns > 0 && !backlog_.empty(); --turns) {
    Connection* const connection = find(backlog_.front());
    backlog_.erase(backlog_.begin());
    if (connection != nullptr) connection->drive_from_backlog();
  }
  backlog_share_ = {0};

  is_end_deferred_ = false;
  if (!deferred_.empty() || !backlog_.empty()) defer_end_of_iteration();
}

ByteCount ConnectionSet::largest_request() const {
  return std::min(settings_.request_max_bytes, memory_->limits().largest_request);
}

std::function<void()> ConnectionSet::memory_waker(std::uint64_t id) {
  return [this, loop = &loop_, id] {
    loop->post([this, id] {
      if (Connection* connection = find(id)) return connection->memory_is_there();
      // The budget has counted on this connection to take the memory, and has left others waiting.
      budget_->give_back({0});
    });
  };
}

void ConnectionSet::wake_when_memory_is_there(std::uint64_t id, ByteCount wanted, ByteBudget& budget) {
  budget.wait(wanted, memory_waker(id));
}

void ConnectionSet::wake_when_memory_is_available(std::uint64_t id, ByteCount wanted, ByteBudget::Rank rank) {
  budget_->wait_until_available(wanted, rank, memory_waker(id));
}

void ConnectionSet::watch_progress() {
  if (progress_timer_ != 0) return;
  progress_timer_ = loop_.schedule(clock_.monotonic() + to_ns(kProgressCheckInterval), [this] { check_progress(); });
}

// All verdicts come before the first closing, which would end the shortage and spare the other stalled clients.
void ConnectionSet::check_progress() {
  progress_timer_ = 0;
  std::vector<std::pair<std::uint64_t, std::string>> stalled;
  for (const auto& [id, connection] : connections_) {
    if (!connection->holds_memory()) continue;
    watch_progress();
    if (std::optional<std::string> why = connection->check_progress()) stalled.emplace_back(id, *std::move(why));
  }
  for (const auto& [id, why] : stalled) close(id, why);
}

// Requests that were handed over before the memory was full can still have large responses.
void ConnectionSet::response_memory_changed(const Connection& changed) {
  while ((memory_->response_bytes() - changed.response_memory()).value > 2 * memory_->limits().responses.value) {
    const Connection* oldest = nullptr;
    for (const auto& [id, connection] : connections_) {
      if (connection.get() == &changed || connection->response_memory().value == 0) continue;
      if (oldest == nullptr || connection->last_activity() < oldest->last_activity()) oldest = connection.get();
    }
    CHECK(oldest != nullptr, "no connection holds the {} bytes of responses", memory_->response_bytes());
    close(oldest->peer()->connection_id, "unread responses have used up their memory, and this one has waited longest");
  }
  wake_for_response_memory();
}

void ConnectionSet::wake_for_response_memory() {
  if (waiting_for_responses_.empty() || memory_->are_responses_full()) return;
  loop_.post([this, ids = std::exchange(waiting_for_responses_, {})] {
    for (const std::uint64_t id : ids) {
      if (Connection* connection = find(id)) connection->response_memory_is_there();
    }
  });
}

void ConnectionSet::read_cold_range(std::uint64_t id, FileRange range) {
  const IoPool::Lane lane = range.source.get();
  disk_pool_->post(lane, [this, id, range = std::move(range)] {
    loop_.post([this, id, bytes = PayloadWriter::read_cold_range(range)]() mutable {
      if (Connection* connection = find(id)) connection->cold_bytes_are_there(std::move(bytes));
    });
  });
}

void ConnectionSet::report(const protocol::Peer& peer, std::string_view why) {
  closings_.write(Severity::info, "closing the connection from {} on {}: {}",
                  to_text(peer.remote_host, peer.remote_port), peer.listener_name, why);
}

void ConnectionSet::warn_of_request_beyond_budget(const protocol::Peer& peer, ByteCount size) {
  budget_warnings_.write(Severity::warn,
                         "closing the connection from {} on {}: the memory budget allows requests of {} bytes, but this "
                         "one has {}; raise cordwood.max.memory.bytes",
                         to_text(peer.remote_host, peer.remote_port), peer.listener_name, largest_request(), size);
}

}  // namespace cordwood::net
