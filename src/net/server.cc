#include "net/server.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <latch>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/cpus.h"
#include "net/admission/slot_reclaimer.h"
#include "net/memory/loop_memory.h"
#include "security/transport/address.h"

namespace cordwood::net {
namespace {

constexpr std::int32_t kMaxHandshakeThreads = 4;
constexpr std::size_t kMaxColdReadThreads = 4;

ServerOptions with_loop_count(ServerOptions options) {
  options.loops = loop_count(options.loops, options.memory.get());
  return options;
}

MemoryLimits memory_limits_of(const ServerOptions& options) {
  if (!options.memory) return {.ordinary_requests = options.request_memory};
  return memory_limits(*options.memory, options.request_memory, options.connections.request_max_bytes, options.loops);
}

}  // namespace

// Each loop keeps buffers and spare objects, so a small budget gets fewer loops than a large machine has cores.
std::int32_t loop_count(std::int32_t configured, const MemoryBudget* memory) {
  constexpr std::int64_t kBudgetPerLoop = 64 * MiB;
  if (configured > 0) return configured;
  if (memory == nullptr) return available_cpus();
  return static_cast<std::int32_t>(std::clamp<std::int64_t>(memory->total().value / kBudgetPerLoop, 1, available_cpus()));
}

struct Server::ExcessConnections {
  std::string exempt_listener;
  std::int64_t max_connections = 0;
  std::vector<std::pair<MonotonicNs, std::uint64_t>> activity;
};

Server::Server(ServerOptions options, RequestSink& sink, const Clock& clock, Logger& logger)
    : options_(with_loop_count(std::move(options))),
      sink_(sink),
      clock_(clock),
      logger_(logger),
      memory_limits_(std::make_unique<const MemoryLimits>(memory_limits_of(options_))),
      budget_(std::make_shared<ByteBudget>(memory_limits_->ordinary_requests)),
      limits_(options_.max_connections, options_.max_connections_per_ip) {}

Server::~Server() { stop(); }

Result<void> Server::bind() {
  CHECK(listeners_.empty(), "bound twice");
  for (ListenerOptions options : options_.listeners) {
    // An IPv4 and an IPv6 listener may share a port (KIP-797). Each then keeps to its own family.
    if (options.port != 0 && std::ranges::count(options_.listeners, options.port, &ListenerOptions::port) > 1) {
      options.dual_stack = false;
    }
    auto listener = TRY(Listener::bind(options));
    bound_.push_back({options.name, options.host, listener->port()});
    listeners_.push_back(std::move(listener));
  }
  return {};
}

Result<void> Server::queue_connections() {
  for (auto& listener : listeners_) TRY(listener->listen());
  return {};
}

Result<void> Server::start() {
  CHECK(loops_.empty(), "started twice");
  auto started = start_loops_and_listeners();
  if (!started) stop();
  return started;
}

Result<void> Server::start_loops_and_listeners() {
  for (std::int32_t i = 0; i < options_.loops; ++i) {
    auto loop = std::make_unique<Loop>();
    loop->events = TRY(EventLoop::open(clock_));
    loop->events->join_group(this);
    loop->connections = std::make_unique<ConnectionSet>(*loop->events, sink_, clock_, logger_, options_.connections,
                                                        budget_, limits_, *memory_limits_);
    for (const auto& earlier : loops_) {
      earlier->connections->add_sibling(*loop->connections);
      loop->connections->add_sibling(*earlier->connections);
    }
    loops_.push_back(std::move(loop));
  }
  has_loops_ = true;
  if (!secured_listeners().empty()) open_login_gates();
  disk_pool_ = std::make_unique<IoPool>(*loops_.front()->events, kMaxColdReadThreads);
  for (auto& loop : loops_) loop->connections->set_disk_pool(*disk_pool_);
  std::vector<ConnectionSet*> sets;
  for (auto& loop : loops_) sets.push_back(loop->connections.get());
  reclaimer_ = std::make_unique<SlotReclaimer>(std::move(sets));
  for (auto& listener : listeners_) {
    listener->limit_rates(rates_);
    listener->reclaim_with(*reclaimer_);
    if (pending_logins_) listener->evict_from(*pending_logins_);
    TRY(listener->start(*loops_.front()->events, limits_, clock_, logger_,
                        [this](const Listener& from, UniqueFd socket, const SocketAddress& peer) {
                          accepted(from, std::move(socket), peer);
                        }));
  }
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    Loop& loop = *loops_[i];
    loop.thread = std::thread([&loop] { loop.events->run(); });
    ::pthread_setname_np(loop.thread.native_handle(), ("net-" + std::to_string(i)).c_str());
  }
  return {};
}

