#include "broker/groups/streams/assignment/reconciliation.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/groups/streams/tasks_testing.h"

namespace cordwood::broker::groups::streams::reconciliation_test {
namespace {

constexpr std::int32_t kOldEpoch = 5;
constexpr std::int32_t kTargetEpoch = 9;

void add_member(Group& group, const std::string& id, const std::string& process_id, const std::string& assigned) {
  CurrentAssignment current{kOldEpoch, 4, MemberState::stable, parse_tasks(assigned), {}, {}};
  for (const TaskId task : current.assigned.active.ids()) current.assignment_epochs.add(task) = 3;
  group.apply(MetadataChange{id, MemberMetadata{.process_id = process_id}});
  group.apply(CurrentChange{id, current});
  group.apply(AssignmentEpochChange{AssignmentEpoch{kTargetEpoch, 0}});
}

TEST(StreamsReconciliationTest, TakesOneStep) {
  using enum MemberState;
  struct Case {
    const char* name;
    std::string assigned, target, on_same_process, on_other_process;
    MemberState state;
    std::string next_assigned, next_revoking;
  };
  const std::vector<Case> cases{
      {"free tasks", "a0_0", "a0_0 a0_1 s0_2", "", "", stable, "a0_0 a0_1 s0_2", ""},
      {"revocation comes first", "a0_0 s0_1", "a0_2", "", "", unrevoked_tasks, "", "a0_0 s0_1"},
      {"active elsewhere", "", "a0_0 a0_1", "", "a0_0", unreleased_tasks, "a0_1", ""},
      {"standby of another process's task", "", "s0_0", "", "a0_0", stable, "s0_0", ""},
      {"active on a sibling thread", "", "s0_0 w0_1", "a0_0 a0_1", "", unreleased_tasks, "", ""},
      {"standby on a sibling thread", "", "a0_0 s0_1 w0_2", "s0_0 s0_1 s0_2", "", unreleased_tasks, "", ""},
      {"promotion", "s0_0 w0_1", "a0_0 a0_1", "", "", stable, "a0_0 a0_1", ""},
      {"promotion waits as a standby", "s0_0", "a0_0", "", "a0_0", unreleased_tasks, "s0_0", ""},
      {"promotion waits for a revocation", "s0_0 a0_1", "a0_0", "", "", unrevoked_tasks, "s0_0", "a0_1"},
      {"demotion", "a0_0", "s0_0", "", "", unrevoked_tasks, "s0_0", "a0_0"},
      {"no demotion to warm-up", "a0_0", "w0_0", "", "", unrevoked_tasks, "", "a0_0"},
      {"standby and warm-up swap", "s0_0 w0_1", "w0_0 s0_1", "", "", stable, "w0_0 s0_1", ""},
  };
  for (const Case& row : cases) {
    SCOPED_TRACE(row.name);
    Group group;
    add_member(group, "m", "here", row.assigned);
    add_member(group, "sibling", "here", row.on_same_process);
    add_member(group, "other", "there", row.on_other_process);
    group.apply(TargetChange{"m", parse_tasks(row.target)});
    const CurrentAssignment next = reconcile(group, *group.find_member("m"), parse_tasks(row.assigned)).value();
    EXPECT_EQ(next.state, row.state);
    EXPECT_EQ(next.epoch, row.state == unrevoked_tasks ? kOldEpoch : kTargetEpoch);
    EXPECT_EQ(next.previous_epoch, kOldEpoch);
    EXPECT_EQ(next.assigned, parse_tasks(row.next_assigned));
    EXPECT_EQ(next.revoking, parse_tasks(row.next_revoking));
  }
}

TEST(StreamsReconciliationTest, WaitsUntilARevocationIsConfirmed) {
  Group group;
  add_member(group, "m", "here", "a0_0 a0_1");
  group.apply(TargetChange{"m", parse_tasks("a0_0 a0_2")});
  const Member& member = *group.find_member("m");
  group.apply(CurrentChange{"m", reconcile(group, member, std::nullopt)});
  EXPECT_FALSE(reconcile(group, member, std::nullopt));
  EXPECT_FALSE(reconcile(group, member, parse_tasks("a0_0 a0_1")));

  const CurrentAssignment next = reconcile(group, member, parse_tasks("a0_0")).value();
  EXPECT_EQ(next.assigned, parse_tasks("a0_0 a0_2"));
  EXPECT_EQ(*next.assignment_epochs.find({"0", 0}), 3);
  EXPECT_EQ(*next.assignment_epochs.find({"0", 2}), kTargetEpoch);
  EXPECT_FALSE(next.assignment_epochs.contains({"0", 1}));
}

}  // namespace
}  // namespace cordwood::broker::groups::streams::reconciliation_test
