// Transactions against a whole broker that crashes at every write, or shuts down at every step of a commit.
//
// The workload runs once. Before each write, and before a sample of the other calls that change files, the test copies
// the file system and what the clients know. Each copy then gets a broker of its own, the clients recover, and
// history.h checks what consumers see.
//
// With CORDWOOD_SEED (see tests/seeds.h), each script runs in full: with a crash before every call that changes a file,
// every kind of recovery after each crash, and a second check after compaction and a restart.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <thread>

#include "../../seeds.h"
#include "base/io_pool.h"
#include "history.h"
#include "protocol/messages/offset_commit.h"
#include "simulated_broker.h"
#include "workload.h"

namespace cordwood::transaction_crash::transaction_crash_test {
namespace {

using namespace broker::transactional_testing;
using io::FileCall;
using testing::Contains;
using testing::IsEmpty;
using testing::StartsWith;
using Violations = std::vector<std::string>;
using enum Step::Kind;

enum class Crash { process, power };
enum class Coverage { quick, full };

// A disk on which the topics exist.
struct Machine {
  explicit Machine(Durability with) : durability(with) {
    restart().create_topics();
    broker->run_background_work();
    files->sync_everything();
  }
  SimulatedBroker& restart() {
    broker.reset();
    return broker.emplace(*files, clock, durability);
  }

  const Durability durability;
  ManualClock clock;
  std::unique_ptr<io::MemFileSystem> files = std::make_unique<io::MemFileSystem>(&clock);
  std::optional<SimulatedBroker> broker;
};

// Leaves in `state` what the clients know after their recovery.
Violations recover_and_check(SimulatedBroker& broker, ClientState& state, Recovery recovery) {
  Clients clients(broker, state);
  try {
    clients.recover(recovery);
    state = clients.state();
    return find_violations(state.history, clients.observe());
  } catch (const std::exception& error) {
    Violations failure = broker.logger().lines();
    failure.insert(failure.begin(), error.what());
    return failure;
  }
}

struct CrashPoint {
  std::string next_call;
  std::unique_ptr<io::MemFileSystem> files;
  std::shared_ptr<const ClientState> clients;
  TimestampMs time;
};

// Decides before which calls the broker crashes. Thread safety: externally locked.
class CrashPlan {
 public:
  CrashPlan(Crash crash, Coverage coverage) : crash_(crash), coverage_(coverage) {}

  bool includes(FileCall call, const std::string& subject) {
    FileCall matters = FileCall::write | FileCall::truncate | FileCall::rename | FileCall::remove;
    if (crash_ == Crash::power) matters = matters | FileCall::sync | FileCall::sync_directory;
    if (!io::contains(matters, call)) return false;
    if (coverage_ == Coverage::full) return true;
    if (crash_ == Crash::process) return call == FileCall::write || ++other_calls_ % 4 == 0;
    // Each write to a log is followed by its fsync. A power cut before that keeps none, a part or all of the write.
    return (call == FileCall::sync && subject.ends_with(".log")) || ++other_calls_ % 8 == 0;
  }

