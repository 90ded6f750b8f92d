#include "base/xxh3.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <utility>

namespace cordwood::xxh3_test {
namespace {

// The expected values are those of libxxhash 0.8.1. The sizes lie on both sides of each change of algorithm.
TEST(Xxh3Test, MatchesTheReferenceImplementation) {
  const std::pair<std::size_t, std::uint64_t> cases[] = {
      {0, 0x2d06800538d394c2},   {1, 0x13e608bc156defed},    {3, 0xa9088dda485b481c},    {4, 0x6d9253b16c8b1ed3},
      {8, 0x60539db630471163},   {9, 0xfeff668361d723a8},    {16, 0xb8c859b0f030b585},   {17, 0x714a04408e79b80f},
      {32, 0x19ff4ee1d6ba1a55},  {33, 0x3e44983ad21679c8},   {65, 0x829218de4d798646},   {97, 0x1daa83271a8e7b7c},
      {128, 0x67425a03650261bf}, {129, 0xc664bf3311c6abc4},  {160, 0xd70dea8de694b883},  {240, 0x64556dc6b462a6cf},
      {241, 0x8beadd3a8874fe17}, {1024, 0x9b81661c641c72b1}, {1025, 0x806c2072ed713576}, {3000, 0xc89178bb873c6b3d}};
  for (const auto& [size, expected] : cases) {
    ByteVector input;
    for (std::size_t i = 0; i < size; ++i) input.push_back(static_cast<std::byte>(i * 7 + 3));
    EXPECT_EQ(xxh3_64(input), expected) << size << " bytes";
  }
}

}  // namespace
}  // namespace cordwood::xxh3_test