std::vector<std::string> Server::secured_listeners() const {
  std::vector<std::string> names;
  for (const ListenerOptions& listener : options_.listeners) {
    if (listener.security_protocol != protocol::SecurityProtocol::plaintext) names.push_back(listener.name);
  }
  return names;
}

void Server::add_metrics(metrics::Registry& registry) {
  if (std::vector<std::string> names = secured_listeners(); !names.empty()) login_metrics_.attach(registry, std::move(names));
}

std::vector<DurationNs> Server::loop_busy_times() const {
  std::vector<DurationNs> times;
  for (const auto& loop : loops_) times.push_back(loop->events->busy_time());
  return times;
}

void Server::open_login_gates() {
  const ByteCount affordable = options_.memory ? ByteCount{options_.memory->requests().value / 4} : options_.login_memory;
  login_budget_ = std::make_shared<ByteBudget>(std::min(options_.login_memory, affordable));
  pending_logins_ = std::make_unique<PendingLogins>(
      options_.max_pending_logins > 0 ? options_.max_pending_logins : PendingLogins::default_capacity(),
      [this](std::uint64_t id) { loop_of(id).events->post([this, id] { loop_of(id).logins->evict(id); }); });
  // Half of the cores at most, so that a flood of handshakes leaves the rest to authenticated clients.
  const auto handshake_threads = static_cast<std::size_t>(std::clamp(available_cpus() / 2, 1, kMaxHandshakeThreads));
  handshake_pool_ = std::make_unique<IoPool>(*loops_.front()->events, handshake_threads);
  constexpr DurationMs kLongestTimeout{INT32_MAX};
  const DurationMs timeout = std::min(options_.authentication_timeout, kLongestTimeout);
  for (auto& loop : loops_) {
    loop->logins = std::make_unique<LoginGate>(
        *loop->connections,
        LoginGate::Shared{limits_, *pending_logins_, login_metrics_, handshake_pool_.get(), login_budget_, timeout}, logger_);
  }
}

void Server::quiesce() {
  std::latch quiet(static_cast<std::ptrdiff_t>(loops_.size()));
  loops_.front()->events->post([this] {
    for (auto& listener : listeners_) listener->stop();
  });
  for (auto& loop : loops_) {
    loop->events->post([&quiet, &connections = *loop->connections] {
      connections.quiesce();
      quiet.count_down();
    });
  }
  quiet.wait();
}

void Server::stop() {
  bool running = !loops_.empty() && loops_.front()->thread.joinable();
  if (running) {
    loops_.front()->events->post([this] {
      for (auto& listener : listeners_) listener->stop();
    });
    for (auto& loop : loops_) {
      loop->events->post([&loop = *loop] {
        // This comes after the responses that the iteration has deferred.
        loop.events->defer([&loop] {
          if (loop.logins) loop.logins->close_handshakes();
          loop.connections->close_all();
          loop.events->stop();
        });
      });
    }
    for (auto& loop : loops_) loop->thread.join();
  }
  listeners_.clear();
  budget_->forget_waiters();
  if (login_budget_) login_budget_->forget_waiters();
  if (handshake_pool_) handshake_pool_->stop();
  if (disk_pool_) disk_pool_->stop();
}

