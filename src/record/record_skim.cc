#include "record/record_skim.h"

#include <algorithm>
#include <utility>

#include "record/record_walk.h"

namespace cordwood::record::validation_detail {
namespace {

// The longest varints that skim_record() reads. They cover records of up to 1 MiB and timestamp deltas of up to 200
// days.
constexpr int kLengthBytes = 3;
constexpr int kTimestampDeltaBytes = 5;
constexpr int kOffsetDeltaBytes = 3;
// From the start of a record to the end of its key length. One bounds check covers all of these fields.
constexpr std::size_t kMaxRecordPrefix = kLengthBytes + 1 + kTimestampDeltaBytes + kOffsetDeltaBytes + kLengthBytes;

// The result for a varint that is too long. As a length it is beyond any buffer, and no offset delta equals it.
constexpr std::size_t kLongVarint = std::size_t{1} << 40;

// Returns the varint at data[at], still zigzag-encoded, and advances `at`. The caller guarantees kMaxBytes readable
// bytes. kUsualBytes only tells the compiler which case to lay out without jumps.
template <int kMaxBytes, int kUsualBytes = 1>
[[gnu::always_inline]] inline std::size_t unchecked_varint(const std::byte* data, std::size_t& at) {
  auto value = std::to_integer<std::size_t>(data[at++]);
  if (__builtin_expect(value < 0x80, kUsualBytes == 1)) return value;
#pragma GCC unroll 4
  for (int i = 1; i < kMaxBytes; ++i) {
    const auto group = std::to_integer<std::size_t>(data[at++]);
    value += (group - 1) << (7 * i);  // The - 1 removes the continuation bit of the previous byte.
    if (group < 0x80) [[likely]]
      return value;
  }
  return kLongVarint;
}

// Like unchecked_varint(), for a length that must start before `end`. `at` may be anywhere.
template <int kUsualBytes = 1>
[[gnu::always_inline]] inline std::size_t checked_length(const std::byte* data, std::size_t& at, std::size_t end) {
  if (at + kLengthBytes <= end) [[likely]]
    return unchecked_varint<kLengthBytes, kUsualBytes>(data, at);
  return at < end ? unchecked_varint<1>(data, at) : kLongVarint;
}

// Zigzag encoding makes negative numbers odd.
constexpr bool is_negative(std::size_t zigzag) {
  return (zigzag & 1) != 0;
}
// A negative length means null, which has no bytes.
constexpr std::size_t bytes_of_field(std::size_t zigzag) {
  if (is_negative(zigzag)) [[unlikely]]
    return 0;
  return zigzag / 2;
}

// Returns whether the header count at `at` and the headers end exactly at `end`.
[[gnu::always_inline]] inline bool skim_headers(const std::byte* data, std::size_t at, std::size_t end) {
  if (at >= end) [[unlikely]]
    return false;
  std::size_t count = std::to_integer<std::size_t>(data[at++]);
  if (count == 0) [[likely]]
    return at == end;
  if (is_negative(count) || count >= 0x80) [[unlikely]]
    return false;
  for (; count != 0; count -= 2) {
    const std::size_t key = checked_length(data, at, end);
    if (is_negative(key)) [[unlikely]]
      return false;
    at += key / 2;
    const std::size_t value = checked_length(data, at, end);
    at += bytes_of_field(value);
  }
  return at == end;
}

struct RecordLimits {
  std::int64_t max_body_bytes = 0;
  bool requires_key = false;
};

struct SkimmedRecord {
  std::size_t end = 0;  // Position after the record. 0 if the record was not recognized as valid.
  std::int64_t timestamp_delta = 0;
};

// Reads the record at plain[at] if it has the usual form. Fields only advance the position, so a field that extends
// beyond its record shows up once, when the last field does not end where the record does.
[[gnu::always_inline]] inline SkimmedRecord skim_record(BytesView plain, std::size_t at, std::size_t index,
                                                        RecordLimits limits) {
  const std::byte* const data = plain.data();
  if (at + kMaxRecordPrefix > plain.size()) [[unlikely]]
    return {};
  const std::size_t length = unchecked_varint<kLengthBytes, 2>(data, at);
  const std::size_t end = at + length / 2;
  if (is_negative(length) || end > plain.size() || static_cast<std::int64_t>(length / 2) > limits.max_body_bytes)
      [[unlikely]]
    return {};
  ++at;  // Any attributes are valid.
  const std::uint64_t timestamp_delta = unchecked_varint<kTimestampDeltaBytes>(data, at);
  if (timestamp_delta == kLongVarint || unchecked_varint<kOffsetDeltaBytes, 2>(data, at) != 2 * index) [[unlikely]]
    return {};
  const std::size_t key = unchecked_varint<kLengthBytes>(data, at);
  if (!is_negative(key)) {
    at += key / 2;
  } else if (limits.requires_key) [[unlikely]] {
    return {};
  }
  const std::size_t value = checked_length<2>(data, at, end);
  if (!skim_headers(data, at + bytes_of_field(value), end)) [[unlikely]]
    return {};
  return {end, zigzag_decode(timestamp_delta)};
}

// The same for a record of any form.
[[gnu::noinline]] SkimmedRecord read_unusual_record(BytesView plain, std::size_t at, std::size_t index,
                                                    RecordLimits limits) {
  const std::byte* position = plain.data() + at;
  RecordShape shape;
  const StructureFault fault =
      walk_detail::read_shape(position, plain.data() + plain.size(), limits.max_body_bytes, shape,
                              [](const std::byte*, std::int32_t, const std::byte*, std::int32_t) {});
  if (fault != StructureFault::none || std::cmp_not_equal(shape.offset_delta, index)) return {};
  if (shape.header_count > kMaxHeadersPerRecord || (limits.requires_key && !shape.has_key())) return {};
  return {static_cast<std::size_t>(position - plain.data()), shape.timestamp_delta};
}

// Sums and differences of three such numbers do not wrap.
constexpr bool is_far_from_overflow(std::int64_t value) {
  constexpr std::int64_t kBound = std::int64_t{1} << 61;
  return value > -kBound && value < kBound;
}

}  // namespace

std::optional<TimestampMs> skim_records(const BatchHeader& header, BytesView plain, const ValidationRules& rules) {
  if (header.timestamp_type() == TimestampType::log_append_time || header.record_count <= 0) return std::nullopt;
  const RecordLimits limits{header.codec_bits() == 0 ? INT64_MAX : rules.limits.largest_record.value, rules.compacted};
  const auto count = static_cast<std::size_t>(header.record_count);
  std::int64_t min_delta = INT64_MAX;
  std::int64_t max_delta = INT64_MIN;
  std::size_t at = 0;
  for (std::size_t index = 0; index < count; ++index) {
    SkimmedRecord record = skim_record(plain, at, index, limits);
    if (record.end == 0) [[unlikely]] {
      record = read_unusual_record(plain, at, index, limits);
      if (record.end == 0) return std::nullopt;
    }
    at = record.end;
    min_delta = std::min(min_delta, record.timestamp_delta);
    max_delta = std::max(max_delta, record.timestamp_delta);
  }
  if (at != plain.size()) return std::nullopt;

  // Without wrapping, the accepted timestamps form one interval, so it is enough to check the two extremes.
  const std::int64_t base = header.base_timestamp.value;
  const std::int64_t now = rules.now.value;
  if (!is_far_from_overflow(base) || !is_far_from_overflow(now) || !is_far_from_overflow(min_delta) ||
      !is_far_from_overflow(max_delta))
    return std::nullopt;
  if (rules.timestamp_type == TimestampType::create_time &&
      (now - (base + min_delta) > rules.timestamp_before_max.value ||
       (base + max_delta) - now > rules.timestamp_after_max.value))
    return std::nullopt;
  return TimestampMs{std::max(base + max_delta, kNoTimestamp.value)};
}

}  // namespace cordwood::record::validation_detail
