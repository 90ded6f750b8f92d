#include "cli/cluster/replica_comparison.h"

#include <algorithm>

#include "record/batch.h"
#include "record/legacy.h"
#include "record/walk.h"

namespace cordwood::cli {

std::vector<BatchMark> batch_marks(BytesView records) {
  std::vector<BatchMark> marks;
  while (records.size() >= record::kHeaderSize) {
    auto prefix = record::read_prefix(records);
    if (!prefix || prefix->total_size().value > static_cast<std::int64_t>(records.size())) break;
    BytesView batch = records.first(static_cast<std::size_t>(prefix->total_size().value));
    if (prefix->magic < 2) {
      marks.push_back({prefix->offset.value, load_be<std::uint32_t>(batch, record::kLegacyCrc)});
    } else {
      if (batch.size() < record::kHeaderSize) break;
      record::BatchHeader header = record::BatchView(batch).header();
      marks.push_back({header.last_offset().value, header.crc});
    }
    records = records.subspan(batch.size());
  }
  return marks;
}

ReplicaVerdict compare_replicas(const std::vector<ReplicaAnswer>& answers) {
  ReplicaVerdict verdict;
  for (const ReplicaAnswer& answer : answers) verdict.high_watermark = std::max(verdict.high_watermark, answer.high_watermark);
  for (std::size_t at = 0;; ++at) {
    const ReplicaAnswer* first = nullptr;
    bool all_have_it = !answers.empty();
    for (const ReplicaAnswer& answer : answers) {
      if (at >= answer.batches.size() || answer.batches[at].last_offset >= answer.high_watermark) {
        all_have_it = false;
      } else if (first == nullptr) {
        first = &answer;
      } else if (first->batches[at] != answer.batches[at]) {
        verdict.mismatches.push_back({first->replica, answer.replica, first->batches[at], answer.batches[at]});
        if (verdict.mismatches.back().by_offset()) return verdict;
      }
    }
    if (!all_have_it) return verdict;
    verdict.next_offset = first->batches[at].last_offset + 1;
  }
}

}  // namespace cordwood::cli
