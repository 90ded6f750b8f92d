// A DeleteRecords response that waits until the followers have moved their log start offsets too.
//
// The low watermark is the lowest log start offset among the leader and the unfenced followers, in the ISR or not.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "broker/exchange.h"
#include "broker/replication/partition.h"
#include "protocol/messages/delete_records.h"

namespace cordwood::broker {

class Broker;

struct LowWatermarkWait {
  std::shared_ptr<Partition> partition;
  std::size_t topic = 0;  // its place in the response
  std::size_t index = 0;
  Offset offset;  // that the low watermark has to reach
};

// Responds once all waits have ended. Partitions that have an error in `response` do not wait, and those that still
// wait at the deadline get REQUEST_TIMED_OUT. Any thread may call it.
void respond_after_low_watermarks(Broker& broker, Exchange exchange, protocol::DeleteRecordsResponse response,
                                  std::vector<LowWatermarkWait> waits, MonotonicNs deadline);

}  // namespace cordwood::broker
