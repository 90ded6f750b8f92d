// Completes the record counts and offsets of topics with those of the leaders, wherever the local replica is absent,
// closed or out of sync. Thread safety: safe for all threads except event loops. Both functions may wait for brokers.
#pragma once

#include "base/clock.h"
#include "inspector/api.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

// Sets `records` and `uncounted_partitions` of the topics that have such partitions.
void add_leader_counts(Source& source, const Clock& clock, TopicTable& table);

void add_leader_offsets(Source& source, const Clock& clock, api::Topic& topic);

}  // namespace cordwood::inspector
