#include "base/crc32c.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace cordwood::crc32c_test {
namespace {

// The definition of both checksums, one bit at a time.
std::uint32_t extend(std::uint32_t checksum, std::byte byte, std::uint32_t polynomial) {
  std::uint32_t state = ~checksum ^ std::to_integer<std::uint32_t>(byte);
  for (int bit = 0; bit < 8; ++bit) state = (state >> 1) ^ ((state & 1) != 0 ? polynomial : 0);
  return ~state;
}

TEST(Checksums, MatchTheirDefinitionAtEveryBlockBoundary) {
  ByteVector bytes(26'000);
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<std::byte>((i * 2'654'435'761U) >> 13);
  for (const std::size_t misalignment : {0, 3}) {
    const BytesView all = BytesView(bytes).subspan(misalignment);
    std::uint32_t castagnoli = 0;
    std::uint32_t ieee = 0;
    for (std::size_t size = 0; size < all.size(); ++size) {
      if (size < 1'600 || (size + 1) % 256 < 3) {
        const BytesView part = all.first(size);
        ASSERT_EQ(crc32c(part), castagnoli) << size;
        ASSERT_EQ(crc32c(part.subspan(size / 3), crc32c(part.first(size / 3))), castagnoli) << size;
        ASSERT_EQ(crc32_ieee(part), ieee) << size;
      }
      castagnoli = extend(castagnoli, all[size], 0x82f63b78);
      ieee = extend(ieee, all[size], 0xedb88320);
    }
  }
}

}  // namespace
}  // namespace cordwood::crc32c_test
