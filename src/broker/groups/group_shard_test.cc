// A group shard on one thread, with a log whose appends, fsyncs and high watermark the test delays and fails.
#include "broker/groups/group_shard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/metrics/registry.h"
#include "broker/coordinator/scripted_log_testing.h"
#include "broker/coordinator/shard.h"
#include "broker/groups/committed_group.h"
#include "broker/groups/conversion.h"
#include "broker/groups/descriptions.h"
#include "broker/groups/offsets/deletion.h"
#include "broker/groups/offsets/offset_commit.h"
#include "broker/groups/offsets/offset_fetch.h"

namespace cordwood::broker::groups::group_shard_test {
namespace {

using coordinator::Operation;
using coordinator::Shard;
using protocol::ErrorCode;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr DurationMs kSessionTimeout{10'000};
constexpr DurationMs kWriteTimeout{5'000};

class ShardTest : public testing::Test {
 public:
  ShardTest() { reload(); }
  ~ShardTest() override {
    pool.stop();
    while (!log->flushes.empty()) log->finish_flush();
  }

  // Replaces the shard with one that has the same records and has not begun to load.
  void reopen() {
    auto reopened = std::make_unique<coordinator::ScriptedLog>();
    if (log != nullptr) reopened->batches = log->batches;
    log = reopened.get();
    shard = std::make_shared<Shard>(std::move(reopened), coordinator::ShardEnvironment{clock, logger, timers, pool},
                                    coordinator::ShardOptions{.write_timeout = kWriteTimeout},
                                    [this] { return std::make_unique<GroupShard>(environment); });
  }
  bool load() {
    shard->start_loading();
    disk.run_ready();
    return shard->status() == Shard::Status::active;
  }
  void reload() {
    reopen();
    EXPECT_TRUE(load());
  }

  void run(const std::string& group, const std::function<void(GroupShard&, Operation&)>& action) {
    EXPECT_EQ(shard->run<GroupShard>(group, action), ErrorCode::NONE);
  }
  template <class Reader>
  auto read(Reader reader) const {
    return shard->read<GroupShard>([&](const GroupShard& groups) { return reader(groups.store); });
  }

  void replicate(std::optional<Offset> end) {
    log->replicated_end = end;
    log->wake_watchers();
    timers.run_ready();
  }

  void advance(DurationMs by) {
    clock.advance(by);
    timers.run_ready();
  }

  // Adds "<label> <error>" to `responses`.
  coordinator::Response note(const std::string& label) {
    return [this, label](ErrorCode error) { responses.push_back(label + " " + std::string(protocol::name_of(error))); };
  }

  void commit(const std::string& group, std::int64_t offset, std::optional<std::int64_t> producer = std::nullopt) {
    run(group, [&](GroupShard& groups, Operation& operation) {
      if (producer) operation.write_in_transaction({.producer = {*producer, 0}});
      operation.write(groups.store, OffsetRecord{group, partition, OffsetCommitValue{.offset = offset}});
      operation.respond(note(group + "=" + std::to_string(offset)));
    });
  }

  void end_transaction(std::int64_t producer, TxnResult result) {
    shard->end_transaction({ProducerId{producer}, ProducerEpoch{0}, result, 0}, note("marker"));
  }

  void delete_group(const std::string& group) {
    run(group, [&](GroupShard& groups, Operation& operation) {
      groups.write_tombstones(decide_group_deletion(groups.store, group).records, operation);
      operation.respond(note("delete"));
    });
  }

  // What OffsetFetch sees: the offset or "none", followed by " unstable" if require_stable would fail.
  std::string fetched(const std::string& group) const {
    return read([&](const GroupStore& store) {
      const OffsetStore::DurableView view(store.offsets(), group);
      const auto found = view.offsets().find(partition);
      const std::string offset = found == view.offsets().end() ? "none" : std::to_string(found->second.offset.value);
      return view.is_unstable(partition) ? offset + " unstable" : offset;
    });
  }

  std::int64_t committed(const std::string& group) const {
    return read([&](const GroupStore& store) {
      const CommittedOffset* offset = store.offsets().find(group, partition);
      return offset != nullptr ? offset->offset.value : -1;
    });
  }

  std::string state_of(const std::string& id) const {
    return read([&](const GroupStore& store) {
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
      (response.error_code == ErrorCode::NONE ? joined : rejected) = response;
      note("join")(response.error_code);
    };
    run("g", [&](GroupShard& groups, Operation& operation) { groups.join(request, {.version = 9}, done, operation); });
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
    run("g", [&](GroupShard& groups, Operation& operation) { groups.sync(request, done, operation); });
  }

  void join_first_member() {
    join("a");
    advance({0});
    ASSERT_THAT(std::exchange(responses, {}), ElementsAre("join NONE"));
  }

  const TopicPartition partition{"t", PartitionId{0}};
  std::vector<std::string> responses;
  protocol::JoinGroupResponse joined;
  protocol::JoinGroupResponse rejected;
  ManualClock clock;
  SeededRandom random{1};
  MemoryLogger logger;
  ManualExecutor timers{clock};
  ManualExecutor disk{clock};
  IoPool pool{timers, disk};
  const Config config;
  metrics::Counter rebalances{{"rebalances", "", {}}};
  const std::function<std::shared_ptr<const metadata::Image>()> image = [] {
    return std::make_shared<metadata::Image>();
  };
  const std::shared_ptr<GroupEnvironment> environment{
      new GroupEnvironment{clock,
                           random,
                           logger,
                           {.group_initial_rebalance_delay_ms = {0}, .group_max_size = 10},
                           {config, clock, random, logger, image, nullptr, rebalances}}};
  coordinator::ScriptedLog* log = nullptr;
  std::shared_ptr<Shard> shard;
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
  EXPECT_EQ(log->batches.size(), 0U);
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
  EXPECT_EQ(log->batches.size(), 2U);
}

TEST_F(ShardTest, AFailedDeletionRestoresUndecidedOffsets) {
  commit("g", 1, 7);
  reload();
  responses.clear();
  log->next_error = ErrorCode::NOT_COORDINATOR;
  delete_group("g");
  EXPECT_THAT(responses, ElementsAre("delete NOT_COORDINATOR"));
  EXPECT_TRUE(read([&](const GroupStore& store) { return store.offsets().is_pending("g", partition); }));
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
  EXPECT_EQ(log->batches.size(), 2U) << "the new group and one assignment";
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
  reopen();
  log->is_readable = false;
  EXPECT_FALSE(load());
  EXPECT_EQ(shard->status(), Shard::Status::load_failed);
  log->is_readable = true;
  EXPECT_TRUE(load());
  EXPECT_EQ(shard->status(), Shard::Status::active);
}

TEST_F(ShardTest, AFetchSeesOnlyOffsetsBelowTheHighWatermark) {
  replicate(Offset{0});
  commit("g", 1);
  commit("g", 2);
  delete_group("g");
  EXPECT_EQ(fetched("g"), "none");
  replicate(Offset{1});
  EXPECT_EQ(fetched("g"), "1");
  replicate(Offset{2});
  EXPECT_EQ(fetched("g"), "2");
  replicate(Offset{3});
  EXPECT_EQ(fetched("g"), "none");
}

TEST_F(ShardTest, AFetchDoesNotSeeAnOffsetWhoseFsyncFailed) {
  commit("g", 1);
  log->flushes_are_due = true;
  commit("g", 2);
  EXPECT_EQ(fetched("g"), "1");
  log->finish_flush(ErrorCode::NOT_COORDINATOR);
  EXPECT_EQ(fetched("g"), "1");
  commit("g", 3);
  log->finish_flush();
  EXPECT_EQ(fetched("g"), "3");
}

TEST_F(ShardTest, APendingOffsetIsUnstableUntilItsMarkerHasCommitted) {
  commit("g", 1);
  commit("g", 2, 7);
  EXPECT_EQ(fetched("g"), "1 unstable");
  log->next_error = ErrorCode::TRANSACTION_COORDINATOR_FENCED;
  end_transaction(7, TxnResult::commit);
  EXPECT_EQ(responses.back(), "marker TRANSACTION_COORDINATOR_FENCED");
  EXPECT_EQ(fetched("g"), "1 unstable");
  replicate(log->end());
  end_transaction(7, TxnResult::commit);
  EXPECT_EQ(fetched("g"), "1 unstable");
  replicate(std::nullopt);
  EXPECT_EQ(responses.back(), "marker NONE");
  EXPECT_EQ(fetched("g"), "2");
}

// Whatever fails on the way, the state in memory is the one that a replay of the log gives.
TEST_F(ShardTest, RandomWritesAndFailuresLeaveTheStateOfTheLog) {
  const std::vector<std::string> ids = {"a", "b", "c"};
  const auto describe = [&] {
    std::string text;
    for (const std::string& id : ids) text += id + " " + state_of(id) + " " + fetched(id) + "; ";
    return text;
  };
  for (std::int64_t step = 0; step < 1'500; ++step) {
    const std::string& id = ids[random.next() % ids.size()];
    const auto producer = static_cast<std::int64_t>(random.next() % 3);
    const std::uint64_t choice = random.next() % 12;
    if (choice < 2) commit(id, step);
    if (choice >= 2 && choice < 5) commit(id, step, producer);
    if (choice == 5 || choice == 6) end_transaction(producer, TxnResult::commit);
    if (choice == 7) end_transaction(producer, TxnResult::abort);
    if (choice == 8) delete_group(id);
    if (choice == 9) log->next_error = ErrorCode::NOT_COORDINATOR;
    if (choice == 10) log->appends_wait = true;
    if (choice == 11) disk.run_ready();
    if (step % 30 != 29) continue;
    disk.run_ready();
    const std::string live = describe();
    reload();
    ASSERT_EQ(describe(), live) << "step " << step;
    if (step % 150 != 149) continue;
    log->batches.clear();
    reload();
  }
}

TEST_F(ShardTest, AnAssignmentThatIsNotReplicatedInTimeStartsARebalance) {
  join_first_member();
  replicate(log->end());
  sync("late");
  advance(kWriteTimeout);
  EXPECT_THAT(responses, ElementsAre("sync: COORDINATOR_NOT_AVAILABLE"));
  replicate(std::nullopt);
  EXPECT_EQ(state_of("g"), "PreparingRebalance");
}

TEST_F(ShardTest, MembersThatComeAndGoLeaveNoTimers) {
  for (int i = 0; i < 50; ++i) {
    join("a");
    advance({0});
    join("a");
    EXPECT_LE(shard->timer_count(), 2U);
    protocol::LeaveGroupRequest leave{.group_id = "g"};
    leave.members.emplace_back().group_instance_id = "a";
    run("g", [&](GroupShard& groups, Operation& operation) { groups.classic.leave(leave, {.version = 4}, operation); });
    ASSERT_EQ(state_of("g"), "Empty");
    EXPECT_EQ(shard->timer_count(), 0U);
  }
}

TEST_F(ShardTest, AClientThatKeepsAskingForMemberIdsDisplacesOnlyItsOwn) {
  protocol::JoinGroupRequest request{.group_id = "g", .session_timeout_ms = 1'800'000, .protocol_type = "consumer"};
  request.protocols.emplace_back().name = "range";
  const auto ask_for_id = [&](const char* client) {
    std::string id;
    run("g", [&](GroupShard& groups, Operation& operation) {
      groups.join(
          request, {9, client}, [&](const protocol::JoinGroupResponse& response) { id = response.member_id; },
          operation);
    });
    return id;
  };
  const std::vector<std::string> patient = {ask_for_id("a"), ask_for_id("z")};
  for (int i = 0; i < 10'100; ++i) ask_for_id("loop");
  EXPECT_EQ(shard->timer_count(), 10'000U);
  for (const std::string& id : patient) {
    EXPECT_TRUE(read([&](const GroupStore& store) { return store.find("g")->pending_members().contains(id); }));
  }
}

TEST_F(ShardTest, AWaitingMemberLearnsItsIdWhenItsGroupIsConverted) {
  join("a");
  run("g", [](GroupShard& groups, Operation& operation) { groups.classic.remove_group("g", operation); });
  EXPECT_THAT(responses, ElementsAre("join REBALANCE_IN_PROGRESS"));
  EXPECT_THAT(rejected.member_id, testing::StartsWith("a-"));
}

TEST_F(ShardTest, MembersThatLeaveTogetherCauseOneGeneration) {
  join("a");
  join("b");
  advance({0});
  join("a");  // It waits in a new join phase, which would end if only "b" left.
  const std::int32_t generation = joined.generation_id;
  protocol::LeaveGroupRequest leave{.group_id = "g"};
  for (const char* instance : {"b", "a"}) leave.members.emplace_back().group_instance_id = instance;
  run("g", [&](GroupShard& groups, Operation& operation) { groups.classic.leave(leave, {.version = 4}, operation); });
  EXPECT_EQ(responses.back(), "join UNKNOWN_MEMBER_ID");
  EXPECT_EQ(read([](const GroupStore& store) { return store.find("g")->generation(); }), generation + 1);
}

TEST_F(ShardTest, AGroupWhoseConversionIsUndoneGetsItsSessionsBack) {
  join_first_member();
  sync("A");
  log->next_error = ErrorCode::NOT_COORDINATOR;
  run("g", [](GroupShard& groups, Operation& operation) {
    groups.classic.remove_group("g", operation);
    operation.write(groups.store, consumer::Record{"g", consumer::GroupEpochChange{consumer::GroupEpoch{.epoch = 2}}});
  });
  EXPECT_EQ(state_of("g"), "Stable");
  EXPECT_TRUE(read([](const GroupStore& store) { return store.consumer_groups().groups().empty(); }));
  advance(kSessionTimeout);
  EXPECT_EQ(state_of("g"), "Empty");
}

// What ListGroups shows, as "id type".
std::vector<std::string> listed_groups(const GroupStore& store) {
  protocol::ListGroupsResponse response;
  list_groups(store, {}, response);
  std::vector<std::string> listed;
  for (const auto& group : response.groups) listed.push_back(group.group_id + " " + group.group_type);
  return listed;
}

TEST_F(ShardTest, AGroupIsListedFromItsCommittedCreationToItsCommittedDeletion) {
  environment->is_cluster_member = true;
  reload();
  replicate(log->end());
  commit("g", 1);
  EXPECT_THAT(read(listed_groups), IsEmpty());
  replicate(log->end());
  delete_group("g");
  EXPECT_THAT(read(listed_groups), ElementsAre("g classic"));
  replicate(log->end());
  EXPECT_THAT(read(listed_groups), IsEmpty());
}

TEST_F(ShardTest, ReadersSeeTheCommittedEpochOfAConsumerGroup) {
  environment->is_cluster_member = true;
  reload();
  const auto write_epoch = [&](std::int32_t epoch) {
    run("g", [&](GroupShard& groups, Operation& operation) {
      operation.write(groups.store, consumer::Record{"g", consumer::GroupEpochChange{consumer::GroupEpoch{epoch}}});
    });
  };
  const auto epoch_of = [](const GroupStore& store) {
    const CommittedGroup committed(store, "g");
    return committed.consumer() != nullptr ? committed.consumer()->epoch() : -1;
  };
  commit("g", 1);
  const Offset start = log->end();
  replicate(start);
  write_epoch(2);
  write_epoch(3);
  EXPECT_EQ(read(epoch_of), -1);
  EXPECT_THAT(read(listed_groups), ElementsAre("g classic"));
  replicate(next(start));
  EXPECT_EQ(read(epoch_of), 2);
  EXPECT_THAT(read(listed_groups), ElementsAre("g consumer"));
  replicate(log->end());
  EXPECT_EQ(read(epoch_of), 3);
}

TEST_F(ShardTest, AClusterListsShareAndStreamsGroupsOnlyOnceTheyAreCommitted) {
  environment->is_cluster_member = true;
  reload();
  commit("g", 1);
  replicate(log->end());
  run("g", [&](GroupShard& groups, Operation& operation) {
    EXPECT_TRUE(replace_empty_classic_group(groups.store, "g", operation));
    operation.write(groups.store, streams::Record{"g", streams::GroupEpochChange{streams::GroupEpoch{.epoch = 2}}});
  });
  run("q", [&](GroupShard& groups, Operation& operation) {
    operation.write(groups.store, share::Record{"q", share::GroupEpochChange{share::GroupEpoch{.epoch = 2}}});
  });
  EXPECT_THAT(read(listed_groups), ElementsAre("g classic"));
  replicate(log->end());
  EXPECT_THAT(read(listed_groups), ElementsAre("q share", "g streams"));
  delete_group("q");
  EXPECT_THAT(read(listed_groups), ElementsAre("g streams", "q share"));
  replicate(log->end());
  EXPECT_THAT(read(listed_groups), ElementsAre("g streams"));
  EXPECT_EQ(committed("g"), 1);
}

// A cluster member that has taken over from Kafka. "g" has an offset and one record that Cordwood does not serve.
class UnservedGroupTest : public ShardTest {
 public:
  void take_over(const ByteVector& key, const ByteVector& value) {
    commit("g", 1);
    commit("other", 2);
    record::BatchBuilder builder(record::BatchOptions{});
    builder.add(clock.now(), BytesView(key), BytesView(value));
    log->batches.push_back(builder.build());
    environment->is_cluster_member = true;
    responses.clear();
    reload();
  }
  ErrorCode commit_as_admin(const std::string& group) {
    ErrorCode error = ErrorCode::NONE;
    run(group, [&](GroupShard& groups, Operation& operation) {
      const OffsetCommit request{.group_id = group, .generation = -1, .records = {{group, partition, {{.offset = 9}}}}};
      error = groups.commit_offsets(request, operation);
    });
    return error;
  }
};

TEST_F(UnservedGroupTest, NoRequestChangesAGroupOfAnUnknownType) {
  take_over(to_vector(as_bytes(std::string_view("\0\x63\0\1g", 5))), ByteVector(7));
  const std::size_t batches = log->batches.size();
  join("a");
  EXPECT_THAT(responses, ElementsAre("join INCONSISTENT_GROUP_PROTOCOL"));
  EXPECT_EQ(commit_as_admin("g"), ErrorCode::GROUP_ID_NOT_FOUND);
  EXPECT_EQ(log->batches.size(), batches);
  EXPECT_EQ(fetched("g"), "1");
  EXPECT_THAT(read(listed_groups), ElementsAre("other classic", "g unknown"));
  EXPECT_EQ(commit_as_admin("other"), ErrorCode::NONE);
}

// Compares the indexes by topic with a scan of all groups, through writes, transactions, rollbacks and replays.
class TopicIndexTest : public ShardTest {
 public:
  static constexpr std::uint64_t kTopics = 3;
  static std::string topic_name(std::uint64_t number) { return "t" + std::to_string(number); }

  void write_at_random(Random& choices) {
    const std::string group = "g" + std::to_string(choices.below(3));
    const TopicPartition name{topic_name(choices.below(kTopics)), PartitionId{static_cast<int>(choices.below(2))}};
    const auto producer = static_cast<std::int64_t>(choices.below(2));
    const std::uint64_t choice = choices.below(8);
    if (choice == 0) return end_transaction(producer, choices.below(2) == 0 ? TxnResult::commit : TxnResult::abort);
    if (choice == 1) return delete_group(choices.below(2) == 0 ? group : "share-" + group);
    if (choice <= 3) return write_share_state("share-" + group, choices);
    run(group, [&](GroupShard& groups, Operation& operation) {
      if (choice == 4) operation.write_in_transaction({.producer = {producer, 0}});
      operation.write(groups.store,
                      OffsetRecord{group, name, choice <= 5 ? std::optional(OffsetCommitValue{}) : std::nullopt});
    });
  }

  void write_share_state(const std::string& group, Random& choices) {
    share::StatePartitions state;
    for (std::uint64_t topic = 0; topic < kTopics; ++topic) {
      if (choices.below(5) == 0) state.initializing[{1, topic}] = {topic_name(topic), {0}};
      if (choices.below(5) == 0) state.initialized[{1, topic}] = {topic_name(topic), {0}};
      if (choices.below(5) == 0) state.deleting[{1, topic}] = topic_name(topic);
    }
    run(group, [&](GroupShard& groups, Operation& operation) {
      operation.write(groups.store, share::Record{group, share::StatePartitionsChange{state}});
    });
  }

  static bool expect_indexes_equal_scan(const GroupStore& store) {
    std::map<std::string, std::set<std::string>> groups_by_topic;
    std::map<std::string, std::set<std::pair<std::string, TopicPartition>>> keys_by_topic;
    const auto add = [&](const std::string& group, const TopicPartition& name) {
      groups_by_topic[name.topic].insert(group);
      keys_by_topic[name.topic].emplace(group, name);
    };
    for (const auto& [group, offsets] : store.offsets().all()) {
      for (const auto& entry : offsets) add(group, entry.first);
    }
    for (const auto& [group, offsets] : store.offsets().all_pending()) {
      for (const auto& entry : offsets) add(group, entry.first.first);
    }
    EXPECT_EQ(store.offsets().groups_by_topic().all(), groups_by_topic);
    for (std::uint64_t topic = 0; topic < kTopics; ++topic) {
      std::set<std::pair<std::string, TopicPartition>> deleted;
      for (const StoreRecord& record : decide_topic_deletion(store, {topic_name(topic)}, {})) {
        deleted.emplace(std::get<OffsetRecord>(record).group, std::get<OffsetRecord>(record).partition);
      }
      EXPECT_TRUE(deleted == keys_by_topic[topic_name(topic)]) << topic_name(topic);
      std::set<std::string> with_state;
      for (const auto& [id, group] : store.share_groups().groups()) {
        share::StatePartitions rest = group.state_partitions();
        rest.forget({1, topic});
        if (rest != group.state_partitions()) with_state.insert(id);
      }
      EXPECT_EQ(store.share_groups().groups_with_state({1, topic}), with_state);
    }
    return !HasFailure();
  }
};

TEST_F(TopicIndexTest, EqualsAFullScan) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    SeededRandom choices(seed);
    log->batches.clear();
    reload();
    for (int round = 0; round < 40; ++round) {
      log->appends_wait = true;
      for (std::uint64_t writes = 1 + choices.below(4); writes > 0; --writes) {
        write_at_random(choices);
        ASSERT_TRUE(read(expect_indexes_equal_scan)) << "after a write in round " << round;
      }
      if (choices.below(3) == 0) log->next_error = ErrorCode::UNKNOWN_SERVER_ERROR;
      disk.run_ready();
      if (choices.below(10) == 0) reload();
      ASSERT_TRUE(read(expect_indexes_equal_scan)) << "after round " << round;
    }
  }
}

TEST(UnreadableOffset, IsNotServedAsAnOlderOffsetInACluster) {
  GroupStore store;
  coordinator::Journal journal(coordinator::Journal::Mode::replay);
  EncodedRecord record = encode_offset({"g", {"t", PartitionId{0}}, OffsetCommitValue{.offset = 1}}, 3);
  ASSERT_TRUE(store.replay(record.key, *record.value, journal));
  record.value->front() = ByteVector::value_type{9};
  ASSERT_FALSE(store.replay(record.key, *record.value, journal));
  store.finish_replay(TimestampMs{1});
  store.set_aside_unserved_groups();
  EXPECT_EQ(fetch_single_group(store, {.group_id = "g"}, {.version = 7}, {}).error_code,
            ErrorCode::UNSUPPORTED_VERSION);
}

}  // namespace
}  // namespace cordwood::broker::groups::group_shard_test
