// The records that the benchmarks produce. Like those of an application, they have keys, vary in size, and most have
// headers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/bytes.h"
#include "base/random.h"
#include "record/builder.h"

namespace cordwood::bench {

// A value has from half to one and a half times `mean_value_bytes`. The key, zero to two headers and the record's own
// fields add about 46 bytes on average.
inline ByteVector make_batch(Random& random, std::int64_t records, std::size_t mean_value_bytes, TimestampMs now) {
  constexpr std::int64_t kRecordsPerMs = 16;
  const auto random_bytes = [&](std::size_t size) {
    ByteVector bytes(size);
    for (std::byte& byte : bytes) byte = static_cast<std::byte>(random.next());
    return bytes;
  };
  record::BatchBuilder builder({});
  for (std::int64_t i = 0; i < records; ++i) {
    const ByteVector key = random_bytes(8 + random.below(15));
    const ByteVector value = random_bytes(mean_value_bytes / 2 + random.below(mean_value_bytes + 1));
    const ByteVector trace_id = random_bytes(16);
    const ByteVector type = random_bytes(4 + random.below(7));
    const record::HeaderToWrite headers[] = {{"trace-id", BytesView(trace_id)}, {"type", BytesView(type)}};
    builder.add({now.value + i / kRecordsPerMs}, BytesView(key), BytesView(value),
                std::span(headers).first(random.below(std::size(headers) + 1)));
  }
  return builder.build();
}

}  // namespace cordwood::bench
