// The clients of a run.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "actor.h"

namespace cordwood::broker::simulation::randomized {

// Pipelines up to five acks=all batches, and retries each until it is acknowledged.
std::unique_ptr<Actor> idempotent_producer(World& world, const TopicPartition& partition);
// Sends each batch once with acks=1. Its records may be lost, which gives followers something to truncate.
std::unique_ptr<Actor> careless_producer(World& world);
// Sets, changes and deletes the keys of the compacted topic.
std::unique_ptr<Actor> table_writer(World& world);

// KIP-890: version 1 adds partitions explicitly, and version 2 raises the epoch with every transaction.
enum class TransactionVersion : std::uint8_t { v1, v2 };
// Writes to both partitions and to a group named like itself. It commits, aborts or abandons each transaction.
std::unique_ptr<Actor> transactional_producer(World& world, std::string name, TransactionVersion version);

// Reads from the leader and from followers. With read_committed it sometimes reads old records again.
std::unique_ptr<Actor> consumer(World& world, const TopicPartition& partition, Isolation isolation);
// Commits ever higher offsets for a group, and reads them back.
std::unique_ptr<Actor> offset_committer(World& world);

}  // namespace cordwood::broker::simulation::randomized
