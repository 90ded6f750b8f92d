#include "broker/replication/partition_flusher.h"

#include <utility>

namespace cordwood::broker {

void PartitionFlusher::when_flushed(std::shared_ptr<Partition> partition, Done done) {
  const std::shared_ptr<storage::PartitionLog> log = partition->log();
  group_commit_.when_flushed(
      log, [this, partition = std::move(partition), done = std::move(done)](const Result<void>& flushed) {
        if (flushed) {
          partition->on_flushed();
        } else {
          failures_.report(*partition->log(), flushed.error());
        }
        done(flushed);
      });
}

void PartitionFlusher::when_flushed(std::shared_ptr<Partition> partition, Executor& loop, Done done) {
  when_flushed(std::move(partition), [&loop, done = std::move(done)](const Result<void>& flushed) mutable {
    loop.post([done = std::move(done), flushed] { done(flushed); });
  });
}

}  // namespace cordwood::broker
