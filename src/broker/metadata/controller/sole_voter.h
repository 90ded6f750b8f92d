// What the only voter of a quorum writes to its metadata log on its own behalf. The Controller of a single node and the
// ControllerNode of several brokers share these rules.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <vector>

#include "base/result.h"
#include "broker/config.h"
#include "broker/metadata/controller/controller.h"
#include "broker/metadata/log/metadata_log.h"

namespace cordwood::broker::metadata {

// The options that concern the metadata log. Listeners and the rack are left to the caller.
ControllerOptions metadata_log_options(const Config& config);

// Returns the records that an empty log starts with, `adopted` among them, and none for any other log.
// Fails with Errc::unsupported if a feature level is above ours, so call it before anything is written.
Result<std::vector<MetadataRecord>> first_log_records(const LoadedMetadata& loaded, std::vector<MetadataRecord> adopted,
                                                      const ControllerOptions& options);

// The quorum-state file of a leader in `epoch`.
QuorumState sole_voter_state(const Image& image, NodeId us, std::int32_t epoch);

// LEADER_CHANGE, followed by the voters if the log lacks them or the controller's address has changed.
std::vector<ControlRecord> epoch_start_records(const Image& image, const ControllerOptions& options,
                                               bool voters_in_log);

// The control records that raise kraft.version (KIP-853).
std::vector<ControlRecord> kraft_upgrade_records(const ControllerOptions& options, Uuid directory_id,
                                                 std::int16_t kraft_version);

bool is_snapshot_due(const MetadataLog& log, const ControllerOptions& options, MonotonicNs now);

}  // namespace cordwood::broker::metadata
