// A search through a topic, or a follower of its end, with its position in every partition.
//
// A scan works in short slices, one per HTTP request, so that it cannot keep a worker from other viewers. Between
// slices it holds no file and no log: retention, compaction and deletion proceed as if it did not exist. Thread safety:
// a plain value. A copy is an independent scan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "inspector/api.h"
#include "inspector/search/record_query.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

class TopicScan {
 public:
  enum class Kind : std::uint8_t {
    search,  // from the log start to the high watermark
    // From the newest records on, up to the last stable offset, so that aborted records are known to be aborted. A
    // follower without a filter skips records if more have arrived than a slice may return.
    follow,
  };

  // `partition` restricts the scan to one partition. Fails with Errc::not_found for an unknown topic or partition.
  static Result<TopicScan> start(Source& source, Kind kind, std::string topic, std::optional<std::int64_t> partition,
                                 RecordQuery query);

  // Reads the next slice and returns up to `limit` matches, leaving the cursor empty. Partitions that cannot be read
  // become warnings. Fails with Errc::not_found once the topic has been deleted.
  Result<api::MatchPage> advance(Source& source, const Clock& clock, std::size_t limit);

  Kind kind() const { return kind_; }
  const std::string& topic() const { return topic_; }

 private:
  struct Position {
    PartitionId partition;
    Offset start;  // progress is counted from here
    Offset next;
    Offset end;
    TimestampMs reached{0};  // the partition that has reached the earliest time is read next
    bool is_visited = false;
  };

  TopicScan(Kind kind, std::string topic, RecordQuery query);
  void add_new_partitions(Source& source, const TopicShape& shape);
  void move_ends(Source& source, api::MatchPage& page);
  // For a follow, which never reads a partition that does not grow here. Each partition is reported once.
  void warn_of_skipped_partitions(Source& source, api::MatchPage& page);
  // Moves the positions forward until at most `limit` offsets are left, and returns how many were skipped.
  std::int64_t skip_backlog(std::int64_t limit);
  // Returns the estimated response size of the matches that it added.
  Result<ByteCount> read_stretch(Source& source, Position& position, std::size_t max_matches, api::MatchPage& page);

  Kind kind_;
  std::string topic_;
  RecordQuery query_;
  std::optional<Uuid> topic_id_;
  std::optional<PartitionId> only_partition_;
  std::vector<Position> positions_;  // by partition
};

}  // namespace cordwood::inspector
