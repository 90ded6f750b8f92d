#include "broker/produce/rejected_batches.h"

#include <functional>
#include <string>

#include "broker/produce/produced_batch.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

bool has_valid_sequence(const record::BatchHeader& batch) {
  return batch.has_producer_id() && batch.base_sequence >= 0 && batch.last_offset_delta >= 0;
}

}  // namespace

RejectedBatches::Stream::Stream(const protocol::Peer& peer, const ProduceEntry& entry, const record::BatchHeader& batch)
    : connection_id(peer.connection_id),
      producer_id(batch.producer_id),
      topic_hash(std::hash<std::string>()(entry.topic->name) ^ entry.topic->topic_id.low),
      partition(entry.index().value) {}

void RejectedBatches::add(const protocol::Peer& peer, const ProduceEntry& entry, const record::BatchHeader& batch,
                          ErrorCode error) {
  // The protocol counts CORRUPT_MESSAGE as retriable, but the header of such a batch cannot be trusted.
  if (!protocol::is_retriable(error) || error == ErrorCode::CORRUPT_MESSAGE || !has_valid_sequence(batch)) return;
  const Position next{Stream(peer, entry, batch), batch.producer_epoch, record::add_sequence(batch.last_sequence(), 1)};

  const MutexLock lock(mu_);
  take(next);
  if (rejections_.size() == kMaxRejections) take(rejections_.front().next);
  index_.emplace(next, rejections_.insert(rejections_.end(), {next, error, clock_.monotonic()}));
  is_empty_.store(false, std::memory_order_release);
}

std::optional<ErrorCode> RejectedBatches::take_error_before(const protocol::Peer& peer, const ProduceEntry& entry,
                                                            const record::BatchHeader& batch) {
  const MutexLock lock(mu_);
  return take({Stream(peer, entry, batch), batch.producer_epoch, batch.base_sequence});
}

ErrorCode RejectedBatches::look_up(const protocol::Peer& peer, const ProduceEntry& entry) {
  const std::optional<record::BatchHeader> batch = peek_batch_header(entry.records());
  if (!batch || !has_valid_sequence(*batch)) return ErrorCode::NONE;
  const Stream stream(peer, entry, *batch);
  const MonotonicNs now = clock_.monotonic();

  const MutexLock lock(mu_);
  while (!rejections_.empty() && now - rejections_.front().time > to_ns(kMaxAge)) take(rejections_.front().next);
  if (const auto error = take({stream, batch->producer_epoch, batch->base_sequence})) return *error;
  auto earlier = index_.lower_bound({stream, INT16_MIN, 0});
  while (earlier != index_.end() && earlier->first.stream == stream) earlier = erase(earlier);
  return ErrorCode::NONE;
}

std::optional<ErrorCode> RejectedBatches::take(const Position& position) {
  const auto found = index_.find(position);
  if (found == index_.end()) return std::nullopt;
  const ErrorCode error = found->second->error;
  erase(found);
  return error;
}

RejectedBatches::Index::iterator RejectedBatches::erase(Index::iterator rejection) {
  rejections_.erase(rejection->second);
  is_empty_.store(rejections_.empty(), std::memory_order_release);
  return index_.erase(rejection);
}

}  // namespace cordwood::broker
