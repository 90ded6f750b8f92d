// net/connection_set.h — the connections of one loop and what they share.
//
// They share the loop in turns. A connection that has work left after its turn waits in the backlog. At the end of each
// iteration, after the responses of the others, the backlog gets as many bytes as the others have moved, but at least one
// turn. So a small request waits for few turns of bulk transfers, and those still get half of a busy loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/io_pool.h"
#include "base/log.h"
#include "base/threads/per_thread.h"
#include "net/byte_budget.h"
#include "net/connection.h"
#include "net/connection_limits.h"
#include "net/event_loop.h"
#include "net/frame_memory.h"
#include "net/frames/read_buffer.h"
#include "net/frames/shared_reads.h"
#include "net/log_throttle.h"
#include "net/request_sink.h"

namespace cordwood::net {

class LoopMemory;
struct MemoryLimits;

struct ConnectionSettings {
  ByteCount request_max_bytes{100 * MiB};
  DurationMs max_idle_ms{600'000};
};

// One thread: the loop. The constructor's arguments must outlive the set.
class alignas(kFalseSharingBytes) ConnectionSet {
 public:
  ConnectionSet(EventLoop& loop, RequestSink& sink, const Clock& clock, Logger& logger, ConnectionSettings settings,
                std::shared_ptr<ByteBudget> budget, ConnectionLimits& limits);
  ConnectionSet(EventLoop& loop, RequestSink& sink, const Clock& clock, Logger& logger, ConnectionSettings settings,
                std::shared_ptr<ByteBudget> budget, ConnectionLimits& limits, const MemoryLimits& memory);
  ~ConnectionSet();

  // Takes over a connected socket that the limits have admitted under the peer's remote_host and listener_name. With
  // `login`, the client must authenticate first.
  void add(std::unique_ptr<Transport> transport, std::shared_ptr<const protocol::Peer> peer,
           std::optional<SaslLimits> login);
  void add(std::unique_ptr<Transport> transport, std::shared_ptr<const protocol::Peer> peer) {
    add(std::move(transport), std::move(peer), std::nullopt);
  }
  // Makes TLS connections read files that are not cached on `pool` instead of the loop. The loop must outlive its tasks.
  void set_disk_pool(IoPool& pool) { disk_pool_ = &pool; }
  // Lets connections move to `other` (net/scheduling/loop_affinity.h). Call it for each pair of sets before their loops
  // run, and destroy no set while one of the loops is running.
  void add_sibling(ConnectionSet& other) { siblings_.push_back(&other); }
  // A set serves at most this many connections of other loops, so that a large fan-out stays spread over the cores.
  static constexpr std::int32_t kMaxGuests = 16;
  // Closes the connection that has been idle longest, on any listener but this one. Returns false if there is none.
  bool close_least_recently_used(std::string_view exempt_listener);
  // Appends the time of the last activity and the id of each connection, on any listener but this one.
  void list_activity(std::string_view exempt_listener, std::vector<std::pair<MonotonicNs, std::uint64_t>>& activity) const;
  // Does nothing if the connection is not here.
  void close(std::uint64_t id, std::string_view why);
  // Like list_activity(), for the connections of all listeners that are Connection::is_reclaimable().
  void list_reclaimable(std::vector<std::pair<MonotonicNs, std::uint64_t>>& activity) const;
  // Closes the connection if it is here and still reclaimable.
  void reclaim(std::uint64_t id);
  // From now on no request is handed over; answers still go out.
  void quiesce() { quiet_ = true; }
  // Closes every connection and tells the sink.
  void close_all();
  std::size_t size() const { return connections_.size(); }

  // For its connections.
  static constexpr std::size_t kScratch = 96 * KiB;  // holds what a producer sends ahead: five batches of 16 KiB
  // A turn ends after this many bytes, which also limits one sendfile call. A request counts for kRequestCost more.
  // The default response to a fetch of one partition fits. Half as much lowers p99 latency, but costs 10% more CPU.
  static constexpr std::int64_t kBytesPerTurn = MiB + 64 * KiB;
  static constexpr std::int64_t kLoginBytesPerTurn = 64 * KiB;  // until the client has logged in
  static constexpr std::int64_t kRequestCost = 16 * KiB;

