// Works out a partition's log from the objects in the store alone, without a catalog.
//
// Every upload carries the leader epochs of its whole log. Those of the newest upload say which copies belong to the
// log, and which were abandoned after an unclean election. Thread safety: these functions start threads of their own.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "datadir/remote/read_only_store.h"
#include "datadir/remote/tiered_log.h"
#include "remote_log/catalog/log_history.h"
#include "remote_log/remote_segment.h"

namespace cordwood::offline {

// An upload that has its log and its leader epochs.
struct DescribedUpload {
  remote_log::RemoteSegment segment;  // its last offset is that of its last batch
  std::vector<storage::EpochEntry> log_epochs;
};

struct UnreadableUpload {
  Offset base_offset;
  std::string why;
};

struct Uploads {
  std::vector<DescribedUpload> complete;
  std::vector<UnreadableUpload>
      incomplete;  // they are empty, or lack objects as after a crash of an upload or a deletion
  std::vector<UnreadableUpload> corrupt;
};

// `listed` are the segments of one partition. Reads the companions and the end of each. Errors: those of the store,
// except for missing and corrupt objects.
Result<Uploads> describe_uploads(const ReadOnlyStore& store, std::span<const remote_log::ListedSegment> listed);

// The records to download.
struct ListedLog {
  std::vector<storage::EpochEntry> epochs;
  Offset start;
  Offset end;
  bool is_continued = false;  // local segments follow, so transactions may end after `end`
  std::vector<remote_log::RemoteSegment> segments;
  std::vector<std::string> notes;   // about uploads that are not used
  std::vector<std::string> losses;  // records that are known to be missing, or that cannot be read

  remote_log::LogHistory history() const { return {epochs, is_continued ? Offset{INT64_MAX} : end}; }
  remote_log::PartitionCatalog catalog() const;
};

// Both are pure. The second chooses the records before the local segments of `log`.
ListedLog follow_newest_history(const Uploads& uploads);
ListedLog follow_history_of(const TieredLog& log, const Uploads& uploads);

}  // namespace cordwood::offline
