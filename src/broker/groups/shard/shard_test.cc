// A shard on one thread, with a log whose appends and fsyncs the test delays and fails.
#include "broker/groups/shard/shard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "broker/groups/offsets/deletion.h"

namespace cordwood::broker::groups::shard_test {
namespace {

using protocol::ErrorCode;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr DurationMs kSessionTimeout{10'000};

struct ScriptedLog final : ShardLog {
  std::string name() const override { return "scripted-0"; }
  Result<ReplayedGroups> replay() override {
    if (!stored) return Error{Errc::io, "unreadable"};
    return *stored;
  }
  std::int16_t offset_value_version() const override { return 4; }
  AppendOutcome append(MutableBytesView) override {
    if (next_error != ErrorCode::NONE) return {std::exchange(next_error, ErrorCode::NONE)};
    ++batches;
    return {ErrorCode::NONE, flushes_are_due};
  }
  std::optional<AppendOutcome> try_append(MutableBytesView batch) override {
    if (appends_wait) return std::nullopt;
    return append(batch);
  }
  void when_flushed(std::function<void(ErrorCode)> done) override { flushes.push_back(std::move(done)); }

  void finish_flush(ErrorCode error = ErrorCode::NONE) {
    ASSERT_FALSE(flushes.empty());
    const auto done = std::move(flushes.front());
    flushes.pop_front();
    done(error);
  }

  std::optional<ReplayedGroups> stored = ReplayedGroups();
  bool appends_wait = false;
  bool flushes_are_due = false;
  ErrorCode next_error = ErrorCode::NONE;
  int batches = 0;
  std::deque<std::function<void(ErrorCode)>> flushes;
};

class ShardTest : public testing::Test {
 public:
  ShardTest() { EXPECT_TRUE(load().has_value()); }
  ~ShardTest() override {
    pool.stop();
    while (!log->flushes.empty()) log->finish_flush();
  }

  Result<void> load() {
    PreservedGroups to_report;
    return shard->load(to_report);
  }

  void advance(DurationMs by) {
    clock.advance(by);
    timers.run_ready();
  }

  // Adds "<label> <error>" to `responses`.
  PendingResponse note(const std::string& label) {
    return [this, label](ErrorCode error) { responses.push_back(label + " " + std::string(protocol::name_of(error))); };
  }

  void commit(const std::string& group, std::int64_t offset) {
    shard->run(group, [&](ShardState& state, Effects& effects) {
      const OffsetRecord record{group, partition, OffsetCommitValue{.offset = offset}};
      effects.writes.push_back(state.store.apply({record}, clock.now()));
      effects.responses.push_back(note(group + "=" + std::to_string(offset)));
    });
  }

  void delete_group(const std::string& group) {
    shard->run(group, [&](ShardState& state, Effects& effects) {
      GroupDeletion deletion = decide_group_deletion(state.store, group);
      if (!deletion.records.empty()) effects.writes.push_back(state.store.apply(deletion.records, clock.now()));
      effects.responses.push_back(note("delete"));
    });
  }

  std::int64_t committed(const std::string& group) const {
    return shard->read([&](const GroupStore& store) {
      const CommittedOffset* offset = store.offsets().find(group, partition);
      return offset != nullptr ? offset->offset.value : -1;
    });
  }

  std::string state_of(const std::string& id) const {
    return shard->read([&](const GroupStore& store) {
      const Group* group = store.find(id);
      return to_string(group != nullptr ? group->state() : GroupState::dead);
    });
  }

  // A static member joins "g" without an id. A successful response is kept in `joined`.
  void join(const std::string& instance_id) {
    protocol::JoinGroupRequest request;
    request.group_id = "g";
    request.group_instance_id = instance_id;
    request.session_timeout_ms = static_cast<std::int32_t>(kSessionTimeout.value);
    request.rebalance_timeout_ms = 60'000;
    request.protocol_type = "consumer";
    request.protocols.emplace_back().name = "range";
    const auto done = [this](const protocol::JoinGroupResponse& response) {
      if (response.error_code == ErrorCode::NONE) joined = response;
      note("join")(response.error_code);
    };
    shard->run(
        "g", [&](ShardState& state, Effects& effects) { state.classic.join(request, {.version = 9}, done, effects); });
  }

  void sync(std::string_view assignment) {
    protocol::SyncGroupRequest request;
    request.group_id = "g";
    request.member_id = joined.member_id;
    request.generation_id = joined.generation_id;
    request.assignments.push_back({joined.member_id, to_vector(as_bytes(assignment))});
    const auto done = [this](const protocol::SyncGroupResponse& response) {
      note("sync:" + std::string(as_text(response.assignment)))(response.error_code);
    };
    shard->run("g", [&](ShardState& state, Effects& effects) { state.classic.sync(request, done, effects); });
  }

  void join_first_member() {
    join("a");
    advance({0});
    ASSERT_THAT(std::exchange(responses, {}), ElementsAre("join NONE"));
  }

  const TopicPartition partition{"t", PartitionId{0}};
  std::vector<std::string> responses;
  protocol::JoinGroupResponse joined;
  ManualClock clock;
  SeededRandom random{1};
  MemoryLogger logger;
  ManualExecutor timers{clock};
  ManualExecutor disk{clock};
  IoPool pool{timers, disk};
  ScriptedLog* log = new ScriptedLog;
  std::shared_ptr<Shard> shard =
      std::make_shared<Shard>(std::unique_ptr<ShardLog>(log), ShardEnvironment{clock, random, logger, timers, pool},
                              ClassicSettings{.group_initial_rebalance_delay_ms = {0}, .group_max_size = 10});
};

TEST_F(ShardTest, AnAppendThatNeedNotWaitRespondsAtOnce) {
  commit("g", 1);
  EXPECT_THAT(responses, ElementsAre("g=1 NONE"));
  EXPECT_EQ(disk.run_ready(), 0U);
}

TEST_F(ShardTest, LaterWritesQueueBehindOneThatWaitsForTheDisk) {
  log->appends_wait = true;
  commit("g", 1);
  log->appends_wait = false;
  commit("g", 2);
  EXPECT_EQ(log->batches, 0);
  EXPECT_THAT(responses, IsEmpty());
  disk.run_ready();
  commit("g", 3);
  EXPECT_THAT(responses, ElementsAre("g=1 NONE", "g=2 NONE", "g=3 NONE"));
}

TEST_F(ShardTest, AFailedAppendUndoesItsDependentsButNotOtherGroups) {
  commit("g", 1);
  log->appends_wait = true;
  commit("g", 2);
  commit("other", 7);
  delete_group("g");
  commit("g", 3);
  log->next_error = ErrorCode::UNKNOWN_SERVER_ERROR;
  disk.run_ready();
  EXPECT_THAT(responses, ElementsAre("g=1 NONE", "g=2 UNKNOWN_SERVER_ERROR", "other=7 NONE", "delete NOT_COORDINATOR",
                                     "g=3 NOT_COORDINATOR"));
  EXPECT_EQ(committed("g"), 1);
  EXPECT_EQ(state_of("g"), "Empty");
  EXPECT_EQ(committed("other"), 7);
  EXPECT_EQ(log->batches, 2);
}

TEST_F(ShardTest, AFailedDeletionRestoresUndecidedOffsets) {
  log->stored->groups["g"];
  log->stored->undecided["g"] = {partition};
  ASSERT_TRUE(load().has_value());
  log->next_error = ErrorCode::NOT_COORDINATOR;
  delete_group("g");
  EXPECT_THAT(responses, ElementsAre("delete NOT_COORDINATOR"));
  EXPECT_TRUE(shard->read([&](const GroupStore& store) { return store.preserved().is_undecided("g", partition); }));
}

TEST_F(ShardTest, ARepeatedDeletionWaitsForTheFsyncOfTheFirst) {
  commit("g", 1);
  responses.clear();
  log->flushes_are_due = true;
  delete_group("g");
  delete_group("g");
  EXPECT_THAT(responses, IsEmpty());
  delete_group("unrelated");
  EXPECT_THAT(std::exchange(responses, {}), ElementsAre("delete NONE"));
  log->finish_flush(ErrorCode::NOT_COORDINATOR);
  EXPECT_THAT(std::exchange(responses, {}), ElementsAre("delete NOT_COORDINATOR", "delete NOT_COORDINATOR"));
  EXPECT_EQ(state_of("g"), "Dead") << "the tombstones are in the log";
  delete_group("g");
  EXPECT_THAT(responses, ElementsAre("delete NONE"));
}

TEST_F(ShardTest, MembersOfAGroupThatCouldNotBeCreatedGetAnError) {
  log->appends_wait = true;
  join("a");
  advance({0});
  join("b");
  EXPECT_THAT(responses, IsEmpty());
  log->next_error = ErrorCode::NOT_COORDINATOR;
  disk.run_ready();
  EXPECT_THAT(responses, ElementsAre("join NOT_COORDINATOR", "join NOT_COORDINATOR"));
  EXPECT_EQ(state_of("g"), "Dead");
}

TEST_F(ShardTest, AGroupBecomesStableOnlyWhenItsAssignmentIsDurable) {
  join_first_member();
  log->flushes_are_due = true;
  sync("first");
  sync("second");
  advance(kSessionTimeout + kSessionTimeout);
  EXPECT_EQ(state_of("g"), "CompletingRebalance");
  EXPECT_THAT(responses, IsEmpty());
  log->finish_flush();
  EXPECT_EQ(state_of("g"), "Stable");
  EXPECT_THAT(responses, ElementsAre("sync: REBALANCE_IN_PROGRESS", "sync:first NONE"));
  EXPECT_EQ(log->batches, 2) << "the new group and one assignment";
}

TEST_F(ShardTest, ARebalanceOvertakesAnAssignmentThatIsBeingWritten) {
  join_first_member();
  log->flushes_are_due = true;
  sync("stale");
  join("b");
  log->finish_flush();
  EXPECT_EQ(state_of("g"), "PreparingRebalance");
  EXPECT_THAT(responses, ElementsAre("sync: REBALANCE_IN_PROGRESS"));
}

TEST_F(ShardTest, AnAssignmentThatCannotBeWrittenStartsARebalance) {
  join_first_member();
  log->next_error = ErrorCode::UNKNOWN_SERVER_ERROR;
  sync("too large");
  EXPECT_THAT(responses, ElementsAre("sync: UNKNOWN_SERVER_ERROR"));
  EXPECT_EQ(state_of("g"), "PreparingRebalance");
}

TEST_F(ShardTest, AStaticMemberKeepsItsIdAndSessionIfTheNewIdCannotBeWritten) {
  join_first_member();
  sync("A");
  advance({1'000});
  log->next_error = ErrorCode::NOT_COORDINATOR;
  join("a");
  sync("ignored");
  EXPECT_THAT(responses, ElementsAre("sync:A NONE", "join NOT_COORDINATOR", "sync:A NONE"));
  advance(kSessionTimeout);
  EXPECT_EQ(state_of("g"), "Empty");
}

TEST_F(ShardTest, StopAppendsQueuedWritesAndDisablesTimers) {
  join_first_member();
  log->appends_wait = true;
  commit("other", 1);
  shard->stop();
  commit("other", 2);
  EXPECT_THAT(responses, ElementsAre("other=1 NONE", "other=2 NONE"));
  advance(kSessionTimeout);
  EXPECT_EQ(state_of("g"), "CompletingRebalance");
}

TEST_F(ShardTest, UnloadingReleasesWaitingMembers) {
  join("a");
  shard->unload();
  EXPECT_EQ(shard->status(), Shard::Status::unloaded);
  EXPECT_THAT(responses, ElementsAre("join NOT_COORDINATOR"));
}

TEST_F(ShardTest, AFailedLoadCanBeRepeated) {
  log->stored.reset();
  EXPECT_FALSE(load().has_value());
  EXPECT_EQ(shard->status(), Shard::Status::load_failed);
  log->stored.emplace();
  EXPECT_TRUE(load().has_value());
  EXPECT_EQ(shard->status(), Shard::Status::active);
}

}  // namespace
}  // namespace cordwood::broker::groups::shard_test
