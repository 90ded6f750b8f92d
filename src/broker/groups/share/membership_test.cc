// Share groups on one thread, with a log and a share coordinator whose results the test chooses.
#include "broker/groups/share/membership.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/metrics/registry.h"
#include "base/random.h"
#include "broker/coordinator/scripted_log_testing.h"
#include "broker/coordinator/shard.h"
#include "broker/groups/group_store.h"
#include "broker/groups/share/admission.h"

namespace cordwood::broker::groups::share::membership_test {
namespace {

using coordinator::Operation;
using protocol::ErrorCode;
using testing::ElementsAre;
using testing::IsEmpty;
using Names = std::vector<std::string>;

struct HeldPersister final : share_state::Persister {
  using Key = share_state::Key;

  void initialize(const Key& key, std::int32_t state_epoch, Offset start_offset, Done done) override {
    held.emplace_back(fmt::format("{} epoch {} at {}", key.partition.value, state_epoch, start_offset.value), done);
  }
  void read(const Key&, std::int32_t, ReadDone) override { ADD_FAILURE(); }
  void write(const Key&, share_state::PartitionState, Done) override { ADD_FAILURE(); }
  void read_summary(const Key&, ReadDone) override { ADD_FAILURE(); }
  void remove(const Key&, Done) override { ADD_FAILURE(); }

  // Completes the requests, and returns them.
  Names complete(ErrorCode error = ErrorCode::NONE) {
    Names requests;
    for (const auto& [request, done] : std::exchange(held, {})) {
      requests.push_back(request);
      done({error, std::nullopt});
    }
    return requests;
  }

  std::vector<std::pair<std::string, Done>> held;
};

struct Machine final : coordinator::StateMachine {
  explicit Machine(const Environment& environment) : membership(store, environment) {}

  Result<void> replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) override {
    return store.replay(key, value, journal);
  }
  void on_loaded(Operation& operation) override { membership.start_sessions(operation); }
  void on_rolled_back(const std::string& group_id, ErrorCode, Operation& operation) override {
    membership.after_rollback(group_id, operation);
  }

  GroupStore store;
  Membership membership;
};

class ShareMembershipTest : public testing::Test {
 public:
  ShareMembershipTest() {
    set_topic("t", {1, 1}, 2);
    reload();
  }
  ~ShareMembershipTest() override { pool.stop(); }

