// Rebuilds the groups of one __consumer_offsets partition without a broker, for the inspector and for tools.
//
// It replays the records into a GroupStore, as the coordinator does when it loads the partition.
// Thread safety: none. Record formats: docs/contributing/formats/consumer_offsets.md.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "broker/groups/group_store.h"
#include "broker/groups/group_table.h"
#include "broker/groups/offsets/committed_offset.h"
#include "broker/groups/record_codec.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::broker::groups {

struct ReplayedGroup {
  std::optional<GroupMetadataValue> metadata;  // only for a classic group that has had members
  std::map<TopicPartition, CommittedOffset> offsets;
};

// The result of a replay. All maps are keyed by group id.
struct ReplayedGroups {
  // Groups of all types, including those whose offsets were all deleted or aborted. Kafka lists those until its next
  // expiry check.
  std::map<std::string, ReplayedGroup> groups;
  consumer::GroupTable consumer_groups;
  share::GroupTable share_groups;
  streams::GroupTable streams_groups;
  // The partitions for which a transaction without a marker holds an offset.
  std::map<std::string, std::set<TopicPartition>> undecided;
  // Groups with records of an unknown type or version. They also appear in `groups` if they have committed offsets.
  UnservedGroups unserved;
};

class GroupReplay {
 public:
  // Call this for every record in log order, including control records. `batch` is null for message formats 0 and 1.
  // Fails with Errc::corrupt or Errc::unsupported if the record cannot be decoded; the replay can continue.
  Result<void> add(const record::BatchHeader* batch, const record::RecordView& record);

  ReplayedGroups finish() &&;

 private:
  GroupStore store_;
};

}  // namespace cordwood::broker::groups
