// Finds the high watermarks of partitions, which the lag of a share group is measured from (KIP-1226).
//
// Thread safety: safe for all threads. It does not wait.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "base/types.h"
#include "protocol/error_code.h"

namespace cordwood::broker {
class Broker;
}

namespace cordwood::broker::groups::share {

struct AdminDependencies;

struct EndOffset {
  // It stays for a partition that the leader's response leaves out.
  protocol::ErrorCode error = protocol::ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
  Offset offset{-1};
};
using EndOffsets = std::map<TopicPartition, EndOffset>;

// Sends one ListOffsets request to each other broker that leads some of the partitions. If a connection fails, its
// partitions are looked up again, up to five times within 31 seconds. `done` gets an entry for every partition. It runs
// once, before this returns or later on any thread. It is dropped if the broker stops before a retry.
void query_end_offsets(const AdminDependencies& deps, const std::set<TopicPartition>& partitions,
                       std::function<void(const EndOffsets&)> done);

// For released programs (compat/).
void find_end_offsets(Broker& broker, const std::set<TopicPartition>& partitions,
                      std::function<void(const EndOffsets&)> done);

}  // namespace cordwood::broker::groups::share
