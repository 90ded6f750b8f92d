// Writes transaction markers in a cluster: to this broker's partitions directly, and to others with WriteTxnMarkers.
//
// A partition counts as deleted only if this broker's metadata lacks it. A partition without a leader, or one that its
// leader does not know yet, gets NOT_LEADER_OR_FOLLOWER, so that the caller sends the marker again.
// Thread safety: safe for all threads. Call stop() and the destructor after the control loop has stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "base/types.h"
#include "broker/coordinator/remote/broker_client.h"
#include "broker/coordinator/remote/request_batcher.h"
#include "broker/replication/marker_channel.h"
#include "broker/replication/marker_results.h"
#include "protocol/messages/write_txn_markers.h"

namespace cordwood::broker {
class Broker;
struct ServiceEnvironment;
}  // namespace cordwood::broker

namespace cordwood::broker::transactions {

class ClusterMarkerChannel final : public MarkerChannel {
 public:
  // `client` runs on `loop`. `local` writes to this broker's partitions.
  ClusterMarkerChannel(const ServiceEnvironment& env, protocol::ClientLoop& loop, coordinator::BrokerClient& client,
                       MarkerChannel& local);
  // For released programs (compat/).
  ClusterMarkerChannel(Broker& broker, coordinator::BrokerClient& client);

  void write(const TxnMarker& marker, std::span<const TopicPartition> partitions, Done done) override;
  // Fails the markers for other brokers, now and later, with NETWORK_EXCEPTION.
  void stop() { requests_.stop(); }

 private:
  // The part of a call to write() that goes to one leader. It is an item of RequestBatcher.
  struct LeaderMarker {
    using Request = protocol::WriteTxnMarkersRequest;
    using Response = protocol::WriteTxnMarkersResponse;
    // Kafka 4.0 has only version 1, which lacks the transaction version.
    static constexpr metadata::VersionRange kVersions{1, 2};

    std::int64_t key() const { return marker.producer_id.value; }
    void add_to(Request& request) const;
    static void complete(std::vector<LeaderMarker>& markers, const Response* response);

    TxnMarker marker;
    std::vector<TopicPartition> partitions;
    std::vector<std::size_t> indexes;  // of `partitions` in `results`
    std::shared_ptr<MarkerResults> results;
  };

  const ServiceEnvironment& env_;
  MarkerChannel& local_;
  coordinator::RequestBatcher<LeaderMarker> requests_;
};

}  // namespace cordwood::broker::transactions
