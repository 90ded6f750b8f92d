// What a replica that may lack records is allowed to do. All functions are pure.
// Design: docs/contributing/internals/repair.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/types.h"
#include "broker/metadata/image.h"

namespace cordwood::broker {

// A Fetch with this replica id is served by any replica, up to its log end. Kafka uses it for moves between
// directories.
inline constexpr std::int32_t kRepairingFetcher = -3;
// AlterReplicaLogDirs with this path is the operator's permission to go on without the replicas that do not respond.
inline constexpr std::string_view kAcceptLossPath = "cordwood:accept-loss";

bool is_in_isr(const metadata::PartitionState& state, NodeId node);
bool is_led_by_other(const metadata::PartitionState& state, NodeId node);
// Whether the metadata shows the LOST directory for the replica, which keeps the controller from electing it.
bool is_recorded_as_lost(const metadata::PartitionState& state, NodeId node);
// Whether the controller may elect the replica without an unclean election, once its directory is online.
bool counts_as_complete(const metadata::PartitionState& state, NodeId node);
// Whether it may do so only because it knows of no replica that stopped cleanly.
bool is_last_resort(const metadata::PartitionState& state, NodeId node);

// What this process knows about a short replica besides the metadata.
struct ShortHistory {
  // The leader epoch in which it last served the replica, if it did so before the fault. A leader may then still
  // remember a position that the replica has lost.
  std::optional<std::int32_t> served_in_epoch;
  bool has_left_isr = false;  // it was seen outside the ISR after its fault
  // It has fetched all committed records since then. A leader may add it to the ISR for a fetch from before the fault.
  bool has_caught_up = false;
  bool accepts_loss = false;             // the operator has said so
  bool allows_unclean_election = false;  // by the setting of its topic
};

enum class ShortVerdict : std::uint8_t {
  cured,    // It is an ordinary replica again, though perhaps a lagging one.
  follow,   // It may be open and follow a leader, but must not be elected.
  wait,     // It stays closed until the controller has removed it from the ISR.
  compare,  // It stays closed until it has the best log of all replicas.
};
ShortVerdict decide_short_replica(const metadata::PartitionState& state, NodeId node, const ShortHistory& history);
// A leader that was closed must not go on in the same epoch. It has forgotten the ISR changes that it has requested,
// and might write other records at the offsets of lost ones.
bool awaits_next_epoch(const metadata::PartitionState& state, NodeId node, const ShortHistory& history);

// Whether a replica that cannot append should be reported as lost. `has_given_up` says whether it already is.
bool should_give_way(const metadata::PartitionState& state, NodeId node, bool has_given_up);

}  // namespace cordwood::broker
