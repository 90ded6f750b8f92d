// Gives new ids to the producers in a copied partition when this broker has already handed out their old ones.
//
// A producer that got its id before an import may still be running. If the imported log knew the same id, that
// producer's batches would be dropped as duplicates or would join a foreign transaction. Forgetting the old producers
// is not enough, because recovery rebuilds them from the batches, in Cordwood and in Kafka. So the id is changed in the
// batch headers. Records, offsets, timestamps, sequences and transaction boundaries stay as they are.
//
// Thread safety: one thread.
#pragma once

#include <cstdint>
#include <unordered_map>

#include "base/result.h"
#include "io/file_system.h"

namespace cordwood::offline {

class ProducerRenumbering {
 public:
  // Ids below `end_of_taken_ids` are replaced by ids from `first_free_id` on, which must be above every id that occurs
  // in the partitions or has been handed out.
  ProducerRenumbering(std::int64_t end_of_taken_ids, std::int64_t first_free_id)
      : end_of_taken_ids_(end_of_taken_ids), next_free_id_(first_free_id) {}

  // Rewrites the segments in place and syncs them. The directory must be a private copy without producer snapshots or
  // transaction indexes. Corrupt batches are left alone, so they never gain a valid checksum.
  Result<void> renumber(io::FileSystem& fs, const io::Path& partition_directory);

  // The lowest id that is still unused.
  std::int64_t next_free_id() const { return next_free_id_; }

 private:
  Result<void> renumber_segment(io::File& log, Offset base_offset);

  std::int64_t end_of_taken_ids_;
  std::int64_t next_free_id_;
  std::unordered_map<std::int64_t, std::int64_t> new_ids_;
};

}  // namespace cordwood::offline
