// Group requests while the disk of one __consumer_offsets partition stalls.
//
// The test's thread is the event loop and runs the timers, so a test hangs if either of them waits for that disk.
#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "broker/groups/coordinator.h"

namespace cordwood::broker::groups::stalled_disk_test {
namespace {

using namespace protocol;

constexpr DurationMs kSessionTimeout{10'000};
constexpr const char* kStalledFiles = "__consumer_offsets-0/";

// Groups with even numbers are stored in the partition that stalls.
std::string group_id(int number) {
  return {static_cast<char>('b' + number)};
}

// Provides the timers, which have to outlive the broker.
struct ManualTimers {
  std::optional<ManualExecutor> timers;
};

class StalledGroupDiskTest : public ManualTimers, public testing::Test {
 public:
  void start(const std::map<std::string, std::string>& offsets_topic_configs) {
    ASSERT_EQ(partition_of(group_id(0), 2), PartitionId{0});
    ASSERT_EQ(partition_of(group_id(1), 2), PartitionId{1});
    broker.start_options.timer_executor = &timers.emplace(broker.clock());
    broker.use_io_threads();
    broker.create_topic("t");
    broker.create_topic(kOffsetsTopic, 2, offsets_topic_configs);
  }

  void advance(DurationMs by) {
    broker.advance(by);
    timers->run_ready();
  }

  Waiting<JoinGroupResponse> send_join(int group) {
    JoinGroupRequest request;
    request.group_id = group_id(group);
    request.group_instance_id = "instance";
    request.session_timeout_ms = static_cast<std::int32_t>(kSessionTimeout.value);
    request.rebalance_timeout_ms = 60'000;
    request.protocol_type = "consumer";
    request.protocols.emplace_back().name = "range";
    auto waiting = broker.send<JoinGroupResponse>(request, 9, broker.connect());
    advance({0});
    return waiting;
  }

  Waiting<SyncGroupResponse> send_sync(int group, const std::string& member_id) {
    const SyncGroupRequest request{.group_id = group_id(group), .generation_id = 1, .member_id = member_id};
    return broker.send<SyncGroupResponse>(request, 3, broker.connect());
  }

  // Returns the id of the group's only member.
  std::string make_stable(int group) {
    std::string member_id = send_join(group).get()->member_id;
    EXPECT_EQ(send_sync(group, member_id).get()->error_code, ErrorCode::NONE);
    return member_id;
  }

  Waiting<OffsetCommitResponse> send_commit(int group, std::int64_t offset) {
    OffsetCommitRequest request;
    request.group_id = group_id(group);
    request.generation_id_or_member_epoch = -1;
    request.topics.emplace_back().name = "t";
    request.topics.back().partitions.emplace_back().committed_offset = offset;
    return broker.send<OffsetCommitResponse>(request, 8, broker.connect());
  }

  static ErrorCode error_of(Waiting<OffsetCommitResponse> commit) {
    return commit.get()->topics.at(0).partitions.at(0).error_code;
  }

  ErrorCode heartbeat(int group, const std::string& member_id) {
    const HeartbeatRequest request{.group_id = group_id(group), .generation_id = 1, .member_id = member_id};
    return broker.call<HeartbeatResponse>(request, 4)->error_code;
  }

  std::string state_of(int group) {
    return broker.call<DescribeGroupsResponse>(DescribeGroupsRequest{.groups = {group_id(group)}}, 5)
        ->groups.at(0)
        .group_state;
  }

  std::int64_t committed(int group) {
    const auto response = broker.call<OffsetFetchResponse>(OffsetFetchRequest{.group_id = group_id(group)}, 7);
    return response->topics.empty() ? -1 : response->topics.front().partitions.at(0).committed_offset;
  }

  // Group 0 sends heartbeats, group 2 falls silent, and group 1 on the healthy disk goes through a whole life cycle.
  void expect_groups_to_carry_on(const std::string& member_of_group_0) {
    advance(kSessionTimeout - DurationMs{1});
    EXPECT_EQ(heartbeat(0, member_of_group_0), ErrorCode::NONE);
    EXPECT_EQ(state_of(2), "Stable");
    advance({1});
    EXPECT_EQ(state_of(2), "Empty");
    EXPECT_EQ(heartbeat(0, member_of_group_0), ErrorCode::NONE);

    EXPECT_EQ(error_of(send_commit(1, 5)), ErrorCode::NONE);
    const LeaveGroupRequest leave{.group_id = group_id(1), .member_id = make_stable(1)};
    EXPECT_EQ(broker.call<LeaveGroupResponse>(leave, 2)->error_code, ErrorCode::NONE);
    const DeleteGroupsRequest deletion{.groups_names = {group_id(1)}};
    EXPECT_EQ(broker.call<DeleteGroupsResponse>(deletion, 2)->results.at(0).error_code, ErrorCode::NONE);
  }

  TestBroker broker;
};

TEST_F(StalledGroupDiskTest, OnlyWritersWaitForAnFsync) {
  start({{"flush.messages", "1"}});
  const std::string alive = make_stable(0);
  make_stable(2);
  const std::string leaving = make_stable(4);
  const std::string leader = send_join(6).get()->member_id;
  ASSERT_EQ(error_of(send_commit(8, 1)), ErrorCode::NONE);
  ASSERT_EQ(error_of(send_commit(10, 1)), ErrorCode::NONE);

  broker.gate().stall(kStalledFiles);
  auto commit = send_commit(12, 42);
  broker.gate().wait_for_visitor();
  auto join = send_join(14);
  auto sync = send_sync(6, leader);
  auto leave = broker.send<LeaveGroupResponse>(LeaveGroupRequest{.group_id = group_id(4), .member_id = leaving}, 2,
                                               broker.connect());
  auto delete_group =
      broker.send<DeleteGroupsResponse>(DeleteGroupsRequest{.groups_names = {group_id(8)}}, 2, broker.connect());
  OffsetDeleteRequest offsets{.group_id = group_id(10)};
  offsets.topics.emplace_back().name = "t";
  offsets.topics.back().partitions.emplace_back();
  auto delete_offsets = broker.send<OffsetDeleteResponse>(offsets, 0, broker.connect());

  expect_groups_to_carry_on(alive);
  EXPECT_FALSE(commit.done());
  EXPECT_FALSE(join.done());
  EXPECT_FALSE(sync.done());
  EXPECT_FALSE(leave.done());
  EXPECT_FALSE(delete_group.done());
  EXPECT_FALSE(delete_offsets.done());

  broker.gate().resume();
  EXPECT_EQ(error_of(commit), ErrorCode::NONE);
  EXPECT_EQ(join.get()->error_code, ErrorCode::NONE);
  EXPECT_EQ(sync.get()->error_code, ErrorCode::NONE);
  EXPECT_EQ(leave.get()->error_code, ErrorCode::NONE);
  EXPECT_EQ(delete_group.get()->results.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(delete_offsets.get()->error_code, ErrorCode::NONE);

  broker.crash();
  EXPECT_EQ(committed(12), 42);
  EXPECT_EQ(state_of(14), "Empty");
  EXPECT_EQ(state_of(6), "Stable");
  EXPECT_EQ(state_of(4), "Empty");
  EXPECT_EQ(state_of(8), "Dead");
  EXPECT_EQ(committed(10), -1);
}

TEST_F(StalledGroupDiskTest, OnlyWritersWaitForASegmentRoll) {
  start({{"segment.ms", "1000"}});
  ASSERT_EQ(error_of(send_commit(4, 1)), ErrorCode::NONE);
  const std::string alive = make_stable(0);
  const std::string silent = make_stable(2);
  advance({2'000});
  EXPECT_EQ(heartbeat(0, alive), ErrorCode::NONE);
  EXPECT_EQ(heartbeat(2, silent), ErrorCode::NONE);

  broker.gate().close_gate(kStalledFiles);
  auto rolling = send_commit(4, 2);
  broker.gate().wait_for_visitor();
  auto queued = send_commit(4, 3);
  expect_groups_to_carry_on(alive);
  EXPECT_FALSE(rolling.done());
  EXPECT_FALSE(queued.done());

  broker.gate().open_gate();
  EXPECT_EQ(error_of(rolling), ErrorCode::NONE);
  EXPECT_EQ(error_of(queued), ErrorCode::NONE);
  broker.restart();
  EXPECT_EQ(committed(4), 3);
  EXPECT_EQ(state_of(2), "Empty");
}

TEST_F(StalledGroupDiskTest, OffsetExpiryDoesNotDelayOtherTimers) {
  start({{"flush.messages", "1"}});
  ASSERT_EQ(error_of(send_commit(0, 1)), ErrorCode::NONE);
  broker.gate().stall(kStalledFiles);
  advance({8LL * 24 * 3600 * 1000});
  broker.gate().wait_for_visitor();
  make_stable(1);
  advance(kSessionTimeout);
  EXPECT_EQ(state_of(1), "Empty");
  EXPECT_EQ(state_of(0), "Dead");
}

}  // namespace
}  // namespace cordwood::broker::groups::stalled_disk_test
