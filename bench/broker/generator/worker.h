// One thread of the load generator: an event loop that drives some of the connections.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "clients.h"
#include "histogram.h"
#include "options.h"
#include "pipeline.h"
#include "schedule.h"

namespace cordwood::bench {

struct Tally {
  std::int64_t requests = 0;  // without the fetches of Mode::latency
  Counts counts;
  Histogram latency;
  Histogram lag;  // in an open loop, how long after its time the generator got to each request
};

// Thread safety: one thread at a time.
class Worker {
 public:
  // No more requests become due once `stop` is set. Both arguments must outlive the worker.
  Worker(const Options& options, const std::atomic<bool>& stop) : options_(options), stop_(stop) {}

  // `index` numbers the connections of all workers, and must increase from call to call.
  void add(std::int64_t index, net::UniqueFd socket, std::unique_ptr<Client> client);
  // Adds the consumer that receives the batches of connection `index`.
  void add_tailing(std::int64_t index, net::UniqueFd socket, std::unique_ptr<Client> client);

  // Returns when the load has ended and every request that was due has its response.
  Result<void> run(std::int64_t start_ns);
  const Tally& tally() const { return tally_; }

 private:
  struct Connection {
    Pipeline pipeline;
    std::unique_ptr<Client> client;
    std::int64_t index = 0;
    bool is_tailing = false;
    std::int64_t max_requests = INT64_MAX;
    std::int64_t max_bytes = INT64_MAX;
    std::int64_t due = 0;         // requests so far, including those that wait for space in the pipeline
    std::int64_t bytes_sent = 0;  // of batches
    Counts counts;
    bool awaits_writable = false;
  };

  bool is_open_loop() const { return options_.rate > 0; }
  std::int64_t now() const { return clock_.monotonic().value; }
  bool may_continue(const Connection& connection, std::int64_t due_ns) const;
  // Returns when the next request is due, or nothing at the end of the schedule.
  Result<std::optional<std::int64_t>> release_due_requests();
  Result<void> wait_and_serve(std::int64_t timeout_ns);
  Result<void> send(Connection& connection);
  Result<void> receive(Connection& connection);
  Result<void> watch(Connection& connection, int operation);

  const Options& options_;
  const std::atomic<bool>& stop_;
  SystemClock clock_;
  net::UniqueFd epoll_;
  std::deque<Connection> connections_;
  std::deque<Connection> tailing_;
  Schedule schedule_;
  std::int64_t end_ns_ = INT64_MAX;
  std::int64_t last_progress_ns_ = 0;
  std::size_t next_scheduled_ = 0;  // an index into connections_
  std::int64_t outstanding_ = 0;    // responses and tailed batches that are still to come
  Tally tally_;
};

}  // namespace cordwood::bench
