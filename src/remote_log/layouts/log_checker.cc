#include "remote_log/layouts/log_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "base/crc32c.h"
#include "record/legacy.h"
#include "record/walk.h"

namespace cordwood::remote_log {

LogChecker::LogChecker(Offset base_offset, Offset next_offset, ByteCount size)
    : base_offset_(base_offset),
      end_{size.value},
      verifier_({.sparse_below = next_offset, .unordered_below = next_offset}, base_offset, next_offset) {}

Result<void> LogChecker::check(BytesView piece) {
  while (!piece.empty()) {
    const std::size_t goal = batch_ ? static_cast<std::size_t>(batch_->size.value) : header_goal_;
    const BytesView part = piece.first(std::min(piece.size(), goal - seen_));
    if (batch_) {
      add_to_checksum(part);
    } else {
      std::memcpy(header_.data() + seen_, part.data(), part.size());
    }
    seen_ += part.size();
    piece = piece.subspan(part.size());
    if (!batch_ && seen_ == header_goal_) TRY(begin_batch());
    if (batch_ && seen_ == static_cast<std::size_t>(batch_->size.value)) TRY(end_batch());
  }
  if (seen_ > 0 && batch_start_ + ByteCount{static_cast<std::int64_t>(seen_)} >= end_) {
    return corruption("the batch is incomplete");
  }
  return {};
}

Result<void> LogChecker::begin_batch() {
  const BytesView header(header_.data(), seen_);
  if (seen_ == record::kMagicPrefix) {
    const Result<record::EntryPrefix> prefix = record::read_prefix(header);
    if (!prefix) return corruption(prefix.error().what);
    if (prefix->magic < 0 || prefix->magic > 2) return corruption(fmt::format("the magic is {}", prefix->magic));
    if (prefix->total_size() > end_ - batch_start_) return corruption("the batch is incomplete");
    header_goal_ = std::min(header_.size(), static_cast<std::size_t>(prefix->total_size().value));
    return {};
  }
  const Result<storage::BatchInfo> batch = storage::describe_batch(header, batch_start_);
  if (!batch) return corruption(batch.error().what);
  batch_ = *batch;
  checksum_ = 0;
  add_to_checksum(header.subspan(batch->magic == 2 ? record::kAttributes : record::kMagic));
  return {};
}

void LogChecker::add_to_checksum(BytesView bytes) {
  checksum_ = batch_->magic == 2 ? crc32c(bytes, checksum_) : continue_crc32_ieee(checksum_, bytes);
}

Result<void> LogChecker::end_batch() {
  const auto stored = load_be<std::uint32_t>(header_, batch_->magic == 2 ? record::kCrc : record::kLegacyCrc);
  if (stored != checksum_) {
    return corruption(fmt::format("the batch at offset {} has CRC {:#010x}, computed {:#010x}", batch_->base_offset,
                                  stored, checksum_));
  }
  if (const std::optional<storage::BatchFault> fault = verifier_.check_header(*batch_)) return corruption(fault->cause);
  batch_start_ = batch_->end();
  batch_.reset();
  header_goal_ = record::kMagicPrefix;
  seen_ = 0;
  return {};
}

Error LogChecker::corruption(std::string_view cause) const {
  return {Errc::corrupt,
          fmt::format("the local segment {:020}.log is corrupt at byte {}: {}", base_offset_, batch_start_, cause)};
}

}  // namespace cordwood::remote_log