void Server::accepted(const Listener& listener, UniqueFd socket, const SocketAddress& from) {
  std::uint64_t id = ++last_connection_id_;
  Loop& loop = loop_of(id);
  auto peer = std::make_shared<protocol::Peer>();
  SocketAddress local = local_address(socket.get());
  peer->connection_id = id;
  peer->listener_name = listener.name();
  peer->local_host = local.host();
  peer->local_port = local.port();
  peer->remote_host = from.host();
  peer->remote_port = from.port();
  peer->loop = loop.events.get();
  peer->security_protocol = listener.options().security_protocol;
  if (limits_.is_exceeded_by(listener.name())) close_excess_connection(listener.name(), id % loops_.size(), loops_.size());
  // In a shared pointer because a posted function is copyable; a loop that has stopped drops it, closing the socket.
  auto transport = std::make_shared<std::unique_ptr<Transport>>(make_plain_transport(std::move(socket)));
  if (peer->security_protocol == protocol::SecurityProtocol::plaintext) {
    loop.events->post([&loop, transport, peer] { loop.connections->add(std::move(*transport), peer); });
    return;
  }
  std::shared_ptr<const security::TlsContext> tls;
  if (protocol::uses_tls(peer->security_protocol) && options_.tls_context) tls = options_.tls_context(listener.name());
  pending_logins_->add(id, {listener.name(), peer->remote_host, clock_.monotonic()});
  loop.events->post([&loop, transport, peer, tls, max_size = listener.options().sasl_max_receive_size] {
    loop.logins->add({std::move(*transport), peer, tls, max_size});
  });
}

Result<UniqueFd> Server::connect_in_process(std::string principal) {
  CHECK(!loops_.empty() && !bound_.empty(), "the server has not started");
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) return system_error("socketpair", errno);
  UniqueFd client(ends[0]);
  UniqueFd served(ends[1]);
  if (::fcntl(served.get(), F_SETFL, O_NONBLOCK) != 0) return system_error("fcntl", errno);
  auto peer = std::make_shared<protocol::Peer>();
  peer->listener_name = bound_.front().name;
  peer->local_host = "127.0.0.1";
  peer->local_port = bound_.front().port;
  peer->remote_host = "127.0.0.1";
  peer->principal = std::move(principal);
  auto transport = std::make_shared<std::unique_ptr<Transport>>(make_plain_transport(std::move(served)));
  // Only the first loop assigns connection ids.
  loops_.front()->events->post([this, transport, peer] {
    peer->connection_id = ++last_connection_id_;
    Loop& loop = loop_of(peer->connection_id);
    peer->loop = loop.events.get();
    limits_.admit_replacement(peer->remote_host, peer->listener_name);
    loop.events->post([&loop, transport, peer] { loop.connections->add(std::move(*transport), peer); });
  });
  return client;
}

Server::MemoryUse Server::memory_use() const {
  MemoryUse use{.requests = budget_->used(), .request_limit = budget_->limit()};
  for (const auto& loop : loops_) {
    use.responses += loop->connections->memory().response_bytes();
    if (options_.memory) use.response_limit += memory_limits_->responses;
  }
  return use;
}

void Server::set_connection_limits(ConnectionLimits::Settings limits) {
  auto excess = std::make_shared<ExcessConnections>(ExcessConnections{limits.exempt_listener, limits.max_connections});
  limits_.reconfigure(std::move(limits));
  if (has_loops_ && limits_.count() > excess->max_connections) find_excess_connections(std::move(excess), 0);
}

// Visits the loops in turn. The last one chooses the connections, and each loop closes those that it has by then.
void Server::find_excess_connections(std::shared_ptr<ExcessConnections> excess, std::size_t loop) {
  loops_[loop]->events->post([this, excess = std::move(excess), loop] {
    loops_[loop]->connections->list_activity(excess->exempt_listener, excess->activity);
    if (loop + 1 < loops_.size()) return find_excess_connections(excess, loop + 1);
    std::ranges::sort(excess->activity);
    const std::int64_t count = std::clamp<std::int64_t>(limits_.count() - excess->max_connections, 0, std::ssize(excess->activity));
    excess->activity.resize(static_cast<std::size_t>(count));
    for (const auto& each : loops_) {
      each->events->post([excess, &connections = *each->connections] {
        for (const auto& [time, id] : excess->activity) connections.close(id, "max.connections was lowered");
      });
    }
  });
}

// As in Kafka, the inter-broker listener takes its slot from the least recently used connection of some loop.
void Server::close_excess_connection(std::string exempt_listener, std::size_t first_loop, std::size_t loops_left) {
  if (loops_left == 0) return;
  loop_of(first_loop).events->post([this, exempt = std::move(exempt_listener), first_loop, loops_left] {
    if (!limits_.is_exceeded_by(exempt) || loop_of(first_loop).connections->close_least_recently_used(exempt)) return;
    close_excess_connection(exempt, first_loop + 1, loops_left - 1);
  });
}

}  // namespace cordwood::net
