// The Kafka requests with which the inspector reads from the other brokers of its cluster.
//
// A request waits for a few seconds at most. It fails with Errc::closed if the broker is unreachable or slow, and with
// Errc::unsupported if TLS or the login was rejected. Thread safety: safe for all threads except event loops.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "base/types.h"
#include "client/connection.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::inspector {

class BrokerRequests {
 public:
  // Every broker since Kafka 3.1 supports these versions. Fetch names its topic by id.
  static constexpr std::int16_t kFetchVersion = 13;
  static constexpr std::int16_t kListOffsetsVersion = 6;

  virtual ~BrokerRequests() = default;

  virtual Result<client::Answer<protocol::FetchResponse>> fetch(NodeId broker, protocol::FetchRequest request) = 0;
  virtual Result<protocol::ListOffsetsResponse> list_offsets(NodeId broker, protocol::ListOffsetsRequest request) = 0;
  // Waits briefly before a retry. Returns false at once if the inspector is stopping.
  virtual bool back_off() = 0;
};

}  // namespace cordwood::inspector
