#include "storage/full_disk.h"

#include <gtest/gtest.h>

#include <thread>

namespace cordwood::storage::full_disk_test {
namespace {

TEST(Headroom, RunsOutAtTheExactByteAfterAppendsOnSeveralThreads) {
  Headroom headroom;
  headroom.set(ByteCount{GiB});
  EXPECT_TRUE(headroom.take(ByteCount{MiB}));
  std::jthread([&] { EXPECT_TRUE(headroom.take(ByteCount{MiB})); }).join();
  for (int taken = 2; taken < 1024; ++taken) ASSERT_TRUE(headroom.take(ByteCount{MiB})) << taken;
  EXPECT_FALSE(headroom.take(ByteCount{1}));
}

TEST(Headroom, ANewMeasurementIncludesEarlierAppends) {
  Headroom headroom;
  headroom.set(ByteCount{GiB});
  EXPECT_TRUE(headroom.take(ByteCount{MiB}));
  headroom.set(ByteCount{100});
  EXPECT_TRUE(headroom.take(ByteCount{100}));
  EXPECT_FALSE(headroom.take(ByteCount{1}));
}

}  // namespace
}  // namespace cordwood::storage::full_disk_test
