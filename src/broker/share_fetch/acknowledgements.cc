#include "broker/share_fetch/acknowledgements.h"

#include <algorithm>
#include <utility>

namespace cordwood::broker::share_fetch {
namespace {

// Unsigned, because clients may send any two offsets.
std::uint64_t acknowledged_offset_count(const Acknowledgement& batch) {
  return static_cast<std::uint64_t>(batch.last_offset.value) - static_cast<std::uint64_t>(batch.first_offset.value) + 1;
}

}  // namespace

void RequestAcknowledgements::sort_partitions() {
  std::ranges::sort(partitions, [](const PartitionAcknowledgements& a, const PartitionAcknowledgements& b) {
    return a.key != b.key ? a.key < b.key : a.position > b.position;
  });
  partitions.erase(std::ranges::unique(partitions, {}, &PartitionAcknowledgements::key).begin(), partitions.end());
}

bool RequestAcknowledgements::has_releases() const {
  return std::ranges::any_of(partitions, [](const PartitionAcknowledgements& partition) {
    return partition.counts[static_cast<std::size_t>(AcknowledgeType::release)] > 0;
  });
}

bool are_well_formed(std::span<const Acknowledgement> batches, bool may_renew) {
  const auto max_type = std::to_underlying(may_renew ? AcknowledgeType::renew : AcknowledgeType::reject);
  // Kafka lets a batch begin at the last offset of the one before it. The share partition rejects that overlap.
  Offset previous_last{-1};
  for (const Acknowledgement& batch : batches) {
    if (batch.first_offset > batch.last_offset || batch.first_offset < previous_last) return false;
    if (batch.types.size() != 1 && batch.types.size() != acknowledged_offset_count(batch)) return false;
    if (std::ranges::any_of(batch.types, [&](std::int8_t type) { return type < 0 || type > max_type; })) return false;
    previous_last = batch.last_offset;
  }
  return true;
}

AcknowledgedCounts count_by_type(std::span<const Acknowledgement> batches) {
  AcknowledgedCounts counts{};
  for (const Acknowledgement& batch : batches) {
    const std::uint64_t each = batch.types.size() == 1 ? acknowledged_offset_count(batch) : 1;
    for (const std::int8_t type : batch.types) counts[static_cast<std::uint8_t>(type)] += each;
  }
  return counts;
}

}  // namespace cordwood::broker::share_fetch
