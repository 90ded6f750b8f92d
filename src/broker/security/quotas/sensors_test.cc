#include "broker/security/quotas/sensors.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

namespace cordwood::broker::sensors_test {
namespace {

class QuotaSensorsTest : public testing::Test {
 protected:
  static constexpr DurationMs kMaxIdle{3'600'000};

  // Takes tokens from a bucket that practically never refills. Returns whether it is overdrawn.
  bool take(std::string_view user, std::string_view client_id, double tokens) {
    constexpr double kPerSecond = 1e-9;
    return sensors.update({QuotaType::controller_mutation, kPerSecond, user, client_id},
                          [&](QuotaSensor& sensor, MonotonicNs now) {
                            sensor.bucket.take({}, kPerSecond, tokens, now);
                            return sensor.bucket.debt({}, kPerSecond, now).has_value();
                          });
  }

  ManualClock clock;
  metrics::Registry registry;
  QuotaSensors sensors{kMaxIdle, clock, registry};
};

TEST_F(QuotaSensorsTest, IdleSensorsExpireAndBusyOnesStay) {
  take("", "vanished", 1);
  take("", "busy", 1);
  clock.advance({kMaxIdle.value - 1000});
  for (std::size_t sweep = 0; sweep <= QuotaSensors::kShardCount; ++sweep) {
    EXPECT_TRUE(take("", "busy", 0));
    clock.advance({1000});
  }
  EXPECT_FALSE(take("", "vanished", 0));
}

TEST_F(QuotaSensorsTest, InventedClientIdsEvictEachOtherButNoUser) {
  const std::string padding(32'000, 'x');
  take("alice", "", 1);
  take("alice", "first", 1);
  // Three times the capacity of the shards for client ids.
  const std::size_t count = 3 * QuotaSensors::kShardCount / 2 * QuotaSensors::kMaxShardBytes / padding.size();
  for (std::size_t i = 0; i < count; ++i) take("alice", std::to_string(i) + padding, 1);
  EXPECT_FALSE(take("alice", "first", 0));
  EXPECT_TRUE(take("alice", std::to_string(count - 1) + padding, 0));
  EXPECT_TRUE(take("alice", "", 0));
}

TEST_F(QuotaSensorsTest, ThreadsLoseNoAmount) {
  constexpr int kThreads = 4;
  constexpr int kAmounts = 1000;
  const AppliedQuota quota{QuotaType::produce, 1, "alice", ""};
  const auto add = [&](QuotaSensor& sensor, MonotonicNs now) {
    sensor.rate.record({}, 1, now);
    return sensor.rate.pause({}, 1, now);
  };
  {
    std::vector<std::jthread> threads;
    threads.reserve(kThreads);
    for (int t = 0; t < kThreads; ++t) {
      threads.emplace_back([&] {
        for (int i = 0; i < kAmounts; ++i) sensors.update(quota, add);
      });
    }
  }
  EXPECT_EQ(sensors.update(quota, add).value, (kThreads * kAmounts + 1 - 10) * 1000);
}

}  // namespace
}  // namespace cordwood::broker::sensors_test
