// Reads the remote tier for clients: records below the local start, and lookups by time.
//
// The work runs on remote.log.reader.threads threads of its own, so a slow store delays nothing else.
// Thread safety: safe for all threads. No method waits, except stop().
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/executor.h"
#include "base/result.h"
#include "base/threads/bound_function.h"
#include "base/types.h"
#include "broker/common/service_environment.h"
#include "broker/tiering/catalog_source.h"
#include "protocol/error_code.h"
#include "storage/log/partition_log.h"

namespace cordwood::remote_log {
class RemoteReader;
class SegmentChain;
class SegmentStore;
}  // namespace cordwood::remote_log

namespace cordwood::broker {
class Partition;
}

namespace cordwood::broker::tiering {

class RemoteReads {
 public:
  // The arguments must outlive this object. If `runner` is not null, it runs the work, and no thread is started.
  // This registers metrics, so a broker can create only one.
  RemoteReads(const ServiceEnvironment& env, const CatalogSource& catalogs, remote_log::SegmentStore& store,
              Executor* runner);
  ~RemoteReads();  // calls stop()

  // Takes the dynamic settings. Until the first call, those of the environment's Config apply.
  void configure(const RemoteLogConfig& settings);
  // Ends the running work and rejects more. Call it while the event loops and timers still exist. Idempotent.
  void stop();

  // For a caller with threads of its own that may block, such as the inspector. It shares the broker's cache.
  const remote_log::RemoteReader& reader() const;
  // The remote segments of this broker's replica, as its leader epochs are at this moment.
  remote_log::SegmentChain chain_of(const Partition& partition) const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace cordwood::broker::tiering
