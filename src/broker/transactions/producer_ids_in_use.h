// Keeps the broker from handing out a producer id that one of its partitions already knows.
//
// A new producer with such an id would have its first batches acknowledged as duplicates and dropped. Normally the
// metadata log has recorded every id in use. It has not if the partitions are newer than the metadata log, or came from
// another cluster without the precautions of metadata/controller/adoption.h. In that case the next producer id is
// raised, durably. The epochs of the producers are recorded too, for the transactional ids that already have a producer
// id (loaded_epochs.h).
#pragma once

#include <cstdint>

#include "base/types.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

class Broker;
class ClusterRole;
class ProducerIdAllocator;
namespace metadata {
struct Image;
}
namespace transactions {
class LoadedEpochs;
}

// Records the epochs of the log's producers, and returns an id above all of them. Any thread.
std::int64_t survey_producers(const storage::PartitionLog& log, transactions::LoadedEpochs& epochs);

// The same for every log. Those that are still recovering are judged by their producer snapshots, so survey each again
// when it has loaded. Call it after LogManager::load() and before the first request. It waits for the disk.
std::int64_t survey_producers(storage::LogManager& logs, io::FileSystem& fs, const metadata::Image& image,
                              transactions::LoadedEpochs& epochs);

// Skips all ids below `first_unused`, unless other brokers hand out ids too. Does not wait for the controller. Any
// thread.
void skip_used_producer_ids(ClusterRole& role, ProducerIdAllocator& allocator, std::int64_t first_unused);

// For released programs (compat/). The first surveys every log and waits for the controller. The second surveys one.
void skip_producer_ids_in_use(Broker& broker);
void skip_producer_ids_of(Broker& broker, const TopicPartition& partition);
void skip_producer_ids_below(Broker& broker, std::int64_t first_unused);

}  // namespace cordwood::broker
