#include "broker/produce/rejected_batches.h"

#include <algorithm>
#include <cstddef>

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

constexpr std::size_t kMaxRejections = 4096;

}  // namespace

void RejectedBatches::add(PartitionId partition, const record::BatchHeader& batch, ErrorCode error) {
  // The protocol counts CORRUPT_MESSAGE as retriable, but the header of such a batch cannot be trusted.
  if (!protocol::is_retriable(error) || error == ErrorCode::CORRUPT_MESSAGE) return;
  if (!batch.has_producer_id() || batch.is_transactional() || batch.base_sequence < 0 || batch.last_offset_delta < 0) {
    return;
  }
  const std::int32_t next_sequence = record::add_sequence(batch.last_sequence(), 1);
  const MutexLock lock(mu_);
  rejections_.push_front({partition, batch.producer_id, batch.producer_epoch, next_sequence, error});
  if (rejections_.size() > kMaxRejections) rejections_.pop_back();
}

std::optional<ErrorCode> RejectedBatches::take_error_before(PartitionId partition, const record::BatchHeader& batch) {
  const auto precedes = [&](const Rejection& rejection) {
    return rejection.producer_id == batch.producer_id && rejection.producer_epoch == batch.producer_epoch &&
           rejection.next_sequence == batch.base_sequence && rejection.partition == partition;
  };
  const MutexLock lock(mu_);
  const auto latest = std::ranges::find_if(rejections_, precedes);
  if (latest == rejections_.end()) return std::nullopt;
  const ErrorCode error = latest->error;
  std::erase_if(rejections_, precedes);
  return error;
}

}  // namespace cordwood::broker
