#include "batches.h"

#include <bit>
#include <utility>

#include "../../records.h"
#include "base/clock.h"
#include "base/crc32c.h"
#include "record/batch.h"

namespace cordwood::bench {

PreparedBatch::PreparedBatch(ByteVector batch) : bytes_(std::move(batch)) {
  const BytesView payload = BytesView(bytes_).subspan(record::kHeaderSize);
  records_crc_ = crc32c(payload);
  for (std::size_t bit = 0; bit < flips_.size(); ++bit) flips_[bit] = crc32c(payload, 1U << bit) ^ records_crc_;
}

std::int32_t PreparedBatch::records() const {
  return record::BatchView(bytes_).record_count();
}

void PreparedBatch::write(ProducerIdentity producer, std::int32_t base_sequence, ByteWriter& out) const {
  out.bytes(bytes_);
  const MutableBytesView header = out.mutable_view().last(size()).first(record::kHeaderSize);
  store_be(header, record::kProducerId, producer.id);
  store_be(header, record::kProducerEpoch, producer.epoch);
  store_be(header, record::kBaseSequence, base_sequence);
  std::uint32_t crc = records_crc_;
  for (std::uint32_t bits = crc32c(header.subspan(record::kAttributes)); bits != 0; bits &= bits - 1) {
    crc ^= flips_[static_cast<std::size_t>(std::countr_zero(bits))];
  }
  store_be(header, record::kCrc, crc);
}

std::vector<PreparedBatch> prepare_batches(const Options& options) {
  constexpr std::size_t kMinBatches = 8;
  constexpr std::size_t kMinBytes = 256 << 10;
  SeededRandom random(1);
  const TimestampMs now = SystemClock().now();
  std::vector<PreparedBatch> batches;
  for (std::size_t bytes = 0; bytes < kMinBytes || batches.size() < kMinBatches; bytes += batches.back().size()) {
    batches.emplace_back(
        make_batch(random, options.records_per_batch, static_cast<std::size_t>(options.record_bytes), now));
  }
  return batches;
}

}  // namespace cordwood::bench
