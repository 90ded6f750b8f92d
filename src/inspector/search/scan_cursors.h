// Keeps searches and followers between the requests that advance them.
//
// The positions of a topic with thousands of partitions do not fit into a URL, so a cursor only names a scan that is
// stored here. The latest request of a scan can be repeated, because its response may have been lost. When there are
// more than kMaxScans, the least recently used scan is dropped.
// Thread safety: safe for all threads except event loops. Nothing is read under the lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/mutex.h"
#include "inspector/api.h"
#include "inspector/search/topic_scan.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

class ScanCursors {
 public:
  static constexpr std::size_t kMaxScans = 64;

  // The arguments must outlive this object. Without a `decoder`, only the stored bytes are searched.
  ScanCursors(Source& source, const Clock& clock, const decoding::Decoder* decoder = nullptr);

  // Both fail with Errc::invalid for a bad parameter, with Errc::not_found for an unknown or deleted topic, and with
  // Errc::closed for a cursor that has expired.
  Result<api::MatchPage> search(const api::SearchQuery& query);
  Result<api::MatchPage> follow(const api::FollowQuery& query);

 private:
  struct Request {
    TopicScan::Kind kind;
    std::string topic;
    std::optional<std::int64_t> partition;
    RecordQuery::Terms terms;
    DecodingChoice choice;
    std::optional<std::string> cursor;
    std::optional<std::int64_t> limit;
    ScanOrder order = ScanOrder::oldest;
  };
  struct Step {
    std::string cursor;
    std::shared_ptr<const TopicScan> scan;
  };
  struct Stored {
    Step previous;
    Step current;
  };

  Result<api::MatchPage> advance(const Request& request);
  Result<Step> find_or_start(const Request& request) EXCLUDES(mu_);
  // Returns the cursor of `advanced`.
  std::string store(Step previous, TopicScan advanced) EXCLUDES(mu_);

  Source& source_;
  const Clock& clock_;
  const decoding::Decoder* const decoder_;
  const TimestampMs created_;  // part of each cursor, so that the cursors of an earlier process are rejected
  Mutex mu_;
  std::list<Stored> scans_ GUARDED_BY(mu_);  // the most recently used first
  std::uint64_t last_cursor_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood::inspector
