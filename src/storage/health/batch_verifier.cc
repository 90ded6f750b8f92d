#include "storage/health/batch_verifier.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <memory>

#include "record/walk.h"
#include "storage/segment/forward_reader.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

// Errors: io, corrupt, unsupported.
Result<BytesView> read_checked_batch(ForwardReader& reader, FilePosition position) {
  const auto incomplete = [] { return Error{Errc::corrupt, "the batch is incomplete"}; };
  const std::optional<BytesView> prefix_bytes = TRY(reader.bytes_at(position, record::kMagicPrefix));
  if (!prefix_bytes) return incomplete();
  const ByteCount size = TRY(record::read_prefix(*prefix_bytes)).total_size();
  if (const auto fault = TRY(find_fault_in_large_entry(reader, position, static_cast<std::size_t>(size.value))))
    return Error{Errc::corrupt, *fault};
  const std::optional<BytesView> bytes = TRY(reader.bytes_at(position, static_cast<std::size_t>(size.value)));
  if (!bytes) return incomplete();
  TRY(record::check_entry(*bytes));
  return *bytes;
}

}  // namespace

Result<std::optional<BatchFault>> BatchVerifier::verify(const ByteSource& file, FilePosition& position,
                                                        FilePosition stop, FilePosition end, const Visitor& visit) {
  ForwardReader reader(file, end);
  while (position < std::min(stop, end)) {
    const Result<BytesView> bytes = read_checked_batch(reader, position);
    const Result<BatchInfo> batch = bytes ? describe_batch(*bytes, position) : bytes.error();
    if (!batch && batch.error().code != Errc::corrupt && batch.error().code != Errc::unsupported) return batch.error();
    if (!batch) {
      return std::optional(BatchFault{suspect_, fmt::format("the batch at offset {}, byte {}, is corrupt: {}",
                                                            next_offset_, position, batch.error().what)});
    }
    if (std::optional<BatchFault> fault = check_header(*batch)) return fault;
    if (visit) visit(*batch, *bytes);
    position = batch->end();
  }
  return std::optional<BatchFault>();
}

std::optional<BatchFault> BatchVerifier::check_header(const BatchInfo& batch) {
  const Offset first_new = is_first_ ? batch.last_offset : batch.base_offset;
  if (first_new < next_offset_ || batch.last_offset < batch.base_offset || batch.last_offset >= end_offset_) {
    return BatchFault{suspect_, fmt::format("the batch at byte {} has offset {} in place of {}", batch.position,
                                            batch.base_offset, next_offset_)};
  }
  // The header of a legacy batch does not have its first offset.
  if (batch.magic == 2) {
    if (std::optional<BatchFault> gap = check_gap(batch.base_offset))
      return BatchFault{suspect_, gap->cause, gap->gap_end};
    if (!rules_.allows_epoch(batch, epoch_)) {
      return BatchFault{suspect_, fmt::format("the batch at offset {} has the impossible leader epoch {}",
                                              batch.base_offset, batch.leader_epoch)};
    }
  }
  epoch_ = batch.leader_epoch;
  is_first_ = false;
  suspect_ = batch.last_offset;
  next_offset_ = next(batch.last_offset);
  return std::nullopt;
}

std::optional<BatchFault> BatchVerifier::finish() const {
  return check_gap(end_offset_);
}

std::optional<BatchFault> BatchVerifier::check_gap(Offset gap_end) const {
  if (gap_end <= next_offset_ || gap_end <= rules_.sparse_below) return std::nullopt;
  return BatchFault{next_offset_, fmt::format("offsets {} to {} are missing", next_offset_, gap_end.value - 1),
                    gap_end};
}

Result<std::optional<BatchFault>> verify_segment(const Segment& segment, Offset end_offset, SequenceRules rules) {
  const std::shared_ptr<io::File> file = TRY(segment.file());
  BatchVerifier verifier(rules, segment.base_offset(), end_offset);
  FilePosition position{0};
  Result<std::optional<BatchFault>> fault = verifier.verify(*file, position, segment.valid_end(), segment.valid_end());
  if (fault) return *fault ? fault : verifier.finish();
  if (is_shortage(fault.error())) return fault;
  return std::optional(BatchFault{segment.base_offset(), fault.error().message()});
}

}  // namespace cordwood::storage
