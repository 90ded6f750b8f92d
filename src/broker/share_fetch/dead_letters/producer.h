// Appends one batch to a dead-letter topic with acks=all, on this broker or through a Produce request to another.
//
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <memory>

#include "base/bytes.h"
#include "broker/replication/high_watermark_waits.h"
#include "broker/share_fetch/dead_letters/topic.h"

namespace cordwood::broker::share_fetch {

struct Dependencies;

class DeadLetterProducer {
 public:
  using Done = std::function<void(const Status&)>;

  explicit DeadLetterProducer(const Dependencies& deps);
  // For released programs (compat/).
  explicit DeadLetterProducer(Broker& broker);

  // The target's topic must exist. This may wait for the disk. `done` runs on any thread and must not block.
  // Nothing is retried, and a batch that failed may have been written.
  void produce(const DeadLetterTarget& target, ByteVector batch, Done done);
  // Fails the batches that wait for replicas. Idempotent.
  void stop() { waits_.stop(); }

 private:
  void append(const std::shared_ptr<Partition>& partition, ByteVector batch, Done done);
  void send(const DeadLetterTarget& target, ByteVector batch, Done done);

  const Dependencies& deps_;
  HighWatermarkWaits waits_;
};

}  // namespace cordwood::broker::share_fetch
