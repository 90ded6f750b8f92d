#include "client/share/acquired_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "record/batch.h"
#include "record/record_walk.h"

namespace cordwood::client {

AcquiredRecords::AcquiredRecords(TopicPartition partition, const protocol::ShareFetchResponse::PartitionData& fetched,
                                 std::shared_ptr<const ByteVector> frame)
    : partition_(std::move(partition)), frame_(std::move(frame)), batches_(fetched.records.bytes) {
  for (const Range& range : fetched.acquired_records) {
    if (range.first_offset >= 0 && range.first_offset <= range.last_offset) ranges_.push_back(range);
  }
  std::ranges::sort(ranges_, {}, &Range::first_offset);
}

void AcquiredRecords::skip_to(Offset end, Acknowledgements& gaps) {
  while (!ranges_.empty() && ranges_.front().first_offset < end.value) {
    Range& range = ranges_.front();
    gaps.add({{range.first_offset}, {std::min(range.last_offset, end.value - 1)}, AcknowledgeType::gap});
    range.first_offset = end.value;
    if (range.first_offset > range.last_offset) ranges_.pop_front();
  }
}

Outcome<record::Walk> AcquiredRecords::walk(CrcCheck crc_check, Acknowledgements& gaps,
                                            const Consumer::Visitor& visit) {
  const auto corrupt = [&](std::string_view cause) {
    const std::int64_t offset = ranges_.empty() ? -1 : ranges_.front().first_offset;
    return Failure{protocol::ErrorCode::CORRUPT_MESSAGE,
                   fmt::format("Record batch for partition {} at offset {} is invalid, cause: {}",
                               partition_.to_string(), offset, cause)};
  };
  while (!ranges_.empty() && !batches_.empty()) {
    // A gap archives its offsets, so a batch that cannot be read must not be mistaken for one.
    const auto batch = record::BatchView::parse(batches_);
    if (!batch) return corrupt(batch.error().message());
    if (crc_check == CrcCheck::on && !batch->crc_is_valid()) {
      return corrupt(fmt::format("Record is corrupt (stored crc = {}, computed crc = {})", batch->stored_crc(),
                                 batch->computed_crc()));
    }
    const record::BatchHeader header = batch->header();
    record::Walk decision = record::Walk::go_on;
    const auto deliver = [&](const record::RecordView& record) {
      skip_to(record.offset, gaps);
      if (ranges_.empty() || ranges_.front().first_offset != record.offset.value) return record::Walk::go_on;
      Range& range = ranges_.front();
      const std::int16_t delivery_count = range.delivery_count;
      if (range.first_offset == range.last_offset) {
        ranges_.pop_front();
      } else {
        ++range.first_offset;
      }
      decision = visit({partition_.topic, partition_.partition, header.timestamp_type(), header.partition_leader_epoch,
                        record, delivery_count});
      return decision;
    };
    if (!header.is_control() && header.last_offset().value >= ranges_.front().first_offset) {
      if (const auto walked = record::walk_records(*batch, deliver); !walked) return corrupt(walked.error().message());
    }
    if (decision == record::Walk::stop) return decision;
    batches_ = batches_.subspan(batch->bytes().size());
  }
  skip_to({std::numeric_limits<std::int64_t>::max()}, gaps);
  ranges_.clear();
  return record::Walk::go_on;
}

}  // namespace cordwood::client
