// The runtime with a small state machine: one shard on a scripted log, and then all shards of a topic on a broker.
#include "broker/coordinator/runtime.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "broker/broker_testing.h"
#include "broker/coordinator/scripted_log_testing.h"
#include "broker/replication/partition.h"

namespace cordwood::broker::coordinator::runtime_test {
namespace {

using protocol::ErrorCode;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr DurationMs kWriteTimeout{5'000};

struct Put {
  std::string key;
  std::string value;
};

// A map of strings. `committed` trails `values` until the high watermark has passed a write.
struct Dictionary final : StateMachine {
  struct Encoded {
    ByteVector key;
    std::optional<ByteVector> value;
  };
  static Encoded encode(const Put& put) { return {to_vector(as_bytes(put.key)), to_vector(as_bytes(put.value))}; }
  static std::string_view key_of(const Put& put) { return put.key; }
  void apply(const Put& put, Journal& journal) {
    journal.on_undo([this, key = put.key, old = values[put.key]] { values[key] = old; });
    journal.on_commit([this, put] { committed[put.key] = put.value; });
    values[put.key] = put.value;
  }

  Result<void> replay(BytesView key, std::optional<BytesView> value, Journal& journal) override {
    apply({std::string(as_text(key)), std::string(as_text(*value))}, journal);
    return {};
  }
  void on_loaded(Operation&) override { events.emplace_back("loaded"); }
  void on_unloaded(Operation&) override { events.emplace_back("unloaded"); }
  void on_rolled_back(const std::string& key, ErrorCode, Operation&) override { events.push_back("undone " + key); }

  std::map<std::string, std::string> values;
  std::map<std::string, std::string> committed;
  std::vector<std::string> events;
};

class CoordinatorShardTest : public testing::Test {
 public:
  CoordinatorShardTest() { shard->start_loading(); }
  ~CoordinatorShardTest() override { pool.stop(); }

  std::shared_ptr<Shard> make_shard() {
    auto owned = std::make_unique<ScriptedLog>();
    log = owned.get();
    const ShardOptions options{.write_timeout = kWriteTimeout, .max_timed_out_writes = 3};
    return std::make_shared<Shard>(std::move(owned), ShardEnvironment{clock, logger, timers, pool}, options, [this] {
      auto made = std::make_unique<Dictionary>();
      machine = made.get();
      return made;
    });
  }
  // Replaces the shard with one that has the same records and has not begun to load.
  void reopen() {
    const std::vector<ByteVector> batches = log->batches;
    shard = make_shard();
    log->batches = batches;
  }

  Response note(const std::string& label) {
    return [this, label](ErrorCode error) { responses.push_back(label + " " + std::string(protocol::name_of(error))); };
  }
  std::vector<std::string> take_responses() { return std::exchange(responses, {}); }

  ErrorCode run(const std::string& key, const Action& action) {
    return shard->run<Dictionary>(key, [&](Dictionary&, Operation& operation) { action(operation); });
  }
  ErrorCode put(const std::string& key, const std::string& value) {
    return run(key, [&](Operation& operation) {
      operation.write(*machine, Put{key, value});
      operation.respond(note(key + "=" + value));
      operation.when_done([this, value](ErrorCode error, Operation&) {
        ended.push_back(value + " " + std::string(protocol::name_of(error)));
      });
    });
  }
  void look_at(const std::string& key) {
    run(key, [&](Operation& operation) { operation.respond(note("look " + key)); });
  }

  void replicate(std::int64_t batches) {
    log->replicated_end = Offset{batches};
    log->wake_watchers();
    timers.run_ready();
  }
  void advance(DurationMs by) {
    clock.advance(by);
    timers.run_ready();
  }
  MonotonicNs in(DurationMs delay) const { return clock.monotonic() + to_ns(delay); }

  std::vector<std::string> responses;
  std::vector<std::string> ended;
  ManualClock clock;
  MemoryLogger logger;
  ManualExecutor timers{clock};
  ManualExecutor disk{clock};
  IoPool pool{timers, disk};
  ScriptedLog* log = nullptr;
  Dictionary* machine = nullptr;
  std::shared_ptr<Shard> shard = make_shard();
};

TEST_F(CoordinatorShardTest, AnEmptyLogLoadsAndAWriteRespondsWithoutAnotherThread) {
  EXPECT_EQ(put("a", "1"), ErrorCode::NONE);
  EXPECT_THAT(responses, ElementsAre("a=1 NONE"));
  EXPECT_EQ(machine->committed["a"], "1");
  clock.advance(DurationMs{1'000'000});
  EXPECT_EQ(disk.run_ready() + timers.run_ready(), 0U);
}

TEST_F(CoordinatorShardTest, ResponsesWaitForTheHighWatermark) {
  replicate(0);
  put("a", "1");
  put("a", "2");
  look_at("a");
  look_at("b");
  timers.run_ready();
  EXPECT_THAT(take_responses(), ElementsAre("look b NONE"));
  EXPECT_EQ(machine->values["a"], "2");
  EXPECT_EQ(machine->committed["a"], "");
  replicate(1);
  EXPECT_THAT(take_responses(), ElementsAre("a=1 NONE"));
  EXPECT_EQ(machine->committed["a"], "1");
  replicate(2);
  EXPECT_THAT(take_responses(), ElementsAre("a=2 NONE", "look a NONE"));
  EXPECT_THAT(ended, ElementsAre("1 NONE", "2 NONE"));
}

TEST_F(CoordinatorShardTest, AWriteThatTimesOutStaysAppliedAndCanStillCommit) {
  replicate(0);
  put("a", "1");
  look_at("a");
  advance(kWriteTimeout - DurationMs{1});
  put("b", "2");
  EXPECT_THAT(responses, IsEmpty());
  advance({1});
  look_at("a");
  EXPECT_THAT(take_responses(), ElementsAre("a=1 COORDINATOR_NOT_AVAILABLE", "look a COORDINATOR_NOT_AVAILABLE",
                                            "look a COORDINATOR_NOT_AVAILABLE"));
  EXPECT_THAT(ended, IsEmpty());
  replicate(2);
  EXPECT_THAT(take_responses(), ElementsAre("b=2 NONE"));
  EXPECT_THAT(ended, ElementsAre("1 NONE", "2 NONE"));
  EXPECT_EQ(machine->committed["a"], "1");
}

TEST_F(CoordinatorShardTest, StuckReplicationBoundsTheNumberOfWrites) {
  replicate(0);
  for (const char* value : {"1", "2", "3"}) put("a", value);
  advance(kWriteTimeout);
  responses.clear();
  put("a", "4");
  EXPECT_THAT(take_responses(), ElementsAre("a=4 COORDINATOR_NOT_AVAILABLE"));
  EXPECT_EQ(machine->values["a"], "3");
  EXPECT_EQ(log->batches.size(), 3U);
  replicate(4);
  put("a", "5");
  EXPECT_THAT(responses, ElementsAre("a=5 NONE"));
}

TEST_F(CoordinatorShardTest, WaitingForTheLocalDiskDoesNotTimeOut) {
  run("a", [&](Operation& operation) {
    operation.write(*machine, Put{"a", "1"});
    operation.require_flush();
    operation.respond(note("flushed"));
  });
  advance(kWriteTimeout + kWriteTimeout);
  EXPECT_THAT(responses, IsEmpty());
  log->finish_flush();
  EXPECT_THAT(responses, ElementsAre("flushed NONE"));
}

TEST_F(CoordinatorShardTest, ALostLogFailsWaitingWritesAndCommitsNothing) {
  replicate(0);
  put("a", "1");
  look_at("a");
  log->is_lost = true;
  replicate(1);
  EXPECT_THAT(responses, ElementsAre("a=1 NOT_COORDINATOR", "look a NOT_COORDINATOR"));
  EXPECT_THAT(ended, ElementsAre("1 NOT_COORDINATOR"));
  EXPECT_EQ(machine->committed["a"], "");
}

TEST_F(CoordinatorShardTest, UnloadingEndsEverything) {
  ShardHandle handle;
  run("a", [&](Operation& operation) {
    handle = operation.shard();
    operation.set_timer({"a"}, in({1}), [](Operation&) { ADD_FAILURE(); });
  });
  EXPECT_TRUE(handle.run("a", [](Operation&) {}));
  replicate(0);
  put("a", "1");
  log->flushes_are_due = true;
  put("a", "2");
  log->appends_wait = true;
  put("a", "3");
  shard->unload();
  disk.run_ready();
  log->finish_flush();
  replicate(3);
  advance(kWriteTimeout);
  EXPECT_THAT(responses, ElementsAre("a=1 NOT_COORDINATOR", "a=2 NOT_COORDINATOR", "a=3 NOT_COORDINATOR"));
  EXPECT_THAT(ended, IsEmpty());
  EXPECT_THAT(machine->events, ElementsAre("loaded", "unloaded"));
  EXPECT_EQ(log->batches.size(), 2U);
  EXPECT_EQ(put("a", "4"), ErrorCode::NOT_COORDINATOR);
  EXPECT_FALSE(handle.run("a", [](Operation&) { ADD_FAILURE(); }));
}

TEST_F(CoordinatorShardTest, StoppingDoesNotWaitForTheHighWatermark) {
  replicate(0);
  put("a", "1");
  shard->stop();
  EXPECT_THAT(responses, ElementsAre("a=1 NOT_COORDINATOR"));
}

TEST_F(CoordinatorShardTest, AShardLoadsOnThePoolAndServesOnceItsLogIsReplicated) {
  put("a", "1");
  put("a", "2");
  reopen();
  log->replicated_end = Offset{1};
  shard->start_loading();
  shard->run_when_loaded([this](StateMachine&, Operation&) { machine->events.emplace_back("deferred"); });
  EXPECT_EQ(put("a", "3"), ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
  EXPECT_EQ(disk.run_ready(), 1U);
  EXPECT_EQ(shard->status(), Shard::Status::loading);
  replicate(2);
  EXPECT_EQ(shard->status(), Shard::Status::active);
  EXPECT_EQ(machine->values["a"], "2");
  EXPECT_THAT(machine->events, ElementsAre("loaded", "deferred"));
}

TEST_F(CoordinatorShardTest, AShardThatIsUnloadedWhileItLoadsStaysUnloaded) {
  put("a", "1");
  reopen();
  shard->start_loading();
  shard->unload();
  disk.run_ready();
  EXPECT_EQ(shard->status(), Shard::Status::unloaded);
}

TEST_F(CoordinatorShardTest, AFailedAppendIsUndoneWithItsDependents) {
  put("a", "1");
  log->appends_wait = true;
  put("a", "2");
  put("b", "3");
  put("a", "4");
  log->next_error = ErrorCode::INVALID_PRODUCER_EPOCH;
  disk.run_ready();
  EXPECT_THAT(ended, ElementsAre("1 NONE", "2 INVALID_PRODUCER_EPOCH", "3 NONE", "4 NOT_COORDINATOR"));
  EXPECT_EQ(machine->values, machine->committed);
  EXPECT_EQ(machine->values["a"], "1");
  EXPECT_THAT(machine->events, ElementsAre("loaded", "undone a"));
}

TEST_F(CoordinatorShardTest, TooManyRecordsFailTogetherUnlessTheyMayBeSplit) {
  log->max_size = {400};
  const auto write_many = [&](Operation& operation) {
    for (int i = 0; i < 10; ++i) operation.write(*machine, Put{std::to_string(i), std::string(100, 'x')});
    operation.respond(note("many"));
  };
  const auto split_many = [&](Operation& operation) {
    operation.allow_several_batches();
    write_many(operation);
  };
  run("0", write_many);
  log->next_error = ErrorCode::NOT_COORDINATOR;
  run("0", split_many);
  EXPECT_THAT(log->batches, IsEmpty());
  EXPECT_EQ(machine->values["9"], "");
  run("0", split_many);
  EXPECT_THAT(responses, ElementsAre("many UNKNOWN_SERVER_ERROR", "many NOT_COORDINATOR", "many NONE"));
  EXPECT_GT(log->batches.size(), 1U);
  EXPECT_EQ(machine->committed.size(), 10U);
}

TEST_F(CoordinatorShardTest, TimersAreReplacedMovedAndCancelledByName) {
  std::vector<std::string> fired;
  const auto set = [&](Operation& operation, const TimerName& name, std::int64_t delay_ms, const std::string& label) {
    operation.set_timer(name, in({delay_ms}), [&fired, label](Operation&) { fired.push_back(label); });
  };
  run("a", [&](Operation& operation) {
    for (int i = 0; i < 100; ++i) set(operation, {"a", 1, "m"}, 100 - i, "replaced " + std::to_string(i));
    set(operation, {"a", 2, "m"}, 1, "moved");
    set(operation, {"a", 1, "n"}, 1, "cancelled");
    set(operation, {"b", 1, "m"}, 1, "cancelled with its key");
    set(operation, {"c"}, 2, "kept");
    EXPECT_TRUE(operation.move_timer({"a", 2, "m"}, in({3})));
    operation.cancel_timer({"a", 1, "n"});
    operation.cancel_timers("b");
    EXPECT_FALSE(operation.move_timer({"b", 1, "m"}, in({3})));
  });
  EXPECT_EQ(shard->timer_count(), 3U);
  advance({2});
  EXPECT_THAT(fired, ElementsAre("replaced 99", "kept"));
  advance({1'000});
  EXPECT_THAT(fired, ElementsAre("replaced 99", "kept", "moved"));
  EXPECT_EQ(shard->timer_count(), 0U);
}

TEST_F(CoordinatorShardTest, ATimerWhoseWriteFailsRunsAgain) {
  run("a", [&](Operation& operation) {
    operation.set_timer({"a"}, in({1}), [this](Operation& later) { later.write(*machine, Put{"a", "expired"}); });
  });
  log->next_error = ErrorCode::NOT_COORDINATOR;
  advance({1});
  EXPECT_EQ(machine->values["a"], "");
  advance({500});
  EXPECT_EQ(machine->committed["a"], "expired");
  EXPECT_EQ(shard->timer_count(), 0U);
}

TEST(CoordinatorRuntimeTest, ShardsFollowLeadershipByEpoch) {
  TestBroker broker;
  broker.create_topic("state", 1);
  std::vector<std::int32_t> loaded_epochs;
  CoordinatorRuntime<Dictionary> runtime(broker->service_environment(), broker->partitions(), broker->flusher(),
                                         {.topic = "state"}, [&](PartitionId, LeaderEpoch epoch) {
                                           loaded_epochs.push_back(epoch.value);
                                           return std::make_unique<Dictionary>();
                                         });
  const auto append = [&](const std::string& text) {
    std::string result;
    runtime.execute(
        "k",
        [&](Dictionary& dictionary, Operation& operation) {
          operation.write(dictionary, Put{"k", dictionary.values["k"] + text});
          return dictionary.values["k"];
        },
        [&](const std::string& value, ErrorCode error) {
          result = error == ErrorCode::NONE ? value : std::string(protocol::name_of(error));
        });
    if (const ShardTable::Route route = runtime.find("k"); route.shard) route.shard->append_queued();
    return result;
  };
  metadata::PartitionState state = broker->image()->topic("state")->partitions.at(PartitionId{0});
  const std::optional<NodeId> this_node = state.leader;
  const std::int32_t first_epoch = state.leader_epoch;
  const auto elect = [&](std::optional<NodeId> leader) {
    state.leader = leader;
    ++state.leader_epoch;
    ASSERT_TRUE(broker->partitions().find("state", PartitionId{0})->apply(state).has_value());
  };

  EXPECT_EQ(append("-"), "NOT_COORDINATOR");
  runtime.follow(*broker->image());
  runtime.follow(*broker->image());
  EXPECT_EQ(append("a"), "a");

  elect(this_node);
  EXPECT_EQ(append("-"), "NOT_COORDINATOR") << "the shard of the earlier epoch must not write";
  runtime.follow(*broker->image());
  runtime.finish_loading();
  EXPECT_EQ(append("b"), "ab");

  elect(NodeId{77});
  runtime.follow(*broker->image());
  EXPECT_EQ(append("-"), "NOT_COORDINATOR");
  EXPECT_THAT(runtime.all_shards(), IsEmpty());

  elect(this_node);
  runtime.follow(*broker->image());
  runtime.finish_loading();
  EXPECT_EQ(append("c"), "abc");
  EXPECT_THAT(loaded_epochs, ElementsAre(first_epoch, first_epoch + 1, first_epoch + 3));
}

}  // namespace
}  // namespace cordwood::broker::coordinator::runtime_test
