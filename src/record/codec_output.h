// record/codec_output.h — where an inflater writes: the end of a vector that may grow up to a cap. Internal to record/.
#pragma once

#include <fmt/format.h>

#include <algorithm>

#include "base/bytes.h"
#include "base/result.h"

namespace cordwood::record {

// How much room to offer before anything is known of the inflated size.
inline std::size_t first_guess(std::size_t compressed_size) {
  return std::clamp<std::size_t>(compressed_size * 4, 4 * 1024, 1024 * 1024);
}

inline Error decompression_limit_error(std::size_t at_most) {
  return Error{Errc::limit, fmt::format("the data decompresses to more than the limit of {} bytes", at_most)};
}

// Holds `out` longer than its contents while inflating; finish() (also done by the destructor) cuts it to what was
// written. One byte more than the cap is offered, so that exceeding it can be told from just reaching it.
class CodecOutput {
 public:
  CodecOutput(ByteVector& out, std::size_t at_most)
      : out_(out), start_(out.size()), at_(out.size()), end_(out.size()), at_most_(at_most) {}
  // Writes from the start of `buffer` and never shrinks it, so a reused buffer is not filled with zeros again. Read the result
  // with since(0). Codecs are offered the same capacity as in an empty vector, so results do not depend on earlier calls.
  struct Overwrite {};
  CodecOutput(ByteVector& buffer, std::size_t at_most, Overwrite)
      : out_(buffer), start_(0), at_(0), end_(0), at_most_(at_most), overwrites_(true) {}
  ~CodecOutput() { finish(); }
  CodecOutput(const CodecOutput&) = delete;
  CodecOutput& operator=(const CodecOutput&) = delete;

  std::size_t written() const { return at_ - start_; }
  std::size_t left() const { return at_most_ - std::min(at_most_, written()); }
  bool exceeded() const { return written() > at_most_; }

  // Room for at least one and, if the cap allows, `wanted` bytes. Valid until the next call.
  MutableBytesView room(std::size_t wanted) {
    std::size_t largest = start_ + at_most_ + 1;
    if (at_most_ > SIZE_MAX - 1 - start_) largest = SIZE_MAX;
    if (end_ - at_ < wanted) {
      // Doubling what was really inflated, so that a small input cannot claim much memory at once.
      std::size_t target = std::max(at_ + wanted, at_ + (written() < kLargeOutput ? written() : written() / 4));
      end_ = std::max(end_, std::min(target, std::max(largest, at_ + 1)));
      if (written() >= kLargeOutput) out_.reserve(end_);  // resize() alone would double the capacity
      if (out_.size() < end_) out_.resize(end_);
    }
    return MutableBytesView(out_).subspan(at_, end_ - at_);
  }
  // For a codec that can fill any amount of room.
  MutableBytesView some_room(std::size_t compressed_size) { return room(first_guess(compressed_size)); }
  void advance(std::size_t count) { at_ += count; }
  void append(BytesView bytes) {
    if (bytes.empty()) return;
    std::size_t largest = at_most_ - std::min(at_most_, written());
    std::size_t count = std::min(bytes.size(), largest + 1);
    MutableBytesView to = room(count);
    std::copy_n(bytes.begin(), count, to.begin());
    advance(count);
  }
  // What was written after `before` bytes of it.
  BytesView since(std::size_t before) const { return BytesView(out_).subspan(start_ + before, written() - before); }
  void finish() {
    end_ = at_;
    if (!overwrites_) out_.resize(at_);
  }

  Error limit_error() const { return decompression_limit_error(at_most_); }

 private:
  // From here on the buffer grows by a quarter. Doubling would briefly need three times the inflated size.
  static constexpr std::size_t kLargeOutput = std::size_t{64} << 20;

  ByteVector& out_;
  std::size_t start_;
  std::size_t at_;
  std::size_t end_;  // of the capacity offered so far
  std::size_t at_most_;
  bool overwrites_ = false;
};

}  // namespace cordwood::record
