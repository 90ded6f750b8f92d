#include "server/control/replica_progress.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <utility>
#include <vector>

namespace cordwood::server::replica_progress_test {
namespace {

using Cases = std::vector<std::pair<std::vector<ReplicaProgress>, std::string>>;

ReplicaProgress follower(std::int64_t high_watermark, std::int64_t end, std::int64_t start = 0) {
  return {.broker = {2}, .log_start = {start}, .high_watermark = {high_watermark}, .log_end = {end}};
}

ReplicaProgress leader(std::int64_t high_watermark, std::int64_t end, std::int64_t start = 0) {
  return {.broker = {1}, .is_leader = true, .log_start = {start}, .high_watermark = {high_watermark}, .log_end = {end}};
}

ReplicaProgress below_min_isr(ReplicaProgress replica) {
  replica.can_commit = false;
  return replica;
}

TEST(ReplicaProgress, ATaskWaitsUntilEveryReplicaHasCommittedTheRecords) {
  const Cases cases = {
      {{leader(10, 10), follower(10, 10)}, "ready"},
      {{leader(11, 14), follower(10, 12)}, "ready"},
      {{leader(8, 8), follower(8, 8)}, "ready"},
      {{below_min_isr(leader(7, 10)), follower(7, 10)}, "ready"},
      {{leader(9, 10)}, "broker 1 has not reached offset 10"},
      {{leader(10, 10), follower(9, 10)}, "broker 2 has not reached offset 10"},
      {{below_min_isr(leader(7, 10)), follower(7, 9)}, "broker 2 has not reached offset 10"},
      {{below_min_isr(leader(7, 10)), follower(6, 10)}, "its high watermark 6"},
      {{leader(10, 10), {.broker = {3}, .is_open = false}}, "broker 3 is recovering"},
      {{follower(10, 10)}, "no leader"},
  };
  for (const auto& [replicas, expected] : cases) {
    EXPECT_THAT(missing_records(replicas, Offset{10}).value_or("ready"), testing::HasSubstr(expected));
  }
}

TEST(ReplicaProgress, RetentionWaitsUntilNoFollowerStartsBeforeTheLeader) {
  const Cases cases = {
      {{leader(10, 10, 5), follower(10, 10, 5)}, "ready"},
      {{leader(10, 10, 5), follower(10, 10, 6)}, "ready"},
      {{leader(10, 10, 5), {.broker = {3}, .is_open = false}}, "ready"},
      {{leader(10, 10, 5), follower(10, 10, 4)}, "starts at offset 4 on broker 2"},
  };
  for (const auto& [replicas, expected] : cases) {
    EXPECT_THAT(missing_log_start(replicas).value_or("ready"), testing::HasSubstr(expected));
  }
}

}  // namespace
}  // namespace cordwood::server::replica_progress_test
