// Lets the replicas of one broker use the remote tier: a follower starts after it, a repair reads from it, and a local
// log that has lost records is compared with it. Design: docs/contributing/internals/cluster.md.
//
// The calls to the store run on a pool of their own (remote.log.manager.follower.thread.pool.size).
// Thread safety: safe for all threads. Only stop() waits.
#pragma once

#include <memory>

#include "broker/common/service_environment.h"
#include "broker/replication/remote_tier.h"
#include "broker/tiering/catalog_source.h"
#include "remote_log/layouts/segment_store.h"

namespace cordwood::remote_log {
class RemoteReader;
}
namespace cordwood::storage {
class LogManager;
}

namespace cordwood::broker::tiering {

class StoredTier final : public RemoteTier {
 public:
  // All must stay valid until stop() has returned.
  struct Dependencies {
    const ServiceEnvironment& env;
    storage::LogManager& logs;
    const CatalogSource& catalogs;
    remote_log::SegmentStore& store;
    const remote_log::RemoteReader& reader;
    Executor* runner = nullptr;  // if set, it takes the place of the pool's threads
  };

  // Checks the local logs every remote.log.manager.task.interval.ms from now on.
  explicit StoredTier(const Dependencies& dependencies);
  ~StoredTier() override;  // calls stop()

  // Takes over the dynamic settings.
  void configure(const RemoteLogConfig& settings);
  // Interrupts the calls to the store, and returns when no task runs. Call it before the logs are closed. Idempotent.
  // The other methods may still be called afterwards.
  void stop();

  void post(const remote_log::TopicIdPartition& partition, std::function<void(RemotePartition&)> task) override;
  Result<Offset> copied_end(const remote_log::TopicIdPartition& partition, const remote_log::LogHistory& history,
                            Offset from) const override;
  Result<LeaderEpoch> epoch_at(const remote_log::TopicIdPartition& partition, Offset offset,
                               LeaderEpoch limit) const override;
  bool starts_at_last_tiered_offset() const override;

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace cordwood::broker::tiering
