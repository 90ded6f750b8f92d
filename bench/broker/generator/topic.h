// The blocking requests before and after a load.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/uuid.h"
#include "batches.h"
#include "options.h"
#include "security/transport/unique_fd.h"

namespace cordwood::bench {

struct Topic {
  Uuid id;
  std::vector<std::int64_t> start_offsets;  // by partition
  std::vector<std::int64_t> end_offsets;

  std::int64_t partitions() const { return std::ssize(end_offsets); }
};

// Creates the topic first if the options say so.
Result<Topic> look_up_topic(const Options& options);

// Sends InitProducerId `count` times.
Result<std::vector<ProducerIdentity>> init_producers(std::int64_t port, std::int64_t count);

// Returns non-blocking sockets, each of which the broker has already responded on.
Result<std::vector<net::UniqueFd>> open_connections(std::int64_t port, std::int64_t count);

}  // namespace cordwood::bench
