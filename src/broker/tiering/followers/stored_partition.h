// Reads the remote segments of one partition for a follower or a repair.
//
// Thread safety: one thread, which may wait for the store.
#pragma once

#include <stop_token>
#include <utility>

#include "broker/replication/remote_tier.h"
#include "remote_log/layouts/segment_store.h"
#include "remote_log/reading/remote_reader.h"
#include "remote_log/reading/segment_chain.h"

namespace cordwood::broker::tiering {

class StoredPartition final : public RemotePartition {
 public:
  // `store` and `reader` must outlive this object.
  StoredPartition(remote_log::CatalogAccess catalog, remote_log::SegmentStore& store,
                  const remote_log::RemoteReader& reader, std::stop_token stop)
      : catalog_(std::move(catalog)), store_(store), reader_(reader), stop_(std::move(stop)) {}

  Result<RemoteStart> start_at(Offset next_offset, LeaderEpoch last_epoch, Offset log_start) override;
  Result<ByteVector> read(const remote_log::LogHistory& history, Offset from) override;

 private:
  Result<remote_log::LogHistory> read_history(Offset end, LeaderEpoch last_epoch, Offset log_start);
  Result<ByteVector> read_producers(const remote_log::LogHistory& history, Offset log_start);
  Result<ByteVector> read_companion(const remote_log::RemoteSegment& segment, remote_log::Companion which);

  const remote_log::CatalogAccess catalog_;
  remote_log::SegmentStore& store_;
  const remote_log::RemoteReader& reader_;
  const std::stop_token stop_;
};

}  // namespace cordwood::broker::tiering
