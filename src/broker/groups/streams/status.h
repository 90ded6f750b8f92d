// The two ways in which a heartbeat reports a problem: a rejection, or a status beside a normal response.
//
// A response lists each status for as long as it applies. While source topics or internal topics are missing, or a
// topic has the wrong number of partitions, the group is NotReady and all targets are empty. A shutdown request lasts
// until the group is empty.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "broker/groups/consumer/admission.h"

namespace cordwood::broker::groups::streams {

using consumer::OrRejection;
using consumer::Rejection;

// For input that makes Kafka's coordinator throw an exception without an error code of its own. The client gets the
// code without a message, as from Kafka, and the reason goes to the broker's log.
inline Rejection malformed(std::string reason) {
  return {protocol::ErrorCode::UNKNOWN_SERVER_ERROR, std::move(reason)};
}

// The numbers are those of the response.
enum class StatusCode : std::int8_t {
  stale_topology = 0,
  missing_source_topics = 1,
  incorrectly_partitioned_topics = 2,
  missing_internal_topics = 3,
  shutdown_application = 4,
  assignment_delayed = 5,
  missing_client_tags = 6,
};

struct Status {
  StatusCode code = StatusCode::stale_topology;
  std::string detail;

  bool operator==(const Status&) const = default;
};

}  // namespace cordwood::broker::groups::streams
