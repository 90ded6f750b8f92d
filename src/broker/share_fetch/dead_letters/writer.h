// Writes a record to a share group's dead-letter topic for each record that the group gives up on (KIP-1191).
//
// The letters of one share partition are written in order, one batch at a time, with acks=all. As in Kafka, a failure
// does not hold up the share partition: after five attempts the writer logs an error and reports the letters as done.
// Thread safety: safe for all threads. No method waits; the work runs on the I/O pool.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "broker/share_fetch/partition/types.h"

namespace cordwood::metrics {
class Counter;
}

namespace cordwood::broker {
class Broker;
class Partition;
}  // namespace cordwood::broker

namespace cordwood::broker::share_fetch {

struct Dependencies;
class DeadLetterProducer;

class DeadLetterWriter : public std::enable_shared_from_this<DeadLetterWriter> {
 public:
  explicit DeadLetterWriter(const Dependencies& deps);
  // For released programs (compat/).
  explicit DeadLetterWriter(Broker& broker);
  ~DeadLetterWriter();

  // `done` runs on the I/O pool, or never if the writer stops first.
  void write(const std::string& group_id, const std::shared_ptr<Partition>& source, std::vector<DeadLetters> letters,
             std::function<void()> done);
  // Abandons all letters. Idempotent.
  void stop();

 private:
  struct Queue;
  using Step = void (DeadLetterWriter::*)(Queue&, const Status&);

  // Returns a callback for any thread that runs `step` on the queue's lane of the I/O pool, unless the writer has
  // stopped.
  std::function<void(const Status&)> resume(Queue& queue, Step step);

  void send_batch(Queue& queue, const Status& unused = {});
  void read_remote_originals(Queue& queue);
  void on_originals_read(Queue& queue, const Status& status);
  void on_topic_created(Queue& queue, const Status& status);
  void on_batch_sent(Queue& queue, const Status& status);
  bool take_letters(Queue& queue) EXCLUDES(mu_);
  void retry(Queue& queue, const std::string& reason);
  void send_batch_after_backoff(Queue& queue, int failures);
  void give_up(Queue& queue, std::int64_t count, const std::string& reason);

  const Dependencies& deps_;
  const std::unique_ptr<DeadLetterProducer> producer_;
  metrics::Counter& written_records_;
  metrics::Counter& produce_requests_;
  metrics::Counter& failed_produce_requests_;

  Mutex mu_;
  std::map<share_state::Key, std::shared_ptr<Queue>> queues_ GUARDED_BY(mu_);  // only those with letters
  std::optional<MonotonicNs> last_error_log_ GUARDED_BY(mu_);
  std::int64_t unlogged_losses_ GUARDED_BY(mu_) = 0;  // records given up since then
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::broker::share_fetch
