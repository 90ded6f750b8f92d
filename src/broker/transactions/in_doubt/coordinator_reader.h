// Reads the states and the logs of transaction coordinators. For other brokers it uses only requests that Kafka serves.
//
// Thread safety: call it on its lane of the I/O pool. Callbacks run there too, possibly before the call returns, and
// never once the broker has stopped.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "broker/common/service_environment.h"
#include "broker/coordinator/remote/broker_client.h"
#include "broker/replication/partition_table.h"
#include "broker/role/cluster_role.h"
#include "broker/transactions/coordinator.h"

namespace cordwood::broker::transactions {

class CoordinatorReader {
 public:
  struct Dependencies {
    const ServiceEnvironment& env;
    const ClusterRole& role;
    const PartitionTable& partitions;
    const Coordinator& local;
    coordinator::BrokerClient* client;  // null without other brokers
  };
  using VisitState = std::function<void(const TransactionView&)>;
  using VisitRecord = std::function<void(const Transaction&)>;
  using Done = std::function<void(protocol::ErrorCode)>;

  CoordinatorReader(const Dependencies& dependencies, IoPool::Lane lane) : deps_(dependencies), lane_(lane) {}

  // Visits the transactional ids of `producers` that `node` coordinates. This is cheap, but proves no absence: a broker
  // silently leaves out the ids that it may not show, and those of a leadership that it has not heard of.
  void read_states(NodeId node, const std::set<ProducerId>& producers, const VisitState& visit, const Done& done);
  // Visits the values in a partition of __transaction_state, oldest first. NONE means that they include everything
  // that its leader in the current image, or an earlier leader, had acknowledged before this call.
  void read_log(PartitionId partition, VisitRecord visit, Done done);

 private:
  struct LogRead {
    PartitionId partition;
    NodeId leader;
    std::int32_t leader_epoch = -1;
    Offset next_offset;
    VisitRecord visit;
    Done done;
  };
  using Read = std::shared_ptr<LogRead>;

  template <class Response, class Request>
  void call(NodeId node, const Request& request, std::int16_t version, const Done& on_failure,
            const std::function<void(const Response&)>& on_response);
  protocol::ErrorCode read_local_log(LogRead& read) const;
  void list_offset(const Read& read, std::int64_t timestamp, const std::function<void(Offset)>& then);
  void fetch(const Read& read);
  protocol::ErrorCode visit_batches(LogRead& read, BytesView bytes) const;

  const Dependencies deps_;
  const IoPool::Lane lane_;
};

}  // namespace cordwood::broker::transactions