 private:
  const Crash crash_;
  const Coverage coverage_;
  std::size_t other_calls_ = 0;
};

// Plays the script, and returns the state before the calls of the plan and at the end. Stops the broker.
std::vector<CrashPoint> record_crash_points(Machine& machine, std::uint64_t seed, Crash crash, Coverage coverage) {
  std::mutex mutex;  // keeps the clients' state fixed while the files are copied
  CrashPlan plan(crash, coverage);
  auto published = std::make_shared<const ClientState>(Clients::initial_state(seed));
  std::vector<CrashPoint> points;
  const auto record = [&](std::string next_call) {
    auto files = crash == Crash::power ? machine.files->crash_clone(seed * 10'000 + points.size())
                                       : machine.files->process_crash_clone();
    points.push_back({std::move(next_call), std::move(files), published, machine.clock.now()});
  };
  // The broker's threads use the variables above, also while an exception passes.
  const std::unique_ptr<Machine, void (*)(Machine*)> stop_broker(&machine, [](Machine* it) { it->broker.reset(); });
  machine.broker->calls().before_each_call([&](FileCall call, const std::string& subject) {
    const std::lock_guard lock(mutex);
    if (plan.includes(call, subject)) record(fmt::format("{} {}", io::to_string(call), subject));
  });
  Clients clients(*machine.broker, *published, [&](const ClientState& state) {
    const std::lock_guard lock(mutex);
    published = std::make_shared<const ClientState>(state);
  });
  for (const Step& step : make_script(seed)) {
    clients.perform(step);
    clients.wait_for_markers();
    machine.broker->run_background_work();
  }
  for (const TopicPartition& log : compacted_logs()) {
    const auto status = machine.broker->broker().logs().cleaner().status(log);
    EXPECT_TRUE(status && status->last_run) << log.to_string() << " was not compacted with seed " << seed;
  }
  machine.broker.reset();
  record("the end");
  return points;
}

// A wrong transaction index or producer snapshot may show only when the cleaner or the next start uses it.
Violations check_again_after_compaction(Machine& machine, const ClientState& recovered) {
  Clients clients(*machine.broker, recovered);
  for (const TopicPartition& log : compacted_logs()) {
    for (const Step::Kind kind : {roll, compact}) clients.perform({.kind = kind, .log = log});
  }
  machine.broker->shut_down();
  ClientState state = recovered;
  return recover_and_check(machine.restart(), state, Recovery::time_out);
}

void check_crash(Machine& machine, CrashPoint& point, Recovery recovery, Coverage coverage) {
  machine.broker.reset();
  machine.clock.set(point.time);
  machine.files = coverage == Coverage::full ? point.files->process_crash_clone() : std::move(point.files);
  ClientState state = *point.clients;
  ASSERT_THAT(recover_and_check(machine.restart(), state, recovery), IsEmpty());
  if (coverage == Coverage::full && recovery == Recovery::fence) {
    ASSERT_THAT(check_again_after_compaction(machine, state), IsEmpty());
  }
}

void crash_at_every_write(Durability durability, Crash crash, std::string_view name, std::uint64_t fixed_seed) {
  const Coverage coverage = Seeds::are_fixed() ? Coverage::quick : Coverage::full;
  for (Seeds seeds(name, fixed_seed, 1); seeds.next();) {
    const std::uint64_t seed = seeds.current();
    Machine machine(durability);
    std::vector<CrashPoint> points = record_crash_points(machine, seed, crash, coverage);
    fmt::print("seed {}: {} crashes\n", seed, points.size());
    ASSERT_GT(points.size(), 80u);
    for (std::size_t i = 0; i < points.size(); ++i) {
      for (std::size_t round = 0; round < (coverage == Coverage::full ? 3 : 1); ++round) {
        const std::size_t recovery = (i + round) % 3;
        SCOPED_TRACE(fmt::format("seed {}, crash {} before {}, recovery {}", seed, i, points[i].next_call, recovery));
        ASSERT_NO_FATAL_FAILURE(check_crash(machine, points[i], static_cast<Recovery>(recovery), coverage));
      }
    }
  }
}

TEST(TransactionCrash, TheProcessDiesAtEveryWrite) {
  crash_at_every_write(Durability::page_cache, Crash::process, "transactions.kills", 1);
}

TEST(TransactionCrash, ThePowerFailsAtEveryWrite) {
  crash_at_every_write(Durability::flushed, Crash::power, "transactions.power_cuts", 2);
}

// --- A clean shutdown during a commit ---

// Sends EndTxn and shuts the broker down: at once if `held_sync` is 0, and otherwise while the fsync with that number
// is in progress. Returns the error code of the response, if there was one. `has_held` says whether there were so many.
std::optional<protocol::ErrorCode> shut_down_during(SimulatedBroker& broker, Clients& clients, std::size_t producer,
                                                    End end, int held_sync, bool& has_held) {
  std::atomic<int> syncs = 0;
  std::atomic<bool> is_holding = held_sync == 0;
  std::atomic<bool> is_shutting_down = false;
  broker.calls().before_each_call([&, test_thread = std::this_thread::get_id()](FileCall call, const std::string&) {
    if (call != FileCall::sync || std::this_thread::get_id() == test_thread || is_holding) return;
    if (++syncs != held_sync) return;
    is_holding = true;
    is_shutting_down.wait(false);
  });
  const ClientState::Producer& client = clients.state().producers[producer];
  const std::int16_t version = client.bumps_epoch ? kNewEndTxn : kOldEndTxn;
  const std::uint64_t request = broker.send(end_request(client.identity, end), version);
  if (held_sync > 0) {
    const auto log = broker.broker().partitions().find("__transaction_state", PartitionId{0})->log();
    const auto has_completed = [&] {
      return log->high_watermark() == log->log_end_offset() && broker.has_ended(request) &&
             clients.has_no_transaction({"PrepareCommit", "PrepareAbort"}, {});
    };
    broker.run_until([&] { return is_holding || has_completed(); }, "an fsync or the end of the transaction");
  }
  has_held = is_holding.exchange(true);
  // A shutdown stops the I/O pool and then waits for the flushes. The held fsync returns in between.
  broker.broker().io_pool().stop();
  is_shutting_down = true;
  is_shutting_down.notify_all();
  broker.shut_down();
  broker.calls().before_each_call({});
  if (!broker.has_ended(request)) return std::nullopt;
  const auto response = broker.receive<protocol::EndTxnResponse>(request, version);
  return response ? std::optional(response->error_code) : std::nullopt;
}

// Returns whether the transaction took so many fsyncs to end.
bool check_shutdown(Durability durability, std::size_t producer, End end, int held_sync) {
  SCOPED_TRACE(fmt::format("producer {}, commit {}, fsync {}", producer, end == End::commit, held_sync));
  Machine machine(durability);
  Clients clients(*machine.broker, Clients::initial_state(0));
  for (const Step::Kind kind : {initialize, write, commit_offset}) clients.perform({kind, producer, {2, 0}});
  // The first marker after a roll, like every ABORT marker, is written by the I/O pool.
  clients.perform({.kind = roll, .log = data_partition(0)});
  clients.prepare({end == End::commit ? commit : abort, producer});
  bool has_held = false;
  const auto error = shut_down_during(*machine.broker, clients, producer, end, held_sync, has_held);
  ClientState state = clients.state();
  if (end == End::commit && error == protocol::ErrorCode::NONE) {
    state.history.transactions.back().commit = History::Commit::acknowledged;
  }
  EXPECT_THAT(recover_and_check(machine.restart(), state, Recovery::time_out), IsEmpty());
  return has_held;
}

TEST(TransactionCrash, TheBrokerShutsDownAtEveryStepOfACommitOrAbort) {
  for (const auto& [producer, end] : {std::pair(kOldProducer, End::commit), std::pair(kNewProducer, End::commit),
                                      std::pair(kNewProducer, End::abort)}) {
    check_shutdown(Durability::page_cache, producer, end, 0);
    int held_sync = 0;
    while (check_shutdown(Durability::flushed, producer, end, held_sync)) ++held_sync;
    EXPECT_GE(held_sync, 5) << "two records of the coordinator and three markers are flushed";
  }
}

// --- The check can fail. Each case does real harm to the broker's data. ---

class PlantedFault : public testing::Test {
 protected:
  PlantedFault() {
    for (const Step::Kind kind : {initialize, write, commit_offset}) clients_.perform({kind, kOldProducer, {2, 0}});
  }
  const Identity& identity() const { return clients_.state().producers[kOldProducer].identity; }
  void write_marker(End end) {
    broker_.call<protocol::WriteTxnMarkersResponse>(marker_request(identity(), end, data_partition(0)), 1);
  }
  // Sends the record of write 1 again, as a new batch.
  void write_again() {
    const std::vector<std::pair<TopicPartition, ByteVector>> batches{
        {data_partition(0), one_record_batch(identity(), 1, machine_.clock.now(), "key", "1")}};
    broker_.call<protocol::ProduceResponse>(produce_request(identity(), batches), kOldProduce);
  }
  Violations violations(Recovery recovery) {
    ClientState state = clients_.state();
    return recover_and_check(broker_, state, recovery);
  }

  Machine machine_{Durability::page_cache};
  SimulatedBroker& broker_ = *machine_.broker;
  Clients clients_{broker_, Clients::initial_state(0)};
};

TEST_F(PlantedFault, AnEmptiedSegmentIsALostWrite) {
  clients_.perform({commit, kOldProducer});
  const auto emptied = machine_.files->process_crash_clone();
  emptied->open("/data/events-0/00000000000000000000.log", io::OpenMode::truncate).value();
  SimulatedBroker restarted(*emptied, machine_.clock, Durability::page_cache);
  ClientState state = clients_.state();
  EXPECT_THAT(recover_and_check(restarted, state, Recovery::fence), Contains(StartsWith("lost write")));
}

TEST_F(PlantedFault, ARetryWithANewSequenceNumberIsADuplicate) {
  write_again();
  EXPECT_THAT(violations(Recovery::resume), Contains(StartsWith("duplicate")));
}

TEST_F(PlantedFault, AStrayCommitMarkerIsAnAbortedRead) {
  write_marker(End::commit);
  EXPECT_THAT(violations(Recovery::fence), Contains(StartsWith("aborted read")));
}

TEST_F(PlantedFault, AStrayAbortMarkerTearsTheTransaction) {
  write_marker(End::abort);
  EXPECT_THAT(violations(Recovery::resume), Contains(StartsWith("torn transaction")));
}

TEST_F(PlantedFault, AnOlderOffsetIsABackwardOffset) {
  for (const Step::Kind kind : {commit, commit_offset, commit}) clients_.perform({kind, kOldProducer});
  protocol::OffsetCommitRequest request;
  request.group_id = group_of(kOldProducer);
  auto& topic = request.topics.emplace_back();
  topic.name = data_partition(0).topic;
  topic.partitions.emplace_back();
  broker_.call<protocol::OffsetCommitResponse>(request, 8);
  EXPECT_THAT(violations(Recovery::resume), Contains(StartsWith("backward offset")));
}

TEST_F(PlantedFault, ABatchThatBypassesVerificationHangs) {
  clients_.perform({commit, kOldProducer});
  clients_.wait_for_markers();
  ByteVector late = one_record_batch(identity(), 1, machine_.clock.now(), "key", "1");
  broker_.broker().partitions().find(data_partition(0))->append(late, storage::AppendOrigin::client);
  EXPECT_THAT(violations(Recovery::time_out), Contains(StartsWith("hanging transaction")));
}

}  // namespace
}  // namespace cordwood::transaction_crash::transaction_crash_test
