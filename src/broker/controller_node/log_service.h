// Serves the metadata log to the brokers that observe it: Fetch, FetchSnapshot and DescribeQuorum (KIP-595, KIP-630).
//
// A fetch returns committed records only. If there are none, it waits for the next flush, or for its max_wait_ms.
//
// Thread safety: the controller's executor only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/clock.h"
#include "base/executor.h"
#include "base/log.h"
#include "broker/config.h"
#include "broker/controller_node/controller_log.h"
#include "broker/exchange.h"
#include "protocol/messages/describe_quorum.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/fetch_snapshot.h"

namespace cordwood::broker::controller_node {

class LogService {
 public:
  // All arguments must outlive the object.
  LogService(const Config& config, const ControllerLog& log, Executor& executor, const Clock& clock, Logger& logger)
      : config_(config), log_(log), executor_(executor), clock_(clock), logger_(logger) {}

  void fetch(Exchange exchange, protocol::FetchRequest request);
  protocol::FetchSnapshotResponse fetch_snapshot(const protocol::FetchSnapshotRequest& request) const;
  protocol::DescribeQuorumResponse describe_quorum(const protocol::DescribeQuorumRequest& request);

  // Responds to all waiting fetches, or closes their connections if the log is closed.
  void complete_fetches();
  void drop_fetches(std::uint64_t connection_id);

 private:
  struct WaitingFetch {
    Exchange exchange;
    protocol::FetchRequest request;
    TimerId timeout = 0;
  };

  protocol::ErrorCode check_leader_epoch(std::int32_t epoch) const;
  protocol::FetchResponse read(const protocol::FetchRequest& request) const;
  void read_partition(const protocol::FetchRequest& request, protocol::FetchResponse::Partition& result) const;
  bool needs_snapshot(Offset fetch_offset, std::int32_t last_fetched_epoch) const;
  protocol::ErrorCode read_snapshot(const protocol::FetchSnapshotRequest& request,
                                    protocol::FetchSnapshotResponse::Partition& result) const;
  void note_observer(const protocol::FetchRequest& request);
  void forget_silent_observers();
  void complete_fetch(std::uint64_t id);

  const Config& config_;
  const ControllerLog& log_;
  Executor& executor_;
  const Clock& clock_;
  Logger& logger_;
  std::map<std::uint64_t, WaitingFetch> waiting_;  // in the order of arrival
  std::uint64_t last_fetch_id_ = 0;
  std::map<NodeId, protocol::DescribeQuorumResponse::ReplicaState> observers_;
};

}  // namespace cordwood::broker::controller_node
