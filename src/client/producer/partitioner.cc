#include "client/producer/partitioner.h"

#include <algorithm>

#include "base/check.h"

namespace cordwood::client {

std::int32_t partition_of_key(BytesView key, std::int32_t partition_count) {
  CHECK(partition_count > 0, "{} partitions", partition_count);
  return (murmur2(key) & 0x7fffffff) % partition_count;
}

StickyPartitioner::StickyPartitioner(Random& random, std::int32_t batch_size)
    : random_(random), batch_size_(std::max(batch_size, 1)) {}

std::int32_t StickyPartitioner::partition(std::int32_t partition_count, std::span<const std::int32_t> available) {
  CHECK(partition_count > 0, "{} partitions", partition_count);
  if (current_ && *current_ < partition_count) return *current_;
  bytes_ = 0;
  current_ = available.empty() ? static_cast<std::int32_t>(random_.below(static_cast<std::uint64_t>(partition_count)))
                               : available[random_.below(available.size())];
  return *current_;
}

void StickyPartitioner::appended(std::int64_t bytes, bool batches_full) {
  bytes_ += bytes;
  if ((bytes_ >= batch_size_ && batches_full) || bytes_ >= 2 * batch_size_) current_.reset();
}

}  // namespace cordwood::client
