#include "broker/tiering/metadata/record_values.h"

#include <algorithm>
#include <cstddef>

#include "record/batch.h"
#include "record/record.h"

namespace cordwood::broker::tiering {

Result<ByteVector> read_committed_batches(const storage::PartitionLog& log, Offset from) {
  const storage::ReadResult read = TRY(log.read({.from = from, .max_bytes = {1 * MiB}, .at_least_one_batch = true}));
  ByteVector bytes(static_cast<std::size_t>(read.range.size.value));
  if (bytes.empty()) return bytes;
  const std::size_t size = TRY(read.range.source->read_at(read.range.position, bytes));
  bytes.resize(size);
  return bytes;
}

Offset for_each_value(BytesView batches, Offset from,
                      const std::function<void(Offset, const Result<BytesView>&)>& visit) {
  while (const Result<record::BatchView> batch = record::BatchView::parse(batches)) {
    batches = batches.subspan(batch->bytes().size());
    if (!batch->crc_is_valid()) {
      visit(from, Error{Errc::corrupt, "the checksum of its batch is wrong"});
      from = next(from);  // The offsets in the header cannot be trusted.
      continue;
    }
    if (!batch->header().is_control()) {
      const Result<void> walked = record::for_each_record(*batch, [&](const record::RecordView& record) {
        if (record.offset >= from) visit(record.offset, record.value.value_or(BytesView()));
        return record::Walk::go_on;
      });
      if (!walked) visit(batch->base_offset(), walked.error());
    }
    from = std::max(from, next(batch->last_offset()));
  }
  return from;
}

}  // namespace cordwood::broker::tiering