  EventLoop& loop() { return loop_; }
  RequestSink& sink() { return sink_; }
  const Clock& clock() const { return clock_; }
  bool quiet() const { return quiet_; }
  const ConnectionSettings& settings() const { return settings_; }
  const std::shared_ptr<FramePool>& pool() const { return pool_; }
  const std::shared_ptr<ByteBudget>& budget() const { return budget_; }
  LoopMemory& memory() const { return *memory_; }
  // socket.request.max.bytes, or less if the memory budget is small.
  ByteCount largest_request() const;
  // For one read at a time. Its content is gone when another connection is driven.
  ReadBuffer& read_buffer() { return read_buffer_; }
  SharedReads& shared_reads() { return shared_reads_; }
  // Drives the connection at the end of this loop iteration.
  void drive_deferred(std::uint64_t id);
  // Adds the connection to the backlog.
  void drive_later(std::uint64_t id);
  // Counts the bytes of a turn.
  void note_turn(ByteCount moved) {
    if (!backlog_.empty()) backlog_share_ += moved;
  }
  void wake_when_memory_is_there(std::uint64_t id, ByteCount wanted, ByteBudget& budget);
  // For ByteBudget::take_if_available().
  void wake_when_memory_is_available(std::uint64_t id, ByteCount wanted, ByteBudget::Rank rank);
  void wake_when_response_memory_is_there(std::uint64_t id) { waiting_for_responses_.push_back(id); }
  // Calls Connection::check_progress() regularly, until no connection holds memory.
  void watch_progress();
  // Wakes the connections that wait for that memory, or closes others than `changed` if they hold far too much.
  void response_memory_changed(const Connection& changed);
  ReadMode read_mode() const { return disk_pool_ == nullptr ? ReadMode::may_wait : ReadMode::cached_only; }
  // Calls Connection::cold_bytes_are_there() later, if the connection still exists.
  void read_cold_range(std::uint64_t id, FileRange range);
  // Says why a connection is closed before its client wanted it.
  void report(const protocol::Peer& peer, std::string_view why);
  void warn_of_request_beyond_budget(const protocol::Peer& peer, ByteCount size);
  // Destroys the connection.
  void remove(std::uint64_t id);
  // Destroys a connection that is at rest, and continues it on the loop that its affinity names. It stays if the sink
  // objects or that loop has kMaxGuests.
  void move_to_target(Connection& connection);

  // For released programs (compat/).
  MutableBytesView scratch();
  bool begin_driving();
  void end_driving();
  void wake_when_memory_is_there(std::uint64_t id, ByteCount wanted);

 private:
  // Null if the connection is not here.
  Connection* find(std::uint64_t id) const;
  Connection& insert(std::unique_ptr<Transport> transport, std::shared_ptr<const protocol::Peer> peer);
  // Destroys the connection without telling the sink or the limits. Returns its peer.
  std::shared_ptr<const protocol::Peer> erase(std::uint64_t id);
  // Returns false if the set has kMaxGuests. Safe for all threads.
  bool admit_guest();
  void defer_end_of_iteration();
  void end_iteration();
  std::function<void()> memory_waker(std::uint64_t id);
  void check_progress();
  void wake_for_response_memory();

  EventLoop& loop_;
  RequestSink& sink_;
  const Clock& clock_;
  ConnectionSettings settings_;
  std::unique_ptr<LoopMemory> memory_;
  std::shared_ptr<FramePool> pool_;
  std::shared_ptr<ByteBudget> budget_;
  ConnectionLimits& limits_;
  IoPool* disk_pool_ = nullptr;
  LogThrottle closings_;
  LogThrottle budget_warnings_;
  ReadBuffer read_buffer_;
  SharedReads shared_reads_;
  std::unordered_map<std::uint64_t, std::unique_ptr<Connection>> connections_;
  std::vector<ConnectionSet*> siblings_;
  std::vector<std::uint64_t> deferred_;
  std::vector<std::uint64_t> backlog_;
  ByteCount backlog_share_;  // in this iteration
  std::vector<std::uint64_t> waiting_for_responses_;  // in order of arrival
  TimerId progress_timer_ = 0;
  std::atomic<std::int32_t> guests_ = 0;  // including those that are on their way here
  bool is_end_deferred_ = false;
  bool quiet_ = false;
  bool driving_ = false;  // for begin_driving()
};

}  // namespace cordwood::net
