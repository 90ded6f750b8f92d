// A search through a topic, or a follower of its end, with its position in every partition.
//
// A scan works in short slices, one per HTTP request, so that it cannot keep a worker from other viewers. Between
// slices it holds no file and no log: retention, compaction and deletion proceed as if it did not exist. Each slice
// looks up which broker to read a partition from, so a scan survives leader changes.
//
// Thread safety: a plain value. A copy is an independent scan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "inspector/api.h"
#include "inspector/search/partition_scan.h"
#include "inspector/search/record_query.h"
#include "inspector/search/scan_coverage.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

class TopicScan {
 public:
  enum class Kind : std::uint8_t {
    search,  // between the log start and the high watermark
    // From the newest records on, up to the last stable offset, so that aborted records are known to be aborted. A
    // follower without a filter skips records if more have arrived than a slice may return.
    follow,
  };

  // How long a search retries a partition after a transient error. By default, a controller takes 9 s to notice that a
  // leader has died. A follower never gives up.
  static constexpr DurationMs kRetryTime{15'000};

  // `partition` restricts the scan to one partition. A follower's `order` must be `oldest`. Fails with Errc::not_found
  // for an unknown topic or partition.
  static Result<TopicScan> start(Source& source, Kind kind, ScanOrder order, std::string topic,
                                 std::optional<std::int64_t> partition, RecordQuery query);

  // Reads the next slice and returns up to `limit` matches, leaving the cursor empty. The page names all parts that
  // this or an earlier slice could not read. Fails with Errc::not_found once the topic has been deleted.
  Result<api::MatchPage> advance(Source& source, const Clock& clock, std::size_t limit);

  // Whether a search has read all that it can. A follower never finishes.
  bool is_finished() const;
  Kind kind() const { return kind_; }
  ScanOrder order() const { return order_; }
  const std::string& topic() const { return topic_; }

 private:
  struct Trouble {
    std::string reason;  // the latest
    MonotonicNs since;
  };
  struct Position {
    PartitionId partition;
    // [next, end) is left to read. A scan that starts with the newest records lowers `end`.
    Offset next;
    Offset end;
    bool has_range = false;
    bool is_visited = false;
    bool uses_replica = false;             // the leader has failed, so the local replica is read whatever it lacks
    std::optional<LogBounds> bounds;       // absent while the partition cannot be read
    std::optional<TimestampMs> seek_time;  // the next read first skips the records before this time
    std::optional<Trouble> trouble;
    TimestampMs reached{0};  // decides which partition is read next
    BackwardWalk backward;
    Offset tallied_from{INT64_MAX};  // see StretchLimits
    Offset local_start{0};           // as of the last read

    bool has_work() const { return next < end || !is_visited; }
    bool is_readable() const { return bounds && has_work(); }
  };
  struct Slice;

  TopicScan(Kind kind, ScanOrder order, std::string topic, RecordQuery query);
  void add_new_partitions(const TopicShape& shape);
  void update_bounds(Slice& slice);
  void set_bounds(Slice& slice, Position& position, const LogBounds& bounds);
  void extend(Position& position, Offset end);
  // Notes the error, and returns whether it may still pass.
  bool should_retry(const Slice& slice, Position& position, const Error& error);
  void give_up(Position& position, const Error& error);
  // If local records follow, gives up only those in remote storage. Returns false otherwise.
  bool give_up_tier(Position& position, const Error& error);

  // Handles an error, and then returns an empty stretch.
  Stretch read_stretch(Slice& slice, Position& position, ScanOrder order, std::size_t max_matches);
  Result<Stretch> try_read_stretch(Slice& slice, Position& position, ScanOrder order, std::size_t max_matches);
  void read_oldest_first(Slice& slice);
  void read_newest_first(Slice& slice);
  // Returns the newest records, and moves each position to its end.
  void start_following(Slice& slice);
  // Moves the positions forward until at most `limit` offsets are left, and returns how many were skipped.
  std::int64_t skip_backlog(std::int64_t limit);
  void describe_progress(api::MatchPage& page) const;

  Kind kind_;
  ScanOrder order_;
  std::string topic_;
  RecordQuery query_;
  std::optional<Uuid> topic_id_;
  std::optional<PartitionId> only_partition_;
  std::vector<Position> positions_;  // by partition
  ScanCoverage coverage_;
  UndecodedTally undecoded_;
  bool is_following_ = false;  // a follower has returned its first page
};

}  // namespace cordwood::inspector
