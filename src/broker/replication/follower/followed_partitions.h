// The partitions of one fetcher: which of them the next request names, and what each response does to them.
//
// A partition is in one of four places: in the fetch session, paused until a deadline, waiting for the leader's
// offsets after OFFSET_OUT_OF_RANGE, or waiting for its state from remote storage. An error pauses only the partition
// that has it. Apart from a check once a second, the work for a request is proportional to the partitions that changed.
//
// If the leader has not seen the metadata yet, the partition is retried after 5 ms, doubling up to
// replica.fetch.backoff.ms. Any other error, a corrupt batch or a disk below cordwood.min.free.bytes pauses it for
// replica.fetch.backoff.ms. A response is dropped for a partition whose leader epoch or fetch offset has changed since
// the request.
//
// Thread safety: the fetcher's loop, except for for_each_status().
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "broker/replication/follower/fetch_session_client.h"
#include "broker/replication/follower/fetcher_context.h"
#include "broker/replication/follower/follower_log.h"
#include "broker/replication/follower/follower_status.h"

namespace cordwood::broker {

struct FollowerAssignment {
  FollowerKey key;
  TopicPartition partition;
  LeaderEpoch leader_epoch;
  bool is_in_sync = false;  // this broker is in the ISR
};

class FollowedPartitions {
 public:
  // The references must outlive this object.
  FollowedPartitions(const FetcherContext& context, FetcherCounters& counters, FetchSessionClient& session,
                     NodeId leader);

  // Adds a partition, or starts it again in a new leader epoch.
  void assign(const FollowerAssignment& assignment);
  void remove(const FollowerKey& key);
  bool empty() const { return followers_.empty(); }

  // Brings the session up to date for the next request: resumes, throttles and checks partitions.
  void prepare_request(MonotonicNs now);
  // When the next paused partition is due, or new log starts may have been saved.
  std::optional<MonotonicNs> next_resume() const;
  void on_response(const protocol::FetchResponse& response);

  // The partitions that wait for the bounds of the leader's log.
  std::vector<FollowerAssignment> out_of_range() const;
  // Each is ignored if the partition has been removed or assigned again meanwhile.
  void on_leader_bounds(const FollowerAssignment& assignment, const LogBounds& bounds);
  void on_leader_bounds_error(const FollowerAssignment& assignment, protocol::ErrorCode error);

  struct RemoteStartNeed {
    FollowerAssignment assignment;
    bool skips_uploaded = false;  // KIP-1023
  };
  // The partitions that have begun to wait for their state from remote storage since the last call.
  std::vector<RemoteStartNeed> take_remote_starts() { return std::exchange(new_remote_starts_, {}); }
  // It is ignored unless the partition still waits, in the same leader epoch.
  void on_remote_start(const FollowerAssignment& assignment, const Result<FollowerStart>& start);

  // `visit` runs under a lock.
  void for_each_status(const std::function<void(const FollowerStatus&)>& visit) const;

 private:
  struct Follower {
    FollowerKey key;
    FollowerStatus status;
    std::optional<FollowerLog> log;
    std::optional<MonotonicNs> paused_until;
    std::uint64_t last_served = 0;  // orders the partitions by when they last got records
    bool awaits_remote_start = false;
    int failures = 0;  // in a row
    bool has_logged_problem = false;
    bool was_in_sync = false;   // when it was assigned
    bool has_lost_log = false;  // it was closed for a repair or a deletion, and no other has taken its place
  };
  struct LogStartSave;
  enum class Retry : std::uint8_t { quickly, after_backoff };

  // Puts the partition into the session at its current position, if its log is ready.
  void activate(Follower& follower);
  void deactivate(Follower& follower);
  void pause(Follower& follower, DurationMs delay);
  void throttle_lagging();
  void check_logs(MonotonicNs now);
  void save_log_starts();
  void report_saved_log_starts();
  bool is_in_session(const Follower& follower) const;
  bool skips_uploaded(const Follower& follower) const;
  void await_remote_start(Follower& follower);
  Follower* find_out_of_range(const FollowerAssignment& assignment);

  // Returns whether it appended records. `is_first` says that no earlier partition of the response did.
  bool on_records(Follower& follower, const protocol::FetchResponse::Partition& response, bool is_first);
  void on_truncated(Follower& follower, const Result<bool>& has_moved, std::string problem_if_not);
  void on_leader_error(Follower& follower, protocol::ErrorCode error);
  void on_log_error(Follower& follower, const Error& error);
  void retry(Follower& follower, Retry when, FollowerState state, std::string problem);
  void log_problem_once(Follower& follower);
  void publish(const Follower& follower);

  const FetcherContext& context_;
  FetcherCounters& counters_;
  FetchSessionClient& session_;
  const NodeId leader_;

  std::map<FollowerKey, Follower> followers_;
  std::set<std::pair<MonotonicNs, FollowerKey>> paused_;
  std::set<FollowerKey> out_of_range_;
  std::vector<RemoteStartNeed> new_remote_starts_;
  std::set<FollowerKey> lagging_;  // those in the session that are behind the leader's high watermark
  std::uint64_t last_served_ = 0;
  MonotonicNs next_check_{0};
  std::ptrdiff_t offline_directories_ = 0;  // at the last check
  std::uint64_t withdrawals_ = 0;           // the same
  bool has_unsaved_log_starts_ = false;
  std::shared_ptr<LogStartSave> log_start_save_;  // under way

  mutable Mutex status_mu_;
  std::map<FollowerKey, FollowerStatus> statuses_ GUARDED_BY(status_mu_);
};

}  // namespace cordwood::broker
