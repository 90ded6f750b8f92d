// The client side of a fetch session (KIP-227), for Fetch v13 and later.
//
// The first request is a full one. Later requests name only the partitions whose position changed, so building one
// costs nothing for idle partitions. If the leader declines a session, every request is full.
//
// Thread safety: one thread, with one request at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "base/types.h"
#include "base/uuid.h"
#include "protocol/messages/fetch.h"

namespace cordwood::broker {

struct FollowerKey {
  Uuid topic_id;
  PartitionId partition;
  friend auto operator<=>(const FollowerKey&, const FollowerKey&) = default;
};

struct FollowerPosition {
  LeaderEpoch leader_epoch;  // of the metadata
  Offset fetch_offset;
  std::optional<LeaderEpoch> last_fetched_epoch;
  Offset log_start_offset;
  bool operator==(const FollowerPosition&) const = default;
};

class FetchSessionClient {
 public:
  explicit FetchSessionClient(std::int32_t partition_max_bytes) : partition_max_bytes_(partition_max_bytes) {}

  // The next three methods may be called while a request is under way. They take effect with the next one.

  // A request lists partitions by ascending `rank`, and the leader serves them in that order until the response is
  // full.
  void set(const FollowerKey& key, const FollowerPosition& position, std::uint64_t rank);
  void remove(const FollowerKey& key);
  // Replaces the session. The response to a full request has the offsets of every partition, changed or not.
  void reset() { needs_full_request_ = true; }

  bool empty() const { return wanted_count_ == 0; }
  bool is_next_request_full() const { return needs_full_request_ || id_ == 0; }

  // Sets the session fields and the partitions of `request`.
  void fill(protocol::FetchRequest& request);
  // Call this with each response. After a request that got none, call reset().
  void on_response(const protocol::FetchResponse& response);

  // Whether the last request fetched the partition at the position that it still has.
  bool is_current(const FollowerKey& key) const;

 private:
  struct Entry {
    std::optional<FollowerPosition> wanted;
    std::optional<FollowerPosition> sent;  // what the leader's session holds
    std::uint64_t rank = 0;
    bool was_removed = false;  // since the last request; the leader must then look at it again
  };

  const std::int32_t partition_max_bytes_;
  std::map<FollowerKey, Entry> entries_;
  std::set<FollowerKey> changed_;
  std::size_t wanted_count_ = 0;
  std::int32_t id_ = 0;
  std::int32_t epoch_ = 0;  // of the last request
  bool needs_full_request_ = true;
};

}  // namespace cordwood::broker
