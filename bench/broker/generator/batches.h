// The batches that all producers of a load take in turn.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "options.h"

namespace cordwood::bench {

// The result of InitProducerId.
struct ProducerIdentity {
  std::int64_t id = 0;
  std::int16_t epoch = 0;
};

// A batch that any producer can send with any sequence number, without reading the records again for the checksum.
//
// Thread safety: immutable.
class PreparedBatch {
 public:
  explicit PreparedBatch(ByteVector batch);

  std::size_t size() const { return bytes_.size(); }
  std::int32_t records() const;
  // Appends a copy with these producer fields and a valid checksum.
  void write(ProducerIdentity producer, std::int32_t base_sequence, ByteWriter& out) const;

 private:
  ByteVector bytes_;
  // A CRC is linear. The batch's checksum is `records_crc_`, XORed with `flips_[n]` for each bit n that is set in the
  // checksum of the header alone.
  std::uint32_t records_crc_ = 0;
  std::array<std::uint32_t, 32> flips_{};
};

// Returns enough different batches that a processor cannot learn the sizes of their records.
std::vector<PreparedBatch> prepare_batches(const Options& options);

}  // namespace cordwood::bench
