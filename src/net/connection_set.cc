#include "net/connection_set.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "net/address.h"

namespace cordwood::net {
namespace {
constexpr ByteCount kPoolPerLoop{8 * MiB};
}

ConnectionSet::ConnectionSet(EventLoop& loop, RequestSink& sink, const Clock& clock, Logger& logger,
                             ConnectionSettings settings, std::shared_ptr<ByteBudget> budget, ConnectionLimits& limits)
    : loop_(loop),
      sink_(sink),
      clock_(clock),
      settings_(settings),
      pool_(std::make_shared<FramePool>(kPoolPerLoop)),
      budget_(std::move(budget)),
      limits_(limits),
      closings_(clock, logger),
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

bool ConnectionSet::close_least_recently_used(std::string_view exempt_listener) {
  const Connection* oldest = nullptr;
  for (const auto& [id, connection] : connections_) {
    if (connection->peer()->listener_name == exempt_listener) continue;
    if (oldest == nullptr || connection->last_activity() < oldest->last_activity()) oldest = connection.get();
  }
  if (oldest == nullptr) return false;
  report(*oldest->peer(), "max.connections is reached, and another broker needs its slot");
  remove(oldest->peer()->connection_id);
  return true;
}

void ConnectionSet::close_all() {
  while (!connections_.empty()) remove(connections_.begin()->first);
}

void ConnectionSet::remove(std::uint64_t id) {
  const std::shared_ptr<const protocol::Peer> peer = erase(id);
  limits_.leave(peer->remote_host, peer->listener_name);
  sink_.disconnected(*peer);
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
    // epoll reports the current state of a new descriptor, so it misses nothing that has arrived meanwhile.
    if (!moved.open()) target.remove(peer->connection_id);
  });
}

bool ConnectionSet::begin_driving() {
  if (driving_) return false;
  driving_ = true;
  return true;
}

void ConnectionSet::end_driving() {
  read_buffer_.release();
  driving_ = false;
}

void ConnectionSet::drive_later(std::uint64_t id) {
  loop_.post([this, id] {
    auto entry = connections_.find(id);
    if (entry != connections_.end()) entry->second->drive();
  });
}

void ConnectionSet::drive_deferred(std::uint64_t id) {
  loop_.defer([this, id] {
    const auto entry = connections_.find(id);
    if (entry != connections_.end()) entry->second->drive_if_deferred();
  });
}

void ConnectionSet::wake_when_memory_is_there(std::uint64_t id, ByteCount wanted, ByteBudget& budget) {
  budget.wait(wanted, [this, loop = &loop_, id] {
    loop->post([this, id] {
      auto entry = connections_.find(id);
      if (entry != connections_.end()) entry->second->memory_is_there();
    });
  });
}

void ConnectionSet::read_cold_range(std::uint64_t id, FileRange range) {
  const IoPool::Lane lane = range.source.get();
  disk_pool_->post(lane, [this, id, range = std::move(range)] {
    loop_.post([this, id, bytes = PayloadWriter::read_cold_range(range)]() mutable {
      const auto entry = connections_.find(id);
      if (entry != connections_.end()) entry->second->cold_bytes_are_there(std::move(bytes));
    });
  });
}

void ConnectionSet::report(const protocol::Peer& peer, std::string_view why) {
  closings_.write(Severity::info, "closing the connection from {} on {}: {}",
                  to_text(peer.remote_host, peer.remote_port), peer.listener_name, why);
}

}  // namespace cordwood::net
