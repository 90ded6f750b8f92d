#include "broker/produce/first_batch_guard.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "broker/metadata/topic_name.h"
#include "broker/produce/produced_batch.h"
#include "record/batch.h"

namespace cordwood::broker {
namespace {

// A producer that gives up or finds another leader leaves its failure here. The oldest producers are forgotten first.
constexpr std::size_t kMaxFirstBatchFailures = 4096;

std::optional<record::BatchHeader> header_with_sequence(const ProduceEntry& entry) {
  std::optional<record::BatchHeader> header = peek_batch_header(entry.records());
  if (header && (!header->has_producer_id() || header->base_sequence < 0 || header->last_offset_delta < 0)) return {};
  return header;
}

}  // namespace

using protocol::ErrorCode;

void FirstBatchGuard::note_failure(const ProduceEntry& entry, ErrorCode error) {
  // The protocol counts CORRUPT_MESSAGE as retriable, but the header of such a batch cannot be trusted.
  if (!protocol::is_retriable(error) || error == ErrorCode::CORRUPT_MESSAGE) return;
  const std::optional<record::BatchHeader> header = header_with_sequence(entry);
  if (!header || header->base_sequence != 0 || entry.topic->name.size() > metadata::kLongestTopicName) return;

  const MutexLock lock(mu_);
  if (const auto earlier = find(entry, header->producer_id); earlier != failures_.end()) failures_.erase(earlier);
  if (failures_.size() == kMaxFirstBatchFailures) failures_.erase(failures_.begin());
  failures_.emplace(std::pair(header->producer_id, entry.index().value),
                    Failure{entry.topic->name, entry.topic->topic_id, header->producer_epoch,
                            record::add_sequence(header->last_sequence(), 1), error});
  has_failures_.store(true, std::memory_order_release);
}

ErrorCode FirstBatchGuard::follow_failure(const ProduceEntry& entry) {
  const std::optional<record::BatchHeader> header = header_with_sequence(entry);
  if (!header) return ErrorCode::NONE;

  const MutexLock lock(mu_);
  const auto found = find(entry, header->producer_id);
  if (found == failures_.end()) return ErrorCode::NONE;
  Failure& failure = found->second;
  if (header->producer_epoch == failure.producer_epoch && header->base_sequence == failure.next_sequence) {
    failure.next_sequence = record::add_sequence(header->last_sequence(), 1);
    return failure.error;
  }
  failures_.erase(found);
  has_failures_.store(!failures_.empty(), std::memory_order_release);
  return ErrorCode::NONE;
}

FirstBatchGuard::Failures::iterator FirstBatchGuard::find(const ProduceEntry& entry, std::int64_t producer_id) {
  const auto [begin, end] = failures_.equal_range({producer_id, entry.index().value});
  const auto found = std::find_if(begin, end, [&](const Failures::value_type& each) {
    return each.second.topic == entry.topic->name && each.second.topic_id == entry.topic->topic_id;
  });
  return found == end ? failures_.end() : found;
}

}  // namespace cordwood::broker
