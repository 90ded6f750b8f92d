// Keeps a late copy of a marker out of the next transaction of a producer from before KIP-890.
//
// Such a producer keeps its epoch, so the markers of its transactions look alike. If a coordinator gives up on a
// WriteTxnMarkers request and its retry succeeds, the first request can still arrive and end the next transaction.
// Neither Kafka nor Cordwood can detect that, and the client cannot avoid it. The filter removes only those copies.
// Markers that their sender still waits for, and markers that an epoch should fence, reach the broker.
#pragma once

#include <cstdint>

#include "protocol/messages/write_txn_markers.h"
#include "world.h"

namespace cordwood::broker::simulation::randomized {

class LateMarkerFilter {
 public:
  explicit LateMarkerFilter(World& world);
  ~LateMarkerFilter();
  LateMarkerFilter(const LateMarkerFilter&) = delete;
  LateMarkerFilter& operator=(const LateMarkerFilter&) = delete;

  // Call this when the coordinator has acknowledged the first partitions of a transaction.
  void transaction_began(std::int64_t producer_id, std::int16_t epoch);

 private:
  using Marker = protocol::WriteTxnMarkersRequest::Marker;

  void filter(Message& message);
  bool repeats_last_marker(const Marker& marker, NodeId broker, const TopicPartition& partition);

  World& world_;
  InterceptorId interceptor_;
  std::int64_t producer_id_ = -1;
  std::int16_t epoch_ = -1;
  MonotonicNs began_at_;
};

}  // namespace cordwood::broker::simulation::randomized
