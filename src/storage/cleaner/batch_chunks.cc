#include "storage/cleaner/batch_chunks.h"

#include <fmt/format.h>

#include "base/resources/memory_pool.h"
#include "record/walk.h"
#include "storage/segment/batch_scan.h"

namespace cordwood::storage {
namespace {

std::size_t to_size(ByteCount count) { return static_cast<std::size_t>(count.value); }

}  // namespace

Result<BytesView> BatchChunks::next() {
  chunk_ = position_;
  if (position_ >= end_) return BytesView();
  std::size_t wanted = record::kMagicPrefix;
  while (true) {
    const std::optional<BytesView> read = TRY(reader_.at_hand(position_, wanted));
    if (!read) {
      return Error{Errc::corrupt,
                   fmt::format("{}: the batch at position {} is incomplete, with only {} bytes left in the file",
                               file_.path(), position_, end_ - position_)};
    }
    std::size_t whole = 0;
    while (read->size() - whole >= record::kMagicPrefix) {
      const Result<record::EntryPrefix> prefix = record::read_prefix(read->subspan(whole));
      if (!prefix) {
        const FilePosition at = position_ + ByteCount{static_cast<std::int64_t>(whole)};
        return Error{Errc::corrupt, fmt::format("{}: no batch begins at position {}", file_.path(), at)};
      }
      wanted = to_size(prefix->total_size());
      if (wanted > read->size() - whole) break;
      whole += wanted;
    }
    if (whole > 0) {
      position_ += ByteCount{static_cast<std::int64_t>(whole)};
      return read->first(whole);
    }
    if (wanted > kMaxUncheckedEntryBytes) TRY(prepare_large_batch(wanted));
  }
}

Result<void> BatchChunks::prepare_large_batch(std::size_t size) {
  if (const std::optional<std::string> fault = TRY(find_fault_in_large_entry(reader_, position_, size)))
    return Error{Errc::corrupt, fmt::format("{}: {}", file_.path(), *fault)};
  const ByteCount needed{static_cast<std::int64_t>(size) * copies_};
  if (pool_ != nullptr && (!reservation_ || reservation_->bytes() < needed))
    reservation_ = std::make_shared<MemoryReservation>(pool_->reserve_anyway(needed));
  return {};
}

BytesView first_entry(BytesView chunk) {
  const std::int64_t length = load_be<std::int32_t>(chunk, record::kBatchLength);
  return chunk.first(static_cast<std::size_t>(length) + record::kLogOverhead);
}

}  // namespace cordwood::storage
