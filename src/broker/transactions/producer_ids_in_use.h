// Keeps the broker from handing out a producer id that one of its partitions already knows.
//
// A new producer with such an id would have its first batches acknowledged as duplicates and dropped. Normally the
// metadata log has recorded every id in use. It has not if the partitions are newer than the metadata log, or came from
// another cluster without the precautions of metadata/adoption.h. In that case the next producer id is raised, durably.
// The epochs of the producers are recorded too, for the transactional ids that already have a producer id
// (loaded_epochs.h).
#pragma once

#include <cstdint>

#include "base/types.h"

namespace cordwood::broker {

class Broker;

// Checks every partition; those that are still recovering are judged by their producer snapshots. Call it once, after
// LogManager::load() and before the first request. Blocks until the controller has committed the change, if there is
// one.
void skip_producer_ids_in_use(Broker& broker);

// Checks one partition that finished recovering later. Does not wait for the controller. Any thread.
void skip_producer_ids_of(Broker& broker, const TopicPartition& partition);

// Skips all ids below `first_unused`. Does not wait for the controller. Any thread.
void skip_producer_ids_below(Broker& broker, std::int64_t first_unused);

}  // namespace cordwood::broker
