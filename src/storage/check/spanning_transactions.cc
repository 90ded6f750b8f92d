#include "storage/check/spanning_transactions.h"

#include "record/control_record.h"

namespace cordwood::storage {

void SpanningTransactions::see(const record::BatchHeader& header, BytesView bytes) {
  if (!header.is_transactional() || header.next_offset() <= log_start_) return;
  Open& open = open_.try_emplace(header.producer_id, Open{header.base_offset}).first->second;
  const bool is_added = header.is_control() && bytes.empty();
  if (!is_added && open.known_until < header.base_offset && lost_.overlaps(open.known_until, header.base_offset)) {
    open.doubts.push_back({header.producer_id, open.producer_epoch, open.known_until, header.base_offset});
  }
  open.known_until = header.next_offset();
  open.producer_epoch = header.producer_epoch;
  if (!header.is_control()) return;
  if (!is_added) {
    const auto marker = record::read_marker(record::BatchView(bytes));
    const bool commits = marker && *marker && (*marker)->type == record::ControlType::commit;
    // Only transaction version 2 raises the epoch at a COMMIT, and it gives each transaction an epoch of its own.
    std::erase_if(open.doubts, [&](const LostMarker& doubt) {
      return !commits || doubt.producer_epoch + 1 == header.producer_epoch;
    });
  }
  found_.insert(found_.end(), open.doubts.begin(), open.doubts.end());
  open_.erase(header.producer_id);
}

void SpanningTransactions::see_snapshot(Offset offset, std::span<const ProducerEntry> producers) {
  for (const ProducerEntry& producer : producers) {
    const auto open = open_.find(producer.producer_id);
    if (open == open_.end() || !producer.current_txn_first_offset) continue;
    const Offset first = *producer.current_txn_first_offset;
    std::erase_if(open->second.doubts, [first](const LostMarker& doubt) { return first < doubt.first_possible; });
    if (first < open->second.known_until) open->second.known_until = offset;
  }
}

std::vector<LostMarker> SpanningTransactions::finish() {
  for (const auto& [producer, open] : open_) found_.insert(found_.end(), open.doubts.begin(), open.doubts.end());
  return std::move(found_);
}

}  // namespace cordwood::storage
