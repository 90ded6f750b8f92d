// The remote tiers of the partitions in a data directory.
//
// __remote_log_metadata is replayed when a tiered partition first needs it, and again after its files have changed.
// Thread safety: safe for all threads, except set_store().
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/result.h"
#include "datadir/data_directory.h"
#include "inspector/tiers/store_calls.h"
#include "inspector/tiers/tier_at.h"
#include "io/file_system.h"
#include "storage/log/partition_log.h"

namespace cordwood::offline {
class StoredCatalog;
}

namespace cordwood::inspector {

class DirectoryTiers {
 public:
  // Both must outlive this object.
  DirectoryTiers(io::FileSystem& fs, const Clock& clock) : fs_(fs), calls_(clock) {}

  // Call it before other threads use this object. Without it, remote segments are listed but cannot be read.
  void set_store(Result<TierStore> store) { store_ = std::move(store); }
  void stop() { calls_.stop(); }

  // Returns null unless the partition is tiered. If `log` is not null, this sets its highest remote offset, as a
  // broker would.
  std::shared_ptr<const TierAt> tier_of(const offline::DataDirectory& data, const offline::PartitionOnDisk& partition,
                                        const storage::PartitionLog* log);
  // The size of the partition's copied segments. Absent unless it is tiered and the directory has its catalog.
  std::optional<std::int64_t> remote_bytes(const offline::DataDirectory& data,
                                           const offline::PartitionOnDisk& partition);

 private:
  std::shared_ptr<const offline::StoredCatalog> catalog_of(const offline::DataDirectory& data) EXCLUDES(mu_);

  io::FileSystem& fs_;
  StoreCalls calls_;
  Result<TierStore> store_ =
      Error{Errc::io, "no store is named; restart the inspector with --remote-storage URL or --config FILE"};
  Mutex mu_;  // held during a replay, so that one thread does it for all
  std::shared_ptr<const offline::StoredCatalog> catalog_ GUARDED_BY(mu_);
  std::vector<offline::PartitionOnDisk> replayed_ GUARDED_BY(mu_);
};

}  // namespace cordwood::inspector
