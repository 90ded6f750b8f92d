#include "storage/cleaner/log_cleaner.h"

#include <chrono>
#include <future>

#include "base/resources/memory_budget.h"
#include "io/faulty_file_system.h"
#include "storage/cleaner/cleaner_testing.h"
#include "storage/manager/log_manager.h"

namespace cordwood::storage::log_cleaner_test {
namespace {

using namespace testing_support;

const TopicPartition kA{"a", {0}};
const TopicPartition kB{"b", {0}};

// A manager over /d1 with compacted logs; the test runs the cleaner's rounds.
struct Cleaning {
  World world;
  std::unique_ptr<LogManager> manager;
  LogConfig config = compacted().config;
  std::shared_ptr<MemoryBudget> memory;

  explicit Cleaning(const CleanerOptions& cleaner = {}, std::shared_ptr<MemoryBudget> budget = nullptr)
      : memory(std::move(budget)) {
    start(cleaner);
  }
  void start(const CleanerOptions& cleaner = {}) {
    LogManagerOptions options;
    options.log_dirs = {"/d1"};
    options.recovery_threads_per_dir = 1;
    options.cleaner = cleaner;
    LogEnvironment environment = world.environment();
    environment.memory = memory;
    manager = LogManager::open(environment, options).value();
    LogManager::LoadCallbacks callbacks;
    callbacks.config_of = [this](const std::string&) { return config; };
    manager->load(callbacks).value();
  }
  std::shared_ptr<PartitionLog> log(const TopicPartition& partition, std::size_t segments = 4) {
    auto made = manager->get_or_create(partition, {7, static_cast<std::uint64_t>(partition.topic[0])}, config).value();
    dirty(*made, segments);
    return made;
  }
  void dirty(PartitionLog& made, std::size_t segments) {
    while (made.segments().size() < segments) {
      append_keyed(made, {{{"key", std::string(200, 'v'), world.clock.now()}}, {}});
    }
  }
  void restart_with_checkpoint(const std::string& text) {
    manager->shut_down(1).value();
    put(*world.fs, "/d1/cleaner-offset-checkpoint", text);
    start();
  }
  LogCleaner& cleaner() { return manager->cleaner(); }
  std::string checkpoint() { return content_of(*world.fs, "/d1/cleaner-offset-checkpoint"); }
};

TEST(LogCleaner, CleansTheDirtiestFirstAndWritesItsCheckpoint) {
  Cleaning c;
  auto a = c.log(kA);
  EXPECT_EQ(c.checkpoint(), "");
  EXPECT_TRUE(c.cleaner().clean_once());
  EXPECT_EQ(records_of(*a).size(), 1u + static_cast<std::size_t>((a->log_end_offset() - a->segments().back().base_offset).value));
  EXPECT_EQ(c.checkpoint(), fmt::format("0\n1\na 0 {}\n", a->segments().back().base_offset));
  auto b = c.log(kB);
  c.dirty(*a, a->segments().size() + 1);
  EXPECT_TRUE(c.cleaner().clean_once());
  EXPECT_EQ(c.cleaner().status(kB)->last_run->to, b->segments().back().base_offset) << "b was never cleaned: ratio 1";
  EXPECT_TRUE(c.cleaner().clean_once());
  EXPECT_FALSE(c.cleaner().clean_once());
  const CleanerStatus status = *c.cleaner().status(kA);
  EXPECT_EQ(status.verdict.decision, CleaningDecision::nothing_dirty);
  EXPECT_GT(status.saved_bytes, ByteCount{0});
  EXPECT_EQ(status.state, CleanerStatus::State::idle);
  EXPECT_TRUE(c.world.logger.contains("a-0: compacted offsets 0 to"));
}

TEST(LogCleaner, TheMemoryBudgetLimitsTheOffsetMap) {
  for (const bool is_set : {false, true}) {
    Cleaning c({.is_dedupe_buffer_size_set = is_set}, std::make_shared<MemoryBudget>(ByteCount{32 * MiB}, "a test"));
    c.log(kA);
    ASSERT_TRUE(c.cleaner().clean_once());
    const ByteCount table{c.cleaner().status(kA)->last_run->statistics.key_limit * OffsetMap::kSlotSize};
    EXPECT_LT(table, c.memory->compaction());
    EXPECT_GT(table + table, c.memory->compaction());
    EXPECT_EQ(c.world.logger.contains("log.cleaner.dedupe.buffer.size is 134217728"), is_set);
  }
}

TEST(LogCleaner, PostponesALargeBatchWhileTheMemoryIsInUseButNotForever) {
  Cleaning c({}, std::make_shared<MemoryBudget>(ByteCount{32 * MiB}, "a test"));
  c.config.segment_bytes = {64 * KiB};
  const auto log = c.log(kA, 1);
  const std::string value(3 * MiB, 'v');
  ByteVector batch = make_keyed({{{"a", value}, {"a", value}}, {.compression = {record::Codec::zstd, {}}}});
  batch[record::kHeaderSize + 5] = std::byte{13 << 3};  // a window of 8 MiB
  record::update_crc(batch);
  ASSERT_EQ(log->append_as_leader(batch, {0}, AppendOrigin::client).fault, AppendFault::none);
  c.dirty(*log, 2);

  const MemoryReservation others = c.memory->large_work()->reserve_anyway(c.memory->large_work()->capacity());
  int rounds = 0;
  for (; rounds < 10 && !c.cleaner().clean_once(); ++rounds) EXPECT_FALSE(c.cleaner().status(kA)->last_error);
  EXPECT_EQ(rounds, 4);
  EXPECT_TRUE(c.world.logger.contains("a-0: postponing compaction"));
  EXPECT_TRUE(records_of(*log).front() == (ReadBack{1, "a", value}));
}

TEST(LogCleaner, LogsWithoutCompactAreNotItsBusiness) {
  Cleaning c;
  auto a = c.log(kA);
  LogConfig config = c.config;
  config.cleanup_compact = false;
  a->update_config(config);
  EXPECT_FALSE(c.cleaner().clean_once());
  EXPECT_TRUE(c.cleaner().statuses().empty());
}

TEST(LogCleaner, TheCheckpointOutlivesARestart) {
  Cleaning c;
  auto a = c.log(kA);
  EXPECT_TRUE(c.cleaner().clean_once());
  const std::string checkpoint = c.checkpoint();
  a.reset();
  c.manager->shut_down(1).value();
  c.start();
  EXPECT_FALSE(c.cleaner().clean_once());
  EXPECT_EQ(c.checkpoint(), checkpoint);
}

TEST(LogCleaner, ADamagedCheckpointCostsAPass) {
  Cleaning c;
  c.log(kA);
  c.restart_with_checkpoint("0\nno number\n");
  EXPECT_TRUE(c.cleaner().clean_once());
  EXPECT_TRUE(c.world.logger.contains("compacted from the beginning"));
}

TEST(LogCleaner, ACheckpointAboveTheLogIsCorrected) {
  Cleaning c;
  c.log(kA);
  c.restart_with_checkpoint("0\n1\na 0 9999\n");
  auto a = c.manager->find(kA);
  EXPECT_TRUE(c.cleaner().clean_once());
  EXPECT_EQ(c.checkpoint(), fmt::format("0\n1\na 0 {}\n", a->segments().back().base_offset));
  EXPECT_TRUE(c.world.logger.contains("checkpoint 9999 is outside the log"));
}

TEST(LogCleaner, ADeletedLogLeavesTheCheckpoint) {
  Cleaning c;
  c.log(kA);
  c.log(kB);
  EXPECT_TRUE(c.cleaner().clean_once());
  EXPECT_TRUE(c.cleaner().clean_once());
  c.manager->remove(kA).value();
  EXPECT_EQ(c.checkpoint().substr(0, 7), "0\n1\nb 0");
  EXPECT_FALSE(c.cleaner().status(kA).has_value());
  c.manager->remove(kB).value();
  EXPECT_EQ(c.checkpoint(), "0\n0\n");
}

TEST(LogCleaner, ATruncationLowersTheCheckpoint) {
  Cleaning c;
  auto a = c.log(kA, 5);
  EXPECT_TRUE(c.cleaner().clean_once());
  const Offset second = a->segments()[1].base_offset;
  c.manager->truncate_to(kA, second).value();
  EXPECT_EQ(c.checkpoint(), fmt::format("0\n1\na 0 {}\n", a->segments().back().base_offset));
  c.manager->truncate_fully_and_start_at(kA, {500}).value();
  EXPECT_EQ(a->log_start_offset(), Offset{500});
  EXPECT_EQ(c.manager->truncate_to({"none", {0}}, {0}).error().code, Errc::not_found);
}

TEST(LogCleaner, AFaultStopsOneLogAndIsTriedAgain) {
  Cleaning c;
  auto a = c.log(kA);
  auto b = c.log(kB);
  // A flipped bit in a record of a.
  const io::Path path = "/d1/a-0/00000000000000000000.log";
  std::string content = content_of(*c.world.fs, path);
  content[100] = static_cast<char>(content[100] ^ 1);
  put(*c.world.fs, path, content);
  EXPECT_FALSE(c.cleaner().clean_once());
  CleanerStatus status = *c.cleaner().status(kA);
  ASSERT_TRUE(status.last_error.has_value());
  EXPECT_EQ(status.last_error->code, Errc::corrupt);
  EXPECT_EQ(status.verdict.decision, CleaningDecision::waits_after_fault);
  EXPECT_TRUE(c.world.logger.contains("cannot compact a-0: "));
  EXPECT_TRUE(c.cleaner().clean_once());
  EXPECT_TRUE(c.cleaner().status(kB)->last_run.has_value()) << "b is cleaned all the same";
  EXPECT_FALSE(a->read({{0}, ByteCount{10}, true, ReadLimit::log_end})->range.size == ByteCount{0}) << "a is served";
  // Not before its time; then the second failure waits twice as long.
  c.world.clock.advance({59'999});
  EXPECT_FALSE(c.cleaner().clean_once());
  EXPECT_EQ(c.cleaner().status(kA)->faults_in_a_row, 1);
  c.world.clock.advance({1});
  EXPECT_FALSE(c.cleaner().clean_once());
  EXPECT_EQ(c.cleaner().status(kA)->faults_in_a_row, 2);
  EXPECT_EQ(c.cleaner().status(kA)->retry_at, c.world.clock.now() + DurationMs{120'000});
  // Mended.
  content[100] = static_cast<char>(content[100] ^ 1);
  put(*c.world.fs, path, content);
  c.world.clock.advance({120'000});
  EXPECT_TRUE(c.cleaner().clean_once());
  status = *c.cleaner().status(kA);
  EXPECT_FALSE(status.last_error.has_value());
  EXPECT_EQ(status.faults_in_a_row, 0);
}

TEST(LogCleaner, AFullDiskIsNoFailureOfTheDirectory) {
  Cleaning c;
  auto a = c.log(kA);
  a.reset();
  c.manager->shut_down(1).value();
  io::FaultyFileSystem faulty(*c.world.memory);
  c.world.fs = &faulty;
  c.start();
  a = c.manager->find(kA);
  a->set_high_watermark(a->log_end_offset());
  faulty.arm({.counted = io::FileCall::write, .fail_at = 1, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = 28});
  EXPECT_FALSE(c.cleaner().clean_once());
  faulty.disarm();
  EXPECT_EQ(c.cleaner().status(kA)->last_error->code, Errc::no_space);
  EXPECT_FALSE(c.manager->directories()[0].offline.has_value());
  c.world.clock.advance({60'000});
  EXPECT_TRUE(c.cleaner().clean_once());

  // A failing disk is one.
  c.dirty(*a, a->segments().size() + 2);
  faulty.arm({.counted = io::FileCall::sync, .fail_at = 1});
  EXPECT_FALSE(c.cleaner().clean_once());
  faulty.disarm();
  EXPECT_TRUE(c.manager->directories()[0].offline.has_value());
  c.manager.reset();
}

TEST(LogCleaner, APausedLogIsLeftAlone) {
  Cleaning c;
  c.log(kA);
  c.cleaner().abort_and_pause(kA);
  c.cleaner().abort_and_pause(kA);
  EXPECT_FALSE(c.cleaner().clean_once());
  c.cleaner().resume(kA);
  EXPECT_FALSE(c.cleaner().clean_once());
  c.cleaner().resume(kA);
  EXPECT_TRUE(c.cleaner().clean_once());
}

// Kafka's interval of retention leaves compacted logs alone as well.
TEST(LogCleaner, RetentionOfACompactedLogIsTheCleanersWork) {
  Cleaning c;
  auto a = c.log(kA);
  const Offset second = a->segments()[1].base_offset;
  a->advance_log_start(second).value();
  c.manager->check_retention();
  EXPECT_EQ(a->segments().front().base_offset, Offset{0});
  c.cleaner().abort_and_pause(kA);
  c.cleaner().clean_once();
  EXPECT_EQ(a->segments().front().base_offset, Offset{0}) << "paused";
  c.cleaner().resume(kA);
  LogConfig never = a->config();
  never.min_cleanable_dirty_ratio = 1;
  a->update_config(never);
  EXPECT_FALSE(c.cleaner().clean_once());
  EXPECT_EQ(a->segments().front().base_offset, second) << "what lies below the log start goes whatever the policy";

  never.cleanup_delete = true;
  never.retention_ms = {1000};
  a->update_config(never);
  c.world.clock.advance({10'000});
  c.cleaner().clean_once();
  EXPECT_EQ(a->log_start_offset(), a->log_end_offset());
}

TEST(LogCleaner, RetentionGoesOnWithoutACleaner) {
  CleanerOptions off;
  off.enable = false;
  Cleaning c(off);
  auto a = c.log(kA);
  a->advance_log_start(a->segments()[1].base_offset).value();
  c.manager->check_retention();
  EXPECT_EQ(a->segments().front().base_offset, a->log_start_offset());
}

TEST(LogCleaner, RetentionThatFailsTakesTheDirectoryOffline) {
  Cleaning c;
  auto a = c.log(kA);
  a.reset();
  c.manager->shut_down(1).value();
  io::FaultyFileSystem faulty(*c.world.memory);
  c.world.fs = &faulty;
  c.config.min_cleanable_dirty_ratio = 1;
  c.start();
  a = c.manager->find(kA);
  a->set_high_watermark(a->log_end_offset());
  a->advance_log_start(a->segments()[1].base_offset).value();
  faulty.arm({.counted = io::FileCall::rename, .fail_at = 1});
  EXPECT_FALSE(c.cleaner().clean_once());
  faulty.disarm();
  EXPECT_TRUE(c.manager->directories()[0].offline.has_value());
  c.manager.reset();
}

// The executors live as long as the cleaner cleans.
TEST(LogCleaner, RunsOnItsExecutorsUntilItIsStopped) {
  CleanerOptions options;
  options.backoff = {1000};
  Cleaning c(options);
  auto a = c.log(kA);
  ManualExecutor* executor = nullptr;
  int made = 0;
  const auto factory = [&](int) {
    ++made;
    auto fresh = std::make_unique<ManualExecutor>(c.world.clock);
    executor = fresh.get();
    return fresh;
  };
  c.manager->start_cleaner(factory);
  EXPECT_EQ(made, 1);
  executor->run_ready();
  EXPECT_TRUE(c.cleaner().status(kA)->last_run.has_value());
  const Offset first = c.cleaner().status(kA)->last_run->to;
  c.dirty(*a, a->segments().size() + 1);
  c.world.clock.advance({999});
  executor->run_ready();
  EXPECT_EQ(c.cleaner().status(kA)->last_run->to, first);
  c.world.clock.advance({1});
  executor->run_ready();
  EXPECT_GT(c.cleaner().status(kA)->last_run->to, first);
  options.threads = 2;
  c.cleaner().reconfigure(options);
  EXPECT_EQ(made, 3);
  options.enable = false;
  c.cleaner().reconfigure(options);
  EXPECT_EQ(made, 3);
}

TEST(IoThrottle, SpreadsBytesOverTime) {
  ManualClock clock;
  IoThrottle throttle(clock, 1000);
  EXPECT_EQ(throttle.note({500}), DurationNs{500'000'000});
  clock.advance({500});
  EXPECT_EQ(throttle.note({0}), DurationNs{0});
  EXPECT_EQ(throttle.note({100}), DurationNs{100'000'000});
  EXPECT_EQ(throttle.note({100}), DurationNs{200'000'000}) << "the second thread waits behind the first";
  clock.advance({10'000});
  EXPECT_EQ(throttle.note({1000}), DurationNs{1'000'000'000}) << "idle time is not saved up";
  throttle.set_rate(DBL_MAX);
  EXPECT_EQ(throttle.note({INT64_MAX}), DurationNs{0});
}

TEST(LogCleaner, WaitsForItsTurnAtTheDisk) {
  World world;
  auto log = open_log(world, compacted());
  for (int key = 0; log->segments().size() < 4; ++key) {
    append_keyed(*log, {{{std::to_string(key), std::string(200, 'v'), world.clock.now()}}, {}});
  }
  CleanerOptions options;
  options.io_max_bytes_per_second = 1000;
  LogCleaner::Owner owner;
  owner.logs = [&] { return std::vector<LogCleaner::ManagedLog>{{log, 0}}; };
  owner.directory_failed = [](std::size_t, const Error& why) { ADD_FAILURE() << why.message(); };
  DurationNs waited{0};
  owner.wait = [&](DurationNs how_long) {
    waited += how_long;
    world.clock.advance({how_long.value / 1'000'000 + 1});
  };
  LogCleaner cleaner(world.environment(), {"/data"}, options, owner);
  const ByteCount size = log->size() - log->segments().back().size;
  EXPECT_TRUE(cleaner.clean_once());
  // Read twice and written once, at 1000 bytes a second.
  EXPECT_GT(waited.value, size.value * 5 / 2 * 1'000'000);
  EXPECT_LT(waited.value, size.value * 4 * 1'000'000);
}

// The two steps of a background round that hold a log.
enum class BackgroundStep { compaction, retention };

class CleanNowDuring : public testing::TestWithParam<BackgroundStep> {};

TEST_P(CleanNowDuring, WaitsForTheBackgroundRound) {
  World world;
  auto log = open_log(world, compacted());
  const auto add_dirty_segment = [&] {
    append_keyed(*log, {{{"key", "value", world.clock.now()}}, {}});
    log->roll().value();
  };
  add_dirty_segment();
  std::optional<LogCleaner> cleaner;
  std::future<Result<std::optional<CleanerStatus::Run>>> requested;
  std::atomic<bool> was_requested = false;
  const auto request_during = [&](BackgroundStep step) {
    if (step != GetParam() || was_requested.exchange(true)) return;
    add_dirty_segment();
    requested = std::async(std::launch::async, [&] { return cleaner->clean_now(log->partition()); });
    EXPECT_EQ(requested.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  };
  LogCleaner::Owner owner;
  owner.logs = [&] { return std::vector<LogCleaner::ManagedLog>{{log, 0}}; };
  owner.directory_failed = [](std::size_t, const Error& why) { ADD_FAILURE() << why.message(); };
  owner.wait = [&](DurationNs) { request_during(BackgroundStep::compaction); };
  owner.apply_retention = [&](const LogCleaner::ManagedLog&) { request_during(BackgroundStep::retention); };
  CleanerOptions options;
  options.io_max_bytes_per_second = 1;
  cleaner.emplace(world.environment(), std::vector<io::Path>{"/data"}, options, owner);

  EXPECT_TRUE(cleaner->clean_once());
  ASSERT_TRUE(requested.valid());
  const auto run = requested.get();
  ASSERT_TRUE(run.has_value()) << run.error().message();
  ASSERT_TRUE(run->has_value());
  EXPECT_EQ((*run)->to, Offset{2});
  EXPECT_EQ(records_of(*log).size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(LogCleaner, CleanNowDuring,
                         testing::Values(BackgroundStep::compaction, BackgroundStep::retention));

TEST(LogCleaner, CleanNowRejectsAPausedLog) {
  Cleaning c;
  c.log(kA);
  c.cleaner().abort_and_pause(kA);
  EXPECT_EQ(c.cleaner().clean_now(kA).error().code, Errc::locked);
  c.cleaner().resume(kA);
  EXPECT_TRUE(c.cleaner().clean_now(kA).value().has_value());
}

bool never() { return false; }

TEST(LogCleaner, CleanFullyRemovesATombstoneOnlyOnceItHasExpired) {
  Cleaning c;
  c.config.delete_retention_ms = DurationMs{5};
  const auto log = c.log(kA, 1);
  append_keyed(*log, {{{"gone", "1"}, {"kept", "1"}, {"gone", std::nullopt}}, {}});
  for (int call = 0; call < 2; ++call) {
    c.cleaner().clean_fully(kA, never).value();
    EXPECT_EQ(records_of(*log).size(), 2u);
  }
  c.world.clock.advance(DurationMs{5});
  c.cleaner().clean_fully(kA, never).value();
  EXPECT_EQ(records_of(*log).size(), 1u);
}

TEST(LogCleaner, CleanFullyMakesAsManyPassesAsASmallMapNeeds) {
  Cleaning c({.dedupe_buffer_size = ByteCount{240}});
  const auto log = c.log(kA, 1);
  for (int i = 0; i < 60; ++i) append_keyed(*log, {{{std::to_string(i % 30), "v"}}, {}});
  c.cleaner().clean_fully(kA, never).value();
  EXPECT_EQ(records_of(*log).size(), 30u);
  EXPECT_GT(c.cleaner().status(kA)->last_run->from, Offset{0});
}

TEST(LogCleaner, CleanFullyLeavesTheLogAloneIfItIsPausedOrCancelled) {
  Cleaning c;
  const auto log = c.log(kA);
  const std::size_t records = records_of(*log).size();
  c.cleaner().abort_and_pause(kA);
  EXPECT_EQ(c.cleaner().clean_fully(kA, never).error().code, Errc::locked);
  c.cleaner().resume(kA);
  EXPECT_EQ(c.cleaner().clean_fully(kA, [] { return true; }).error().code, Errc::closed);
  EXPECT_EQ(records_of(*log).size(), records);
  EXPECT_TRUE(c.cleaner().clean_once());
}

TEST(LogCleaner, ANewLogInheritsNoLine) {
  Cleaning c;
  c.restart_with_checkpoint("0\n1\na 0 5\n");
  c.log(kA);
  EXPECT_EQ(c.checkpoint(), "0\n1\na 0 0\n");
}

}  // namespace
}  // namespace cordwood::storage::log_cleaner_test
