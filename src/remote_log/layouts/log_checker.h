// Checks a .log file that arrives in pieces of any size, without keeping more of it than one batch header.
//
// Every batch or old message needs a valid checksum, and offsets that rise within those of the segment. Gaps are
// allowed, because the topic may once have been compacted. Thread safety: one thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "record/batch.h"
#include "storage/health/batch_verifier.h"

namespace cordwood::remote_log {

class LogChecker {
 public:
  LogChecker(Offset base_offset, Offset next_offset, ByteCount size);

  // Takes the next bytes. The log is sound once all of its bytes have passed. Errors: corrupt.
  Result<void> check(BytesView piece);

 private:
  Result<void> begin_batch();
  void add_to_checksum(BytesView bytes);
  Result<void> end_batch();
  Error corruption(std::string_view cause) const;

  const Offset base_offset_;
  const FilePosition end_;
  storage::BatchVerifier verifier_;
  FilePosition batch_start_{0};
  std::array<std::byte, record::kHeaderSize> header_{};
  std::size_t header_goal_ = record::kMagicPrefix;  // grows when the magic and the length are known
  std::size_t seen_ = 0;                            // bytes of this batch
  std::optional<storage::BatchInfo> batch_;         // set once the header is complete
  std::uint32_t checksum_ = 0;
};

}  // namespace cordwood::remote_log
