#include "net/memory/memory_limits.h"

#include <algorithm>

namespace cordwood::net {

MemoryLimits memory_limits(const MemoryBudget& budget, ByteCount request_memory, ByteCount request_max_bytes,
                           std::int32_t loops) {
  MemoryLimits limits;
  const std::int64_t requests = budget.requests().value;
  limits.ordinary_requests = {std::max<std::int64_t>(1, std::min(requests / 4 * 3, request_memory.value / 2))};
  limits.input = {requests / 8 / loops};
  limits.spare_frames = std::min(limits.spare_frames, ByteCount{requests / 8 / loops});
  limits.responses = {budget.responses().value / 2 / loops};

  // Requests that are slow to arrive must leave some memory for decompression and large responses.
  limits.large_work = budget.large_work();
  limits.largest_request = {limits.large_work->capacity().value / 4 * 3};
  const ByteCount wanted = std::max(request_memory - limits.ordinary_requests, request_max_bytes);
  limits.large_requests = {std::make_shared<MemoryPool>(std::min(wanted, limits.largest_request)), limits.large_work};
  limits.remote_reads = budget.remote_reads();
  return limits;
}

}  // namespace cordwood::net
