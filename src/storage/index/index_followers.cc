#include "storage/index/index_followers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "storage/index/index_check.h"

namespace cordwood::storage {
namespace {

constexpr auto kFollowedOffsetEntry = static_cast<std::size_t>(OffsetIndex::kEntrySize);
constexpr auto kFollowedTimeEntry = static_cast<std::size_t>(TimeIndex::kEntrySize);

}  // namespace

OffsetIndexFollower::OffsetIndexFollower(ByteVector bytes, Offset base)
    : bytes_(std::move(bytes)), base_(base), count_(bytes_.size() / kFollowedOffsetEntry) {
  while (count_ > 0 && entry(count_ - 1) == IndexEntry{base_, FilePosition{0}}) --count_;
  if (bytes_.size() % kFollowedOffsetEntry != 0) reject(bytes_.size(), "its size is not a multiple of 8");
}

void OffsetIndexFollower::see(const BatchInfo& batch) {
  for (; next_ < count_ && !fault_; ++next_) {
    const IndexEntry at = entry(next_);
    const std::size_t position = next_ * kFollowedOffsetEntry;
    if (at.position > batch.position) return;
    if (at.position < batch.position) {
      reject(position,
             fmt::format("no batch begins at position {}, where the index places offset {}", at.position, at.offset));
    } else if (!fits(at, batch, base_)) {
      reject(position,
             fmt::format("the index places offset {} at position {}, but the batch there has offsets {} to {}",
                         at.offset, at.position, batch.base_offset, batch.last_offset));
    } else if (next_ > 0 && at.offset <= entry(next_ - 1).offset) {
      reject(position, fmt::format("offset {} is not greater than the previous entry's offset {}", at.offset,
                                   entry(next_ - 1).offset));
    }
  }
}

void OffsetIndexFollower::skip_to(FilePosition position) {
  while (next_ < count_ && entry(next_).position < position) ++next_;
}

void OffsetIndexFollower::finish() {
  if (next_ >= count_ || fault_) return;
  const IndexEntry left = entry(next_);
  after_last_batch_ = left.offset;
  reject(next_ * kFollowedOffsetEntry,
         fmt::format("the index places offset {} at position {}, after the last batch", left.offset, left.position));
}

IndexEntry OffsetIndexFollower::entry(std::size_t slot) const {
  const std::size_t at = slot * kFollowedOffsetEntry;
  return {{record::add_wrapping(base_.value, load_be<std::int32_t>(bytes_, at))},
          FilePosition{load_be<std::int32_t>(bytes_, at + 4)}};
}

void OffsetIndexFollower::reject(std::size_t position, std::string why) {
  if (!fault_) fault_ = {FilePosition{static_cast<std::int64_t>(position)}, std::move(why)};
}

TimeIndexFollower::TimeIndexFollower(ByteVector bytes, Offset base)
    : bytes_(std::move(bytes)), base_(base), count_(bytes_.size() / kFollowedTimeEntry) {
  // Zeros are a real entry, timestamp 0 at the base offset, in a file that has no other slot.
  const bool has_capacity = count_ > 1;
  while (has_capacity && count_ > 0 && entry(count_ - 1) == TimeEntry{TimestampMs{0}, base_}) --count_;
  if (bytes_.size() % kFollowedTimeEntry != 0) reject(bytes_.size(), "its size is not a multiple of 12");
}

void TimeIndexFollower::see(const BatchInfo& batch) {
  newest_ = std::max(newest_, batch.max_timestamp);
  const bool compares = !std::exchange(follows_corruption_, false);
  for (; next_ < count_ && !fault_; ++next_) {
    const TimeEntry at = entry(next_);
    const std::size_t position = next_ * kFollowedTimeEntry;
    if (at.offset > batch.last_offset) return;
    if (compares && !fits(at, batch)) {
      reject(position, fmt::format("the index has timestamp {} for offset {}, but that batch's largest timestamp is {}",
                                   at.timestamp, at.offset, batch.max_timestamp));
    } else if (next_ > 0 && at.timestamp <= entry(next_ - 1).timestamp) {
      reject(position, fmt::format("timestamp {} is out of order after the previous entry's timestamp {}", at.timestamp,
                                   entry(next_ - 1).timestamp));
    }
  }
}

void TimeIndexFollower::finish(State state) {
  if (next_ < count_ && !fault_) {
    after_last_batch_ = entry(next_).offset;
    reject(next_ * kFollowedTimeEntry, fmt::format("offset {} is after the last batch", entry(next_).offset));
  }
  if (state == State::closed && newest_ > (count_ > 0 ? entry(count_ - 1).timestamp : kNoTimestamp)) {
    reject(count_ * kFollowedTimeEntry,
           fmt::format("the last entry does not have the segment's largest timestamp, {}", newest_));
  }
}

TimeEntry TimeIndexFollower::entry(std::size_t slot) const {
  const std::size_t at = slot * kFollowedTimeEntry;
  return {{load_be<std::int64_t>(bytes_, at)},
          {record::add_wrapping(base_.value, load_be<std::int32_t>(bytes_, at + 8))}};
}

void TimeIndexFollower::reject(std::size_t position, std::string why) {
  if (!fault_) fault_ = {FilePosition{static_cast<std::int64_t>(position)}, std::move(why)};
}

}  // namespace cordwood::storage
