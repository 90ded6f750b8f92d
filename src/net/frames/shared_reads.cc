#include "net/frames/shared_reads.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace cordwood::net {

void SharedReads::note_response(const protocol::Payload& response) {
  for (const protocol::Payload::Piece& piece : response.pieces) {
    const auto* const range = std::get_if<FileRange>(&piece);
    if (range == nullptr) continue;
    // Even a large range can end in a piece that matches an earlier read.
    reads_.clear();
    bytes_.clear();
    if (std::exchange(has_read_, false)) responses_ = 0;
    if (std::cmp_greater(range->size.value, kMaxReadBytes)) continue;
    ++responses_;
    return;
  }
}

bool SharedReads::find(const FileRange& range, MutableBytesView into) const {
  const auto found = std::ranges::find_if(reads_, [&](const Read& read) {
    return read.source == range.source.get() && read.position == range.position && read.size >= into.size();
  });
  if (found == reads_.end()) return false;
  std::copy_n(bytes_.data() + found->start, into.size(), into.data());
  return true;
}

void SharedReads::offer(const FileRange& range, BytesView bytes) {
  has_read_ = true;
  if (responses_ < 2) return;  // A lone consumer does not pay for the copy.
  if (reads_.size() == kMaxReads || bytes.size() > std::min(kMaxReadBytes, kMaxBytes - bytes_.size())) return;
  reads_.push_back({range.source.get(), range.position, bytes_.size(), bytes.size()});
  bytes_.insert(bytes_.end(), bytes.begin(), bytes.end());
}

}  // namespace cordwood::net
