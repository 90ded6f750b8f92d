// Finds a topic's partitions in the store, for `import`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>

#include "base/result.h"
#include "base/uuid.h"
#include "datadir/remote/read_only_store.h"
#include "offline/remote/listed_log.h"

namespace cordwood::offline {

struct StoredTopic {
  Uuid id;
  std::map<PartitionId, ListedLog> partitions;  // from 0 on; one without objects has an empty log
};

struct StoredTopicChoice {
  std::span<const Uuid> topic_ids;  // one of them decides if the store has several topics with the name
  std::optional<std::int32_t> partition_count;
  std::optional<std::int32_t> max_leader_epoch;  // uploads with a later epoch are ignored
};

// Errors: not_found if the store has no such topic; invalid if it has several, or more partitions than are chosen;
// those of the store.
Result<StoredTopic> find_stored_topic(const ReadOnlyStore& store, const std::string& name,
                                      const StoredTopicChoice& choice);

// The records of `log` that come before its local segments. Errors: those of the store.
Result<ListedLog> find_stored_head(const ReadOnlyStore& store, const TieredLog& log);

}  // namespace cordwood::offline
