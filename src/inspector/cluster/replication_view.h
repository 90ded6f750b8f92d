// The replicas of one partition, side by side.
//
// A leader knows where each follower last fetched. A follower knows only its own log, its fetcher's state and its last
// truncation. The view combines what the brokers in this process know, and says what is missing.
#pragma once

#include <cstdint>

#include "base/clock.h"
#include "base/result.h"
#include "inspector/api.h"
#include "inspector/cluster/peers.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

// Fails with Errc::not_found for a partition that is not in the metadata.
Result<api::Replication> view_replication(Source& source, const Peers& peers, const TopicPartition& partition,
                                          const Clock& clock);

// Sets `follower_lag` in the rows of a topic, where it is known.
void add_follower_lag(const Peers& peers, api::Topic& topic);

// Whether the high watermark of the inspected replica has passed a record.
enum class Commit : std::uint8_t { pending, known };

// The replication step in the life of the record at `offset` in the replica on broker `self`.
api::LifeStep replication_step(const api::Replication& replication, NodeId self, Offset offset, Commit commit);

}  // namespace cordwood::inspector
