// Reads the remote tier for clients: records below the local start, and lookups by time.
//
// The work runs on remote.log.reader.threads threads of its own, so a slow store delays nothing else.
// Thread safety: safe for all threads. No method waits, except stop().
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/executor.h"
#include "base/types.h"
#include "broker/common/service_environment.h"
#include "broker/tiering/catalog_source.h"
#include "protocol/error_code.h"
#include "storage/log/partition_log.h"

namespace cordwood::remote_log {
class RemoteReader;
class SegmentStore;
}  // namespace cordwood::remote_log

namespace cordwood::broker {
class Partition;
}

namespace cordwood::broker::tiering {

class RemoteRead;
struct RemoteReadKey;
struct RemoteRecords;

struct SearchOutcome {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  std::optional<storage::FoundRecord> record;
};
using SearchDone = std::function<void(const SearchOutcome&)>;

// Whether the log starts before its local segments.
bool has_remote_only_records(const storage::PartitionLog& log);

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
  const CatalogSource& catalogs() const;

  // Completes a lookup by time, or without a `target` that of the largest timestamp. Search the local segments first,
  // and pass their result: a segment that retention deletes in between is then found remotely. `done` runs before this
  // returns if the store is not needed, and otherwise on a reader thread, unless `owner` has expired by then.
  void complete_search(const std::shared_ptr<Partition>& partition, std::optional<TimestampMs> target,
                       const std::optional<storage::FoundRecord>& local, std::weak_ptr<const void> owner,
                       const SearchDone& done);
  DurationMs list_offsets_timeout() const;

  // A read for the broker itself, which the quota does not defer. `done` runs on a reader thread. Returns false, and
  // drops `done`, if the queue is full or the pool has stopped.
  bool read_once(const std::shared_ptr<Partition>& partition, const storage::ReadOptions& options,
                 std::function<void(RemoteRecords)> done);

 private:
  // Requests read through a RemoteFetch.
  friend class RemoteFetch;

  // Joins a read that is running or kept, or starts one. Returns null if the quota or a full queue defers it.
  std::shared_ptr<RemoteRead> start_read(const std::shared_ptr<Partition>& partition, const RemoteReadKey& key,
                                         ByteCount max_bytes);
  void release(const RemoteRead& read);
  void count_expired_fetch();
  const Clock& clock() const;
  DurationMs fetch_max_wait() const;

  struct Parts;
  std::shared_ptr<Parts> parts_;
};

}  // namespace cordwood::broker::tiering
