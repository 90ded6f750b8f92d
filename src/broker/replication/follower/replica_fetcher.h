// Fetches a set of partitions from one leader, on a loop and a connection of its own.
//
// One request is under way at a time. Its records are appended on the loop, straight from the response's frame, and the
// next request follows at once, because its fetch offsets are what acknowledges those records. Only a new
// partition does not wait: the session's next request then overtakes the long poll on a second connection.
//
// Thread safety: the public methods are safe for all threads except the loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "broker/replication/follower/fetch_session_client.h"
#include "broker/replication/follower/fetcher_context.h"
#include "broker/replication/follower/followed_partitions.h"
#include "protocol/client_connection.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::broker {

class RemoteStarter;

class ReplicaFetcher {
 public:
  struct Target {
    std::optional<protocol::NodeAddress> address;  // absent if the leader has no inter-broker listener
    std::int16_t metadata_version = 0;
    bool operator==(const Target&) const = default;
  };
  struct Update {
    Target target;
    std::vector<FollowerKey> removed;
    std::vector<FollowerAssignment> assigned;
    // Optional. Runs on the loop once the fetcher no longer touches the logs of `removed`.
    std::function<void()> on_removed;
  };

  // `context` and `counters` must outlive the fetcher. `index` tells the fetchers of one leader apart.
  ReplicaFetcher(const FetcherContext& context, FetcherCounters& counters, NodeId leader, int index,
                 std::unique_ptr<protocol::ClientLoop> loop);
  ~ReplicaFetcher();  // waits for an append or a truncation in progress
  ReplicaFetcher(const ReplicaFetcher&) = delete;
  ReplicaFetcher& operator=(const ReplicaFetcher&) = delete;

  // Returns at once. Updates are applied in order.
  void update(Update update);
  // `visit` runs under a lock.
  void for_each_status(const std::function<void(const FollowerStatus&)>& visit) const;

 private:
  enum class Request : std::uint8_t { none, immediate, long_poll };
  using Offsets = protocol::Reply<protocol::ListOffsetsResponse>;

  void apply(const Update& update);
  // Has a partition fetched soon, even if a long poll is under way.
  void hurry(MonotonicNs now);
  void find_remote_starts();
  // Sends the next request, or sets the timer if there is nothing to send yet.
  void advance();
  void fetch(MonotonicNs now);
  void on_fetched(const Result<protocol::Reply<protocol::FetchResponse>>& reply, bool was_full);
  void overtake_long_poll();
  void on_overtaken(const Result<protocol::Reply<protocol::FetchResponse>>& reply);
  void list_offsets(const std::vector<FollowerAssignment>& partitions, std::int64_t timestamp,
                    std::function<void(const Offsets&)> then);
  void find_leader_bounds(const std::vector<FollowerAssignment>& partitions);
  void apply_leader_bounds(const std::vector<FollowerAssignment>& partitions, const Offsets& ends,
                           const Offsets& starts);

  protocol::ClientConnection& connection();
  // Abandons the request under way, if there is one.
  void disconnect();
  void on_failure(const std::string& why);
  void on_success();
  void set_problem(std::string problem);
  void set_timer(MonotonicNs deadline, std::function<void()> function);
  void cancel_timer();

  const FetcherContext& context_;
  FetcherCounters& counters_;
  const NodeId leader_;
  const std::string client_id_;
  const std::unique_ptr<protocol::ClientLoop> loop_;

  // These are used on the loop only.
  std::unique_ptr<protocol::ClientConnection> connection_;
  std::unique_ptr<protocol::ClientConnection> overtaken_;  // stays open until its long poll has ended
  std::unique_ptr<RemoteStarter> starter_;                 // null until a partition needs it
  FetchSessionClient session_;
  FollowedPartitions partitions_;
  Target target_;
  Request request_ = Request::none;
  bool is_session_declined_ = false;  // by the last response
  int failures_ = 0;                  // requests that failed in a row
  int session_errors_ = 0;            // since the last incremental request that succeeded
  bool has_logged_failure_ = false;
  MonotonicNs retry_at_{0};
  MonotonicNs short_polls_until_{0};
  TimerId timer_ = 0;
  std::uint64_t timer_generation_ = 0;  // a cancelled timer may run all the same

  mutable Mutex problem_mu_;
  std::string problem_ GUARDED_BY(problem_mu_);  // why the leader cannot be reached
};

}  // namespace cordwood::broker