  void reload() {
    auto reopened = std::make_unique<coordinator::ScriptedLog>();
    if (log != nullptr) reopened->batches = log->batches;
    log = reopened.get();
    shard = std::make_shared<coordinator::Shard>(
        std::move(reopened), coordinator::ShardEnvironment{clock, logger, timers, pool},
        coordinator::ShardOptions{.write_timeout = {5'000}}, [this] { return std::make_unique<Machine>(environment); });
    shard->start_loading();
    disk.run_ready();
  }
  void elapse(DurationMs duration) {
    clock.advance(duration);
    timers.run_ready();
  }
  void run(const std::function<void(Machine&, Operation&)>& action) {
    EXPECT_EQ(shard->run<Machine>("g", action), ErrorCode::NONE);
  }

  // A count of 0 deletes the topic.
  void set_topic(const std::string& name, Uuid id, std::int32_t partition_count) {
    auto topic = std::make_shared<metadata::TopicState>(metadata::TopicState{name, id, {}});
    for (std::int32_t i = 0; i < partition_count; ++i) topic->partitions[PartitionId{i}] = {};
    ++image->next_offset.value;
    image->topics[name] = image->topics_by_id[id] = topic;
    if (partition_count > 0) return;
    image->topics.erase(name);
    image->topics_by_id.erase(id);
  }

  // Returns the error, or the member's epoch followed by the size of its assignment if the response has one.
  std::string heartbeat(const std::string& member, std::int32_t epoch, std::optional<Names> topics = std::nullopt) {
    const auto result = std::make_shared<std::optional<ErrorCode>>();
    HeartbeatResponse response;
    run([&](Machine& machine, Operation& operation) {
      response = machine.membership.heartbeat({"g", member, epoch, std::nullopt, topics}, {1, "c", "h"}, operation);
      operation.respond([result](ErrorCode error) { *result = error; });
    });
    if (!*result) return "waiting";
    const ErrorCode error = **result != ErrorCode::NONE ? **result : response.error_code;
    if (error != ErrorCode::NONE) return std::string(protocol::name_of(error));
    if (!response.assignment) return fmt::format("epoch {}", response.member_epoch);
    std::size_t count = 0;
    for (const auto& topic : response.assignment->topic_partitions) count += topic.partitions.size();
    return fmt::format("epoch {} with {}", response.member_epoch, count);
  }
  std::string join(const std::string& member) { return heartbeat(member, 0, Names{"t"}); }
  // Leaves "a" at epoch 3 with both partitions.
  void join_and_initialize() {
    join("a");
    persister.complete();
    elapse({1'000});
    ASSERT_EQ(heartbeat("a", 2), "epoch 3 with 2");
    elapse({1'000});
  }

  Group group() const {
    return shard->read<Machine>([](const Machine& machine) { return machine.store.share_groups().find_or_blank("g"); });
  }

  ManualClock clock{{1'700'000'000'000}};
  MemoryLogger logger;
  ManualExecutor timers{clock};
  ManualExecutor disk{clock};
  IoPool pool{timers, disk};
  const Config config;
  metrics::Counter rebalances{{"rebalances", "", {}}};
  const std::shared_ptr<metadata::Image> image = std::make_shared<metadata::Image>();
  HeldPersister persister;
  Environment environment{config,    clock, logger, [this] { return image; }, [this]() -> auto& { return persister; },
                          rebalances};
  coordinator::ScriptedLog* log = nullptr;
  std::shared_ptr<coordinator::Shard> shard;
};

TEST_F(ShareMembershipTest, AssignsPartitionsOnceTheyAreInitializedAndTheIntervalHasPassed) {
  EXPECT_EQ(heartbeat("a", 1), "GROUP_ID_NOT_FOUND");
  EXPECT_EQ(join("a"), "epoch 2 with 0");
  EXPECT_EQ(heartbeat("a", 2), "epoch 2");
  EXPECT_THAT(persister.complete(), ElementsAre("0 epoch 2 at -1", "1 epoch 2 at -1"));
  EXPECT_EQ(heartbeat("a", 2), "epoch 2");
  EXPECT_EQ(heartbeat("a", 2), "epoch 2");
  EXPECT_EQ(group().epoch(), 3);
  elapse({1'000});
  EXPECT_EQ(heartbeat("a", 2), "epoch 3 with 2");

  const std::size_t batches = log->batches.size();
  EXPECT_EQ(heartbeat("a", 3), "epoch 3");
  EXPECT_EQ(heartbeat("a", 3, Names{"t", "t"}), "epoch 3 with 2");
  EXPECT_EQ(join("a"), "epoch 3 with 2");
  EXPECT_EQ(log->batches.size(), batches);
}

TEST_F(ShareMembershipTest, RebalancesAsMembersComeAndGo) {
  join_and_initialize();
  EXPECT_EQ(join("b"), "epoch 4 with 1");
  EXPECT_EQ(heartbeat("a", 3), "epoch 4 with 1");
  EXPECT_EQ(heartbeat("b", 4, Names{}), "epoch 4 with 0") << "an unsubscribed topic is removed without waiting";
  EXPECT_EQ(heartbeat("b", -1), "epoch -1");
  elapse({44'999});
  EXPECT_EQ(heartbeat("a", 4), "epoch 6 with 2");
  elapse({45'000});
  EXPECT_EQ(heartbeat("a", 6), "UNKNOWN_MEMBER_ID");
  EXPECT_EQ(group().assignment_epoch(), 7);
  EXPECT_EQ(join("c"), "epoch 8 with 2");
  EXPECT_THAT(persister.complete(), IsEmpty());
}

TEST_F(ShareMembershipTest, StartsANewPartitionAtZeroAndARecreatedTopicAfresh) {
  join_and_initialize();
  set_topic("t", {1, 1}, 3);
  EXPECT_EQ(heartbeat("a", 3), "epoch 4");
  EXPECT_THAT(persister.complete(), ElementsAre("2 epoch 4 at 0"));
  elapse({1'000});
  EXPECT_EQ(heartbeat("a", 4), "epoch 5 with 3");

  set_topic("t", {1, 1}, 0);
  set_topic("t", {2, 2}, 1);
  elapse({1'000});
  EXPECT_EQ(heartbeat("a", 5), "epoch 6 with 0");
  EXPECT_EQ(heartbeat("a", 6), "epoch 6");
  EXPECT_EQ(group().epoch(), 6) << "the old topic causes no further epochs";
  EXPECT_THAT(persister.complete(), ElementsAre("0 epoch 6 at -1"));
  run([](Machine& machine, Operation& operation) { machine.membership.on_topics_deleted({{1, 1}}, operation); });
  EXPECT_EQ(group().state_partitions(), (StatePartitions{{}, {{{2, 2}, {"t", {0}}}}, {}}));
}

TEST_F(ShareMembershipTest, DoesNotRecordATopicThatWasDeletedDuringItsInitialization) {
  join("a");
  set_topic("t", {1, 1}, 0);
  persister.complete();
  EXPECT_TRUE(group().state_partitions().is_empty());
}

TEST_F(ShareMembershipTest, RetriesAFailedInitializationButNotASlowOne) {
  join("a");
  elapse({40'000});
  heartbeat("a", 2);
  EXPECT_EQ(persister.complete(ErrorCode::COORDINATOR_NOT_AVAILABLE).size(), 2u);
  EXPECT_TRUE(group().state_partitions().is_empty());
  heartbeat("a", 2);
  EXPECT_THAT(persister.complete(), ElementsAre("0 epoch 2 at -1", "1 epoch 2 at -1"));
}

TEST_F(ShareMembershipTest, RetriesAfterALoadOnceThePreviousCoordinatorHasHadItsTime) {
  environment.is_cluster_member = true;
  join("a");
  reload();
  persister.complete();
  elapse({29'999});
  heartbeat("a", 2);
  EXPECT_THAT(persister.complete(), IsEmpty());
  elapse({1});
  heartbeat("a", 2);
  EXPECT_EQ(persister.complete().size(), 2u);
  EXPECT_EQ(heartbeat("a", 2), "epoch 3 with 2");
}

TEST_F(ShareMembershipTest, ALoadKeepsTheTopicsThatTheImageLacks) {
  join_and_initialize();
  set_topic("t", {1, 1}, 0);
  for (const bool is_cluster_member : {true, false}) {
    environment.is_cluster_member = is_cluster_member;
    reload();
    EXPECT_FALSE(group().state_partitions().is_empty());
  }
}

TEST_F(ShareMembershipTest, InitializesOnlyAfterItsRecordIsCommitted) {
  log->next_error = ErrorCode::NOT_COORDINATOR;
  EXPECT_EQ(join("a"), "NOT_COORDINATOR");
  EXPECT_FALSE(group().has_records());
  log->replicated_end = log->end();
  EXPECT_EQ(join("a"), "waiting");
  EXPECT_THAT(persister.complete(), IsEmpty());
  log->replicated_end.reset();
  log->wake_watchers();
  timers.run_ready();
  EXPECT_EQ(persister.complete().size(), 2u);
}

TEST_F(ShareMembershipTest, AMemberThatARollbackOrALoadBringsBackStillTimesOut) {
  for (const bool reloads : {false, true}) {
    join("a");
    log->next_error = ErrorCode::NOT_COORDINATOR;
    EXPECT_EQ(heartbeat("a", -1), "NOT_COORDINATOR");
    if (reloads) reload();
    EXPECT_FALSE(group().is_empty());
    elapse({45'000});
    EXPECT_TRUE(group().is_empty());
  }
}

TEST_F(ShareMembershipTest, AReplayEqualsTheLiveStateAfterRandomEventsAndFailedWrites) {
  SeededRandom random(1);
  const Names subscriptions[] = {{"t"}, {"u"}, {"t", "u"}};
  std::int32_t partitions_of_u = 0;
  for (int step = 1; step <= 400; ++step) {
    if (random.below(8) == 0) log->next_error = ErrorCode::NOT_COORDINATOR;
    const std::string member = "m" + std::to_string(random.below(4));
    const auto event = random.below(10);
    if (event < 5) {
      heartbeat(member, 0, subscriptions[random.below(3)]);
    } else if (event == 5) {
      heartbeat(member, -1);
    } else if (event == 6) {
      elapse({static_cast<std::int64_t>(random.below(20'000))});
    } else if (event == 7) {
      set_topic("u", {2, 2}, ++partitions_of_u);
    } else {
      persister.complete(event == 8 ? ErrorCode::NONE : ErrorCode::NOT_COORDINATOR);
    }
    if (step % 40 != 0) continue;
    const Group live = group();
    reload();
    ASSERT_TRUE(group() == live) << "step " << step;
  }
}

}  // namespace
}  // namespace cordwood::broker::groups::share::membership_test
