#include "broker/groups/streams/assignment/sticky_assignor.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "broker/groups/streams/tasks_testing.h"

namespace cordwood::broker::groups::streams::sticky_assignor_test {
namespace {

struct Thread {
  std::string process_id;
  Tasks tasks;
  TaskMap<std::int64_t> offsets;
};
using Threads = std::map<std::string, Thread>;

void rebalance(Threads& threads, const std::vector<AssignorSubtopology>& subtopologies, std::int32_t replicas) {
  std::vector<AssignorMember> members;
  for (const auto& [id, thread] : threads) members.push_back({id, thread.process_id, &thread.tasks, &thread.offsets});
  const std::vector<Tasks> targets = assign_sticky(members, subtopologies, replicas);
  std::size_t index = 0;
  for (auto& [id, thread] : threads) thread.tasks = targets.at(index++);
}

// Members m0, m1, ... join one by one, on three processes. The targets are those of Kafka 4.4.0.
TEST(StickyTaskAssignorTest, EqualsKafka) {
  const std::vector<std::vector<std::string>> rounds{
      {"a0_0 a0_1 a0_2 a1_0 a1_1 a1_2"},
      {"a0_0 a0_1 a1_0 s0_2 s1_1 s1_2", "a0_2 a1_1 a1_2 s0_0 s0_1 s1_0"},
      {"a0_0 a1_0 s0_2 s1_1", "a0_2 a1_1 s0_1 s1_2", "a0_1 a1_2 s0_0 s1_0"},
      {"a0_0 a1_0 s0_2", "a0_2 a1_1 s0_1", "a0_1 s0_0 s1_0 s1_2", "a1_2 s1_1"},
      {"a0_0 a1_0 s0_2", "a1_1 s0_1", "a0_1 s1_0 s1_2", "a1_2 s1_1", "a0_2 s0_0"},
      {"a0_0 s0_2 s1_0", "a1_1 s0_1", "a0_1 s1_2", "a1_2 s1_1", "a0_2 s0_0", "a1_0"},
  };
  Threads threads;
  for (const std::vector<std::string>& expected : rounds) {
    const std::size_t joining = threads.size();
    threads["m" + std::to_string(joining)].process_id = "p" + std::to_string(joining % 3);
    rebalance(threads, {{"0", 3, true}, {"1", 3, true}}, 1);
    std::size_t index = 0;
    for (const auto& [id, thread] : threads) EXPECT_EQ(thread.tasks, parse_tasks(expected[index++])) << id;
  }
}

TEST(StickyTaskAssignorTest, PrefersStandbysAndThenTheMostRecentState) {
  Threads threads{{"a", {"pa"}}, {"b", {"pb"}}, {"c", {"pc"}}};
  threads["a"].offsets.add({"0", 0}) = 10;
  threads["b"].offsets.add({"0", 0}) = 20;
  threads["a"].offsets.add({"0", 1}) = 99;
  threads["c"].tasks = parse_tasks("s0_1");
  rebalance(threads, {{"0", 2, true}}, 0);
  EXPECT_EQ(threads["b"].tasks, parse_tasks("a0_0"));
  EXPECT_EQ(threads["c"].tasks, parse_tasks("a0_1"));
}

void check_placement(const Threads& threads, const std::vector<AssignorSubtopology>& subtopologies,
                     std::size_t replicas) {
  std::set<std::string> processes;
  for (const auto& [id, thread] : threads) processes.insert(thread.process_id);
  for (const AssignorSubtopology& subtopology : subtopologies) {
    for (std::int32_t partition = 0; partition < subtopology.task_count; ++partition) {
      std::size_t owners = 0;
      std::size_t standbys = 0;
      std::set<std::string> holders;
      for (const auto& [id, thread] : threads) {
        const bool is_active = thread.tasks.active.contains({subtopology.id, partition});
        const bool is_standby = thread.tasks.standby.contains({subtopology.id, partition});
        owners += is_active ? 1 : 0;
        standbys += is_standby ? 1 : 0;
        if (is_active || is_standby) holders.insert(thread.process_id);
      }
      ASSERT_EQ(owners, 1u);
      ASSERT_EQ(standbys, subtopology.is_stateful ? std::min(replicas, processes.size() - 1) : 0);
      ASSERT_EQ(holders.size(), owners + standbys) << "a process has a task twice";
    }
  }
}

TEST(StickyTaskAssignorTest, PlacesEveryTaskEvenlyAndMovesFew) {
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    SeededRandom random(seed);
    std::vector<AssignorSubtopology> subtopologies;
    std::size_t task_count = 0;
    for (const char* id : {"0", "1", "2"}) {
      subtopologies.push_back({id, static_cast<std::int32_t>(1 + random.below(8)), random.below(3) != 0});
      task_count += static_cast<std::size_t>(subtopologies.back().task_count);
    }
    const std::size_t replicas = random.below(3);
    Threads threads;
    for (int round = 0; round < 8; ++round) {
      std::erase_if(threads, [&](const auto&) { return random.below(5) == 0; });
      threads["m" + std::to_string(round)].process_id = "p" + std::to_string(random.below(4));
      const Threads before = threads;
      rebalance(threads, subtopologies, static_cast<std::int32_t>(replicas));
      ASSERT_NO_FATAL_FAILURE(check_placement(threads, subtopologies, replicas));
      for (const auto& [id, thread] : threads) {
        const std::vector<TaskId> active = thread.tasks.active.ids();
        const TaskSet& previous = before.at(id).tasks.active;
        const auto kept = std::ranges::count_if(active, [&](TaskId task) { return previous.contains(task); });
        EXPECT_LE(active.size(), (task_count + threads.size() - 1) / threads.size()) << id << " is overloaded";
        EXPECT_GE(static_cast<std::size_t>(kept), std::min(previous.ids().size(), task_count / threads.size())) << id;
      }
    }
  }
}

}  // namespace
}  // namespace cordwood::broker::groups::streams::sticky_assignor_test
