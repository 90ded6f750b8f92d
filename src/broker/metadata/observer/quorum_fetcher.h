// Finds the leader of the controller quorum, and fetches its log and snapshots (KIP-595, KIP-630).
//
// The fetcher never pauses. While its sink is not ready, because the broker has not registered yet or the metadata
// thread is busy, it sends a probe twice a second: a fetch whose records it ignores. So ActiveController stays current.
//
// A bootstrap name may lead each new connection to another controller. So the fetcher also probes the leader's own
// endpoint, and gives that to ActiveController once the leader has responded there.
//
// The leader counts a fetch with a voter's id as that voter's acknowledgement. So a fetch carries no replica id, unless
// the leader of its epoch has confirmed that no voter has the broker's id, and the fetcher has received nothing since
// that can change the voters. The id only serves to list the broker as an observer in DescribeQuorum.
//
// Thread safety: create it anywhere, use it on the control loop, and destroy it after that loop has stopped.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/uuid.h"
#include "broker/config.h"
#include "broker/metadata/observer/active_controller.h"
#include "broker/metadata/observer/controller_candidates.h"
#include "broker/metadata/observer/controller_connection.h"
#include "broker/metadata/observer/fetched_metadata.h"
#include "protocol/error_code.h"

namespace cordwood::protocol {
struct DescribeQuorumResponse;
struct FetchRequest;
struct FetchResponse;
struct FetchSnapshotResponse;
}  // namespace cordwood::protocol

namespace cordwood::broker::metadata {

class QuorumFetcher {
 public:
  struct Options {
    NodeId node_id;
    std::string cluster_id;
    Uuid directory_id;
    std::vector<ControllerAddress> controllers;
    DurationMs request_timeout;  // in addition to the time for which the leader may hold a fetch
    DurationMs retry_backoff;
    ByteCount fetch_max_bytes;
    ByteCount snapshot_max_bytes;
    // Takes a response. The fetcher delivers the next one only after resume() or resume_later().
    std::function<void(FetchedMetadata)> sink;
    // The fetcher has stopped for good.
    std::function<void(const Error&)> on_fatal;
  };

  QuorumFetcher(const Clock& clock, Logger& logger, protocol::ClientLoop& loop, ActiveController& controller,
                Options options);

  // Starts to probe.
  void start();
  // The sink is ready for the log from `position` on.
  void resume(const ReplicaPosition& position);
  // The same after the sink could not use a response. It abandons a snapshot download, and waits a moment.
  void resume_later(const ReplicaPosition& position);
  // Like resume(), but abandons a snapshot download.
  void restart(const ReplicaPosition& position);
  void set_voters(const std::vector<Voter>& voters) { candidates_.set_voters(voters); }

 private:
  enum class Purpose : std::uint8_t { probe, follow };
  struct Download {
    SnapshotId id;
    FilePosition position{0};
  };
  struct VoterCheck {
    std::int32_t epoch = -1;
    bool may_use_own_id = false;
  };
  // What a response says about the quorum.
  struct LeaderReport {
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
    std::optional<NodeId> leader;
    std::int32_t epoch = -1;
    std::optional<protocol::NodeAddress> address;
  };

  void send_after(DurationMs delay);
  void send();
  template <class Response, class Request>
  void call(Request request, std::int16_t min_version, DurationMs timeout,
            std::function<void(protocol::Reply<Response>)> handle);
  bool is_voter_check_due() const;
  void check_voters();
  void on_voters(const protocol::DescribeQuorumResponse& response);
  protocol::FetchRequest fetch_request(Purpose purpose) const;
  void fetch(Purpose purpose);
  void on_fetch(protocol::Reply<protocol::FetchResponse> reply, Purpose purpose);
  void fetch_snapshot(const Download& download);
  void on_snapshot_part(protocol::Reply<protocol::FetchSnapshotResponse> reply, const Download& download);
  void deliver(FetchedMetadata fetched);

  // Returns whether the response came from the leader. If it did not, the next attempt has been arranged.
  bool accept(const LeaderReport& report);
  void probe_own_endpoint(const protocol::NodeAddress& endpoint);
  void on_own_endpoint_probed(Result<protocol::ResponseBody> body, std::int16_t version);
  void on_failing_requests(const std::string& cause);
  void on_rejection(const LeaderReport& report);
  void on_other_cluster();
  void try_next_controller(const std::string& cause);
  DurationMs next_backoff();

  const Clock& clock_;
  Logger& logger_;
  protocol::ClientLoop& loop_;
  ActiveController& controller_;
  const Options options_;
  ControllerCandidates candidates_;

  protocol::NodeAddress target_;
  std::unique_ptr<ControllerConnection> connection_;  // to `target_`
  std::optional<protocol::NodeAddress> found_at_;     // the last `target_` at which a leader has responded
  std::unique_ptr<ControllerConnection> endpoint_probe_;
  MonotonicNs next_endpoint_probe_{0};
  bool has_logged_endpoint_failure_ = false;
  bool in_flight_ = false;
  bool stopped_ = false;
  TimerId timer_ = 0;

  std::int32_t epoch_ = 0;  // the highest leader epoch seen
  std::optional<NodeId> leader_;
  bool epoch_is_from_local_log_ = false;
  VoterCheck voter_check_;
  bool has_logged_shared_id_ = false;
  int failures_ = 0;  // since the last response from a leader
  MonotonicNs next_warning_;
  MonotonicNs next_request_warning_{0};
  std::set<protocol::NodeAddress> other_cluster_;

  bool sink_is_ready_ = false;
  ReplicaPosition position_;
  std::optional<Download> download_;
};

}  // namespace cordwood::broker::metadata
