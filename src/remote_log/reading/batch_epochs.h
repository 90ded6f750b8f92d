// Compares the leader epoch of a stored batch, which its checksum does not cover, with the catalog.
//
// The catalog has the epochs of the uploader's epoch cache, so an intact batch can differ from it in three ways:
// - It has no epoch: it is in an old format, or its epoch is -1.
// - It precedes the first entry of a cache that was lost, or trimmed to a log start.
// - The cache lacks its epoch, because the file was stale or a lower epoch followed, as in an imported log. All batches
//   up to the next entry then have a higher epoch than the catalog says.
#pragma once

#include <optional>
#include <stop_token>

#include "base/result.h"
#include "remote_log/layouts/segment_store.h"
#include "remote_log/remote_segment.h"
#include "storage/segment/batch_scan.h"

namespace cordwood::remote_log {

// Whether the batch and the catalog both have an epoch for its offsets, and the two differ.
bool has_unexpected_epoch(const RemoteSegment& segment, const storage::BatchInfo& batch);

// Fails with Errc::corrupt if the epoch has provably changed. `successor` is absent for the segment's last batch.
// It calls the store only for an unexpected epoch that the successor does not explain.
Result<void> check_batch_epoch(const RemoteSegment& segment, const StoredSegment& stored,
                               const storage::BatchInfo& batch, const std::optional<storage::BatchInfo>& successor,
                               const std::stop_token& stop);

}  // namespace cordwood::remote_log
