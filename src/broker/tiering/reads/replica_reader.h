// Reads one replica across both tiers.
//
// Local retention can move the local start at any time, so each method makes sure that no offset falls between its
// remote and its local part. Errors: those of remote_log::RemoteReader and of the log.
// Thread safety: one thread. Methods block unless they say otherwise.
#pragma once

#include <optional>
#include <stop_token>
#include <vector>

#include "base/resources/memory_pool.h"
#include "broker/replication/partition.h"
#include "broker/tiering/catalog_source.h"
#include "remote_log/reading/remote_reader.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::tiering {

// A lookup by time whose local part is done.
struct RemoteSearch {
  std::optional<TimestampMs> target;          // absent for the record with the largest timestamp
  std::optional<storage::FoundRecord> local;  // the result in the local segments
};

class ReplicaReader {
 public:
  // The arguments must outlive this object.
  ReplicaReader(const remote_log::RemoteReader& reader, const CatalogSource& catalogs, const Partition& partition,
                std::stop_token stop);

  // Like PartitionLog::read(), for an offset below the local start. It sets only `range`, whose bytes are in memory,
  // and `aborted`. The first batch is returned even if it exceeds the limit.
  Result<storage::ReadResult> read(const storage::ReadOptions& options, MemoryPool& memory);
  // Whether the error of read() came from the broker's own disk.
  bool has_disk_failed() const { return has_disk_failed_; }

  // Whether a remote record may replace the local result. It does not block.
  Result<bool> needs_store(const RemoteSearch& search) const;
  Result<std::optional<storage::FoundRecord>> complete(const RemoteSearch& search) const;

 private:
  // It has the leader epochs of this moment, so take it after reading the local start. It does not block.
  remote_log::SegmentChain chain() const;
  Result<std::vector<storage::AbortedTransaction>> aborted_in(Offset from, const remote_log::StoredBatches& batches);
  // Every result of the local log passes through here.
  template <class T>
  Result<T> from_disk(Result<T> result);

  const remote_log::RemoteReader& reader_;
  const CatalogSource& catalogs_;
  const Partition& partition_;
  const storage::PartitionLog& log_;
  const std::stop_token stop_;
  bool has_disk_failed_ = false;
};

}  // namespace cordwood::broker::tiering
