#include "cli/cluster/replica_survey.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace cordwood::cli::replica_survey_test {
namespace {

SurveyedReplica online(std::int32_t epoch, std::int64_t end) {
  return {.is_reachable = true, .log = LogReach{epoch, end}};
}
SurveyedReplica repairing(std::int32_t epoch, std::int64_t end) {
  return {.is_reachable = true, .is_offline = true, .accepts_loss = true, .log = LogReach{epoch, end}};
}

// The brokers are numbered from 1.
std::string choice_among(std::vector<SurveyedReplica> replicas) {
  std::int32_t broker = 0;
  for (SurveyedReplica& replica : replicas) replica.broker = ++broker;
  const ReplicaChoice choice = choose_replica(replicas);
  if (choice.awaited != nullptr) return fmt::format("wait for {}", choice.awaited->broker);
  return choice.best != nullptr ? fmt::format("elect {}", choice.best->broker) : "none";
}

TEST(ChooseReplica, TheLastEpochGoesBeforeTheLogEnd) {
  EXPECT_EQ(choice_among({online(1, 50), online(2, 10), online(2, 11)}), "elect 3");
  EXPECT_EQ(choice_among({online(-1, 0), online(0, 1), online(0, 1)}), "elect 2");
}

TEST(ChooseReplica, StoppedBrokersAndFailedDisksAreGivenUp) {
  const SurveyedReplica stopped{.is_offline = true};
  const SurveyedReplica failed_disk{.is_reachable = true, .is_offline = true};
  EXPECT_EQ(choice_among({stopped, failed_disk, online(0, 1)}), "elect 3");
  EXPECT_EQ(choice_among({stopped, failed_disk}), "none");
}

TEST(ChooseReplica, AWorseReplicaDoesNotPassOneThatIsRepairing) {
  EXPECT_EQ(choice_among({online(1, 5), repairing(1, 6)}), "wait for 2");
  EXPECT_EQ(choice_among({repairing(1, 6)}), "wait for 1");
  EXPECT_EQ(choice_among({repairing(1, 5), online(1, 5)}), "elect 2");
  EXPECT_EQ(choice_among({online(1, 5), {.is_reachable = true, .is_offline = true, .accepts_loss = true}}),
            "wait for 2");
}

TEST(ChooseReplica, AnOnlineReplicaThatCannotBeReadIsNotGivenUp) {
  EXPECT_EQ(choice_among({online(1, 5), {}}), "wait for 2");
}

}  // namespace
}  // namespace cordwood::cli::replica_survey_test
