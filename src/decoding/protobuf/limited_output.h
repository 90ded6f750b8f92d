// Passes the values of one payload to a ValueSink, and enforces the limits on depth and counts.
//
// Each `body` is a function that sends content and returns Result<void>. It runs even if the sink skips that content,
// so that a payload fails in the same way with every sink. After an error, the object must not be used again.
// Thread safety: one thread.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "decoding/limits.h"
#include "decoding/protobuf/wire.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding::protobuf {

// The fields of a message are held in memory to be sorted. A packed field counts once.
inline constexpr std::size_t kMaxWireFields = 2'000'000;

class LimitedOutput {
 public:
  LimitedOutput(ValueSink& sink, std::size_t payload_bytes) : sink_(&sink), max_values_(max_values(payload_bytes)) {}

  // Returns null inside a value that the sink skips.
  ValueSink* sink() const { return sink_; }
  // The number of open objects and arrays.
  std::size_t depth() const { return depth_; }

  // Appends fields until the reader ends or fails. The caller checks reader.problem(). Errors: limit.
  Result<void> read_fields(WireReader& reader, std::vector<WireField>& fields);

  Result<void> object(const auto& body) { return container(&ValueSink::begin_object, body, &ValueSink::end_object); }
  Result<void> array(const auto& body) { return container(&ValueSink::begin_array, body, &ValueSink::end_array); }

  Result<void> member(std::string_view name, const auto& body) {
    return value(sink_ != nullptr ? sink_->member(name) : Visit::skip, body);
  }
  Result<void> element(const auto& body) { return value(sink_ != nullptr ? sink_->element() : Visit::skip, body); }

  static Error too_deep();

 private:
  Result<void> container(void (ValueSink::*begin)(), const auto& body, void (ValueSink::*end)()) {
    if (++depth_ > kMaxDepth) return too_deep();
    if (sink_ != nullptr) (sink_->*begin)();
    TRY(body());
    if (sink_ != nullptr) (sink_->*end)();
    --depth_;
    return {};
  }

  Result<void> value(Visit visit, const auto& body) {
    if (++values_ > max_values_) return too_many_values();
    ValueSink* const outer = sink_;
    if (visit == Visit::skip) sink_ = nullptr;
    TRY(body());
    sink_ = outer;
    return {};
  }

  Error too_many_values() const;

  ValueSink* sink_;
  std::size_t max_values_;
  std::size_t values_ = 0;
  std::size_t wire_fields_ = 0;
  std::size_t depth_ = 0;
};

}  // namespace cordwood::decoding::protobuf
