// Members of a streams group join, leave, crash and miss responses at random, while the broker restarts.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/random.h"
#include "broker/groups/streams/streams_group_testing.h"

namespace cordwood::broker::groups::streams::simulation_test {
namespace {

using protocol::ErrorCode;

class Application {
 public:
  explicit Application(std::uint64_t seed) : random_(seed) { broker_.create_topic("store", 4); }

  void take_random_step() {
    const std::string id = std::to_string(random_.below(kThreads));
    const std::uint64_t choice = random_.below(40);
    if (choice == 0) {
      const Group live = broker_.streams_group();
      broker_.restart();
      ASSERT_TRUE(broker_.streams_group() == live) << "the replay differs from the live state";
    } else if (choice < 3) {
      threads_.erase(id);
      broker_.heartbeat(id, -1);
    } else {
      heartbeat(id, /*loses_response=*/choice < 6);
    }
    check_exclusive_use();
  }

  void settle() {
    for (int round = 0; round < 8; ++round) {
      for (int thread = 0; thread < kThreads; ++thread) heartbeat(std::to_string(thread), false);
    }
    const Group group = broker_.streams_group();
    EXPECT_EQ(group.state(), State::stable);
    std::size_t active = 0;
    std::size_t standby = 0;
    for (const auto& [id, member] : group.members()) {
      EXPECT_EQ(threads_[id].tasks, member.target) << id;
      active += member.target.active.ids().size();
      standby += member.target.standby.ids().size();
    }
    EXPECT_EQ(active, 4u);
    EXPECT_EQ(standby, 4u);
  }

 private:
  static constexpr int kThreads = 5;

  struct Thread {
    std::int32_t epoch = 0;
    Tasks tasks;
  };

  static std::string process_of(const std::string& id) { return std::to_string(std::stoi(id) / 2); }

  // After a lost response, the thread drops its tasks and joins again.
  void heartbeat(const std::string& id, bool loses_response) {
    Thread& thread = threads_[id];
    HeartbeatRequest request = thread.epoch == 0 ? StreamsTestBroker::join_request(id)
                                                 : StreamsTestBroker::heartbeat_request(id, thread.epoch, thread.tasks);
    request.process_id = process_of(id);
    const HeartbeatResponse response = broker_.heartbeat(request);
    ASSERT_EQ(response.error_code, ErrorCode::NONE);
    thread = loses_response ? Thread() : Thread{response.member_epoch, tasks_of(response).value_or(thread.tasks)};
  }

  void check_exclusive_use() const {
    std::set<TaskId> running;
    std::set<std::pair<std::string, TaskId>> open_stores;
    for (const auto& [id, thread] : threads_) {
      for (const TaskId task : thread.tasks.active.ids()) ASSERT_TRUE(running.insert(task).second);
      for (const Role role : kRoles) {
        for (const TaskId task : (thread.tasks.*role).ids())
          ASSERT_TRUE(open_stores.emplace(process_of(id), task).second);
      }
    }
  }

  SeededRandom random_;
  StreamsTestBroker broker_{StreamsTestBroker::Settings{{"group.streams.num.standby.replicas", "1"}}};
  std::map<std::string, Thread> threads_;
};

TEST(StreamsSimulationTest, NoTaskRunsTwiceAndTheGroupSettles) {
  for (std::uint64_t seed = 0; seed < 3; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Application application(seed);
    for (int step = 0; step < 150; ++step) ASSERT_NO_FATAL_FAILURE(application.take_random_step());
    application.settle();
  }
}

}  // namespace
}  // namespace cordwood::broker::groups::streams::simulation_test
