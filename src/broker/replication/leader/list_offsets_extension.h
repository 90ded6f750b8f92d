// A special timestamp of ListOffsets that only Cordwood's brokers send and serve.
#pragma once

#include <cstdint>

namespace cordwood::broker {

// Asks the leader for the end of the expiring records (storage/log/retention_outlook.h). The request's replica_id must
// be a node id. Clients get UNSUPPORTED_VERSION, as they do from Kafka and from earlier releases for any negative
// timestamp without a meaning.
inline constexpr std::int64_t kExpiringEndTimestamp = -1000;

}  // namespace cordwood::broker
