#include "record/stream/stream_codecs.h"

#include <algorithm>
#include <cstring>

#include "record/codec_output.h"

namespace cordwood::record {

MutableBytesView StreamOutput::room(std::size_t wanted) {
  // One byte beyond the limit tells data that exceeds it from data that just reaches it.
  wanted = std::min(wanted, left() + 1);
  if (buffer_.size() - end_ < wanted) {
    if (begin_ > 0) std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
    if (!buffer_.grow_to(std::max(end_ + wanted, 2 * kStepBytes))) return {};
  }
  return {buffer_.data() + end_, wanted};
}

void StreamOutput::append(BytesView bytes) {
  const MutableBytesView to = room(bytes.size());
  std::ranges::copy(bytes.first(to.size()), to.begin());
  advance(to.size());
}

Error StreamOutput::limit_error() const {
  return decompression_limit_error(max_bytes_);
}

}  // namespace cordwood::record
