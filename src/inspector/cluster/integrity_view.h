// Shows whether replicas are intact, when they were scrubbed, and how they were repaired.
#pragma once

#include <optional>
#include <string>

#include "inspector/api.h"
#include "inspector/cluster/peers.h"
#include "inspector/paging.h"
#include "inspector/sources/source.h"

namespace cordwood::broker {
struct ReplicaReport;
}

namespace cordwood::inspector {

// Covers the running brokers of this process.
api::Integrity view_integrity(Source& source, const Peers& peers, Page page);

// One replica on a running broker. Absent where broker::IntegrityReport::find() is.
std::optional<api::ReplicaIntegrity> view_replica_integrity(const broker::View& view, const TopicPartition& partition);

// One replica in a directory. Absent unless its health file records a fault.
std::optional<api::ReplicaIntegrity> view_saved_integrity(Source& source, const TopicPartition& partition);

api::ReplicaCondition shown_condition(const broker::ReplicaReport& replica);
// Returns a clause such as "this replica is closed while it is repaired from the others (its log is missing)".
std::string explain_replica(const broker::ReplicaReport& replica);

}  // namespace cordwood::inspector
