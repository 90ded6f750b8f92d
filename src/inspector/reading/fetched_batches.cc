#include "inspector/reading/fetched_batches.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>

#include "record/batch.h"

namespace cordwood::inspector {

Result<std::vector<ReadBatch>> split_fetched_batches(BytesView bytes) {
  std::vector<ReadBatch> batches;
  while (bytes.size() > record::kMagic) {
    const record::EntryPrefix prefix = TRY(record::read_prefix(bytes));
    const auto size = static_cast<std::size_t>(prefix.total_size().value);
    if (size > bytes.size()) break;
    ReadBatch batch{.bytes = bytes.first(size), .magic = prefix.magic, .last_offset = prefix.offset};
    if (prefix.magic >= 2) {
      batch.header = TRY(record::read_header(batch.bytes));
      batch.last_offset = batch.header->last_offset();
    }
    batches.push_back(batch);
    bytes = bytes.subspan(size);
  }
  return batches;
}

void set_fetched_outcomes(std::vector<storage::AbortedTransaction> aborted, std::vector<ReadBatch>& batches) {
  std::ranges::sort(aborted, {}, &storage::AbortedTransaction::first_offset);
  auto upcoming = aborted.begin();
  std::set<std::int64_t> aborting;
  for (ReadBatch& batch : batches) {
    if (!batch.header) continue;
    for (; upcoming != aborted.end() && upcoming->first_offset <= batch.last_offset; ++upcoming) {
      aborting.insert(upcoming->producer_id);
    }
    const std::int64_t producer_id = batch.header->producer_id;
    if (batch.header->is_control()) aborting.erase(producer_id);
    batch.outcome = aborting.contains(producer_id) ? TransactionOutcome::aborted : TransactionOutcome::committed;
  }
}

}  // namespace cordwood::inspector
