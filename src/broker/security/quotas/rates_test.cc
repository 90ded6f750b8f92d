#include "broker/security/quotas/rates.h"

#include <gtest/gtest.h>

#include "base/clock.h"

namespace cordwood::broker::rates_test {
namespace {

constexpr double kBytesPerSecond = 10'000;

class SampledRateTest : public testing::Test {
 protected:
  std::int64_t record(double bytes) {
    rate.record(windows, bytes, clock.monotonic());
    return rate.pause(windows, kBytesPerSecond, clock.monotonic()).value;
  }

  ManualClock clock;
  QuotaWindows windows;
  SampledRate rate;
};

// These are the figures of Kafka 4.4.0, for requests with 120 bytes of overhead.
TEST_F(SampledRateTest, NewClientHasTenSecondsFreeAndNoCap) {
  for (const auto& [bytes, pause_ms] :
       {std::pair{90'120, 0}, {100'000, 0}, {100'070, 7}, {130'120, 3012}, {200'120, 10'012}, {900'120, 80'012}}) {
    rate = {};
    EXPECT_EQ(record(bytes), pause_ms) << bytes;
  }
}

TEST_F(SampledRateTest, OnlyTheWindowInProgressAddsToTheCredit) {
  EXPECT_EQ(record(130'000), 3000);
  clock.advance({400});
  EXPECT_EQ(record(0), 2600);
  clock.advance({2600});
  EXPECT_EQ(record(0), 3000);
}

TEST_F(SampledRateTest, WindowIsForgottenElevenSecondsAfterItsLastAmount) {
  record(100'000);
  clock.advance({900});
  record(100'000);
  clock.advance({10'999});
  EXPECT_EQ(record(0), 20'000 - 11'899);
  clock.advance({1});
  EXPECT_EQ(record(0), 0);
}

TEST_F(SampledRateTest, ClientThatObeysItsPausesGetsItsQuota) {
  constexpr double kRequestBytes = 1000;
  constexpr std::int64_t kSeconds = 1000;
  const MonotonicNs end = clock.monotonic() + to_ns(DurationMs{kSeconds * 1000});
  double sent = 0;
  for (; clock.monotonic() < end; sent += kRequestBytes) clock.advance({record(kRequestBytes) + 1});
  EXPECT_NEAR(sent / kSeconds, kBytesPerSecond, kBytesPerSecond / 10);
}

TEST_F(SampledRateTest, ExtremeSettingsGiveAPauseThatFitsAResponse) {
  windows = {1, DurationMs{1000}};
  EXPECT_EQ(record(20), 1);
  EXPECT_EQ(rate.pause(windows, 1e-320, clock.monotonic()).value, INT32_MAX);
  windows = {INT32_MAX, DurationMs{std::int64_t{INT32_MAX} * 1000}};
  EXPECT_EQ(record(1e15), 0);
}

TEST(TokenBucket, StartsFullAndRefillsUpToItsBurst) {
  constexpr double kPerSecond = 2;
  ManualClock clock;
  const QuotaWindows windows;
  TokenBucket bucket;
  const auto take = [&](double tokens) {
    bucket.take(windows, kPerSecond, tokens, clock.monotonic());
    return bucket.debt(windows, kPerSecond, clock.monotonic());
  };
  EXPECT_EQ(take(22), std::nullopt);
  EXPECT_EQ(take(8), DurationMs{4000});
  clock.advance({3500});
  EXPECT_EQ(take(0), DurationMs{500});
  clock.advance({3'600'000});
  EXPECT_EQ(take(23), DurationMs{500});
}

}  // namespace
}  // namespace cordwood::broker::rates_test
