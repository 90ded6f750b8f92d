// Divides the memory for a server's requests and responses among its event loops.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/resources/memory_budget.h"
#include "base/resources/memory_pool.h"
#include "base/types.h"

namespace cordwood::net {

struct MemoryLimits {
  static constexpr ByteCount kUnlimited{INT64_MAX / 4};

  // For all loops together.
  ByteCount ordinary_requests = kUnlimited;  // the limit of the ByteBudget
  ByteCount largest_request = kUnlimited;    // a larger one would never get its memory
  // A large request reserves its memory in each of these. If there are none, it is an ordinary one.
  std::vector<std::shared_ptr<MemoryPool>> large_requests;
  std::shared_ptr<MemoryPool> large_work;    // for responses above the limit of a loop; may be null
  std::shared_ptr<MemoryPool> remote_reads;  // holds the records of responses from remote storage; may be null

  // For each loop.
  ByteCount input = kUnlimited;      // bytes that were read without being admitted by the ByteBudget
  ByteCount responses = kUnlimited;  // beyond this, requests wait; beyond twice this, connections are closed
  ByteCount spare_frames{8 * MiB};   // kept for the next requests
};

// `request_memory` bounds all requests together, except that one request of `request_max_bytes` always fits.
MemoryLimits memory_limits(const MemoryBudget& budget, ByteCount request_memory, ByteCount request_max_bytes,
                           std::int32_t loops);

}  // namespace cordwood::net
