#include "broker/cluster/membership.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cordwood::broker::membership_test {
namespace {

using protocol::ErrorCode;
using Ending = Membership::Ending;
using Phase = Membership::Phase;

constexpr Uuid kDisk{7, 7};
constexpr std::int64_t kCleanEpoch = 40;
constexpr std::int64_t kEpoch = 50;

MonotonicNs at(std::int64_t ms) {
  return MonotonicNs{0} + to_ns({ms});
}

class MembershipTest : public testing::Test {
 protected:
  Membership::Registration registration(std::int64_t ms) {
    return std::get<Membership::Registration>(membership_.take_request(at(ms)).value());
  }
  Membership::Heartbeat heartbeat(std::int64_t ms) {
    return std::get<Membership::Heartbeat>(membership_.take_request(at(ms)).value());
  }
  Membership::Heartbeat acknowledged_heartbeat(std::int64_t ms) {
    Membership::Heartbeat sent = heartbeat(ms);
    membership_.on_heartbeat(ErrorCode::NONE, false, at(ms));
    return sent;
  }
  void join() {
    registration(0);
    membership_.on_registration(ErrorCode::NONE, kEpoch, at(0));
    membership_.allow_unfencing();
    acknowledged_heartbeat(0);
  }

  Membership membership_{Config{}, kCleanEpoch, at(0)};
};

TEST_F(MembershipTest, StaysFencedUntilAllowedAndThenAsksAtOnce) {
  EXPECT_EQ(registration(0).previous_broker_epoch, kCleanEpoch);
  membership_.on_registration(ErrorCode::NONE, kEpoch, at(0));
  EXPECT_TRUE(acknowledged_heartbeat(0).want_fence);
  EXPECT_EQ(membership_.wake_time(), at(2'000));
  EXPECT_FALSE(membership_.take_request(at(10)));
  membership_.allow_unfencing();
  const Membership::Heartbeat asking = heartbeat(10);
  EXPECT_FALSE(asking.want_fence);
  EXPECT_EQ(asking.broker_epoch, kEpoch);
}

TEST_F(MembershipTest, AHurryDuringAHeartbeatIsNotLost) {
  join();
  heartbeat(2'000);
  membership_.hurry();
  EXPECT_FALSE(membership_.take_request(at(2'001)));
  membership_.on_heartbeat(ErrorCode::NONE, false, at(2'002));
  acknowledged_heartbeat(2'002);
  EXPECT_FALSE(membership_.take_request(at(2'003)));
}

TEST_F(MembershipTest, RepeatsADuplicateRegistrationUntilTheTimeout) {
  registration(0);
  membership_.on_registration(ErrorCode::DUPLICATE_BROKER_REGISTRATION, -1, at(0));
  EXPECT_EQ(membership_.wake_time(), at(100));
  EXPECT_EQ(registration(100).previous_broker_epoch, kCleanEpoch);
  membership_.on_registration(ErrorCode::DUPLICATE_BROKER_REGISTRATION, -1, at(60'000));
  EXPECT_EQ(membership_.phase(), Phase::ended);
  EXPECT_EQ(membership_.ending(), Ending::not_registered);
}

TEST_F(MembershipTest, RegistersAgainAsUncleanAndOutwaitsAMissingController) {
  join();
  heartbeat(2'000);
  membership_.on_heartbeat(ErrorCode::STALE_BROKER_EPOCH, false, at(2'000));
  EXPECT_EQ(registration(2'100).previous_broker_epoch, -1);
  membership_.on_registration(std::nullopt, -1, at(600'000));
  registration(600'100);
  membership_.on_registration(ErrorCode::NONE, kEpoch + 1, at(600'100));
  EXPECT_EQ(heartbeat(600'100).broker_epoch, kEpoch + 1);
}

TEST_F(MembershipTest, AHandOverEndsOnlyWithTheResponseToItsOwnHeartbeat) {
  join();
  heartbeat(2'000);
  membership_.hand_over(at(2'000));
  membership_.on_heartbeat(ErrorCode::NONE, true, at(2'001));
  EXPECT_TRUE(heartbeat(2'001).want_shut_down);
  membership_.on_heartbeat(ErrorCode::NONE, true, at(2'002));
  EXPECT_EQ(membership_.phase(), Phase::ended);
  EXPECT_EQ(membership_.ending(), Ending::stopped);
}

TEST_F(MembershipTest, AHandOverThatIsNeverConfirmedTimesOut) {
  join();
  membership_.hand_over(at(0));
  for (std::int64_t ms = 0; ms < 16'000; ms += 50) acknowledged_heartbeat(ms);
  EXPECT_FALSE(membership_.take_request(at(16'000)));
  EXPECT_EQ(membership_.ending(), Ending::hand_over_timed_out);
}

TEST_F(MembershipTest, AFailedDirectoryIsOverdueUnlessAHeartbeatThatNamedItSucceeded) {
  join();
  heartbeat(2'000);
  membership_.directory_failed(kDisk, at(2'000));
  membership_.on_heartbeat(ErrorCode::NONE, false, at(2'001));
  EXPECT_THAT(heartbeat(2'001).offline_directories, testing::ElementsAre(kDisk));
  EXPECT_EQ(membership_.take_overdue_directory(at(31'999)), std::nullopt);
  Membership unanswered = membership_;
  EXPECT_EQ(unanswered.take_overdue_directory(at(32'000)), kDisk);
  membership_.on_heartbeat(ErrorCode::NONE, false, at(31'999));
  EXPECT_EQ(membership_.take_overdue_directory(at(32'000)), std::nullopt);
  EXPECT_THAT(heartbeat(34'000).offline_directories, testing::ElementsAre(kDisk));
}

}  // namespace
}  // namespace cordwood::broker::membership_test
