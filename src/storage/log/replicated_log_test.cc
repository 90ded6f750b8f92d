// append_replicated() and truncate_as_follower().
#include <cerrno>

#include "io/faulty_file_system.h"
#include "record/batch.h"
#include "storage/log/maintenance/log_copy.h"
#include "storage/log/write/append_batches.h"
#include "storage/log_testing.h"
#include "storage/manager/log_manager.h"

namespace cordwood::storage::replicated_log_test {
namespace {

using namespace testing_support;
using Bases = std::vector<std::int64_t>;

ByteVector batch(std::int64_t base, std::int32_t epoch, int records = 1, std::size_t value_size = 20) {
  return make_batch({.records = records, .value_size = value_size, .base_offset = {base}, .leader_epoch = epoch});
}

ByteVector marker(std::int64_t offset, std::int32_t epoch, std::int64_t producer_id, bool aborts) {
  ByteVector bytes = make_marker(producer_id, 0, aborts);
  record::set_last_offset(bytes, {offset});
  record::set_leader_epoch(bytes, epoch);
  return bytes;
}

AppendResult replicate(PartitionLog& log, const std::vector<ByteVector>& batches) {
  ByteVector bytes;
  for (const ByteVector& one : batches) bytes.insert(bytes.end(), one.begin(), one.end());
  return log.append_replicated(split_replicated_batches(bytes));
}

Bases batch_bases(const PartitionLog& log) {
  Bases bases;
  for (const record::BatchHeader& header : read_all(log, log.log_start_offset())) {
    bases.push_back(header.base_offset.value);
  }
  return bases;
}

class ReplicatedLog : public testing::Test {
 protected:
  ReplicatedLog() {
    world.fs = &disk;
    log = open_log(world, small_segments());
  }

  World world;
  io::FaultyFileSystem disk{*world.memory};
  std::shared_ptr<PartitionLog> log;
};

TEST_F(ReplicatedLog, WritesAFetchWithOneCall) {
  disk.clear_trace();
  const AppendResult result = replicate(*log, {batch(0, 1), batch(1, 1), batch(2, 1), batch(3, 1)});
  EXPECT_EQ(result.base_offset, Offset{0});
  EXPECT_EQ(result.last_offset, Offset{3});
  const auto writes_log = [](const std::string& call) { return call.starts_with("write") && call.contains(".log "); };
  EXPECT_EQ(std::ranges::count_if(disk.trace(), writes_log), 1);
}

TEST_F(ReplicatedLog, SplitsAFetchOverSegmentsAndTakesABatchThatIsLargerThanOne) {
  const std::int64_t far = std::int64_t{INT32_MAX} + 10;
  const AppendResult result = replicate(*log, {batch(0, 1, 1, 400), batch(1, 1, 1, 400), batch(2, 1, 1, 400),
                                               batch(3, 1, 1, 3000), batch(7, 1), batch(far, 1)});
  ASSERT_EQ(result.fault, AppendFault::none);
  EXPECT_EQ(batch_bases(*log), (Bases{0, 1, 2, 3, 7, far}));
  Bases segments;
  for (const SegmentInfo& segment : log->segments()) segments.push_back(segment.base_offset.value);
  EXPECT_EQ(segments, (Bases{0, 2, 3, 4, far}));
}

TEST_F(ReplicatedLog, AppliesNoProducerRuleButKeepsTheProducerState) {
  replicate(*log, {make_batch({.producer_id = 7, .producer_epoch = 0, .transactional = true, .leader_epoch = 1})});
  const BatchSpec plain{.producer_id = 7, .sequence = 9, .base_offset = {2}, .leader_epoch = 1};
  ASSERT_EQ(replicate(*log, {marker(1, 1, 7, true), make_batch(plain)}).fault, AppendFault::none);
  log->set_high_watermark(Offset{3});
  EXPECT_EQ(log->read({Offset{0}, ByteCount{1000}, true, ReadLimit::last_stable})->aborted,
            (std::vector<AbortedTransaction>{{7, Offset{0}}}));
  EXPECT_TRUE(append(*log, plain, AppendOrigin::client, LeaderEpoch{2}).duplicate);
}

TEST_F(ReplicatedLog, AnAppendThatIsRepeatedAfterAFullDiskKeepsTheStartOfEachEpoch) {
  replicate(*log, {batch(0, 4)});
  disk.arm({.counted = io::FileCall::write, .fail_at = 1, .sys_errno = ENOSPC});
  EXPECT_EQ(replicate(*log, {batch(1, 4), batch(2, 6)}).error.value().code, Errc::no_space);
  EXPECT_EQ(log->last_record_epoch(), LeaderEpoch{4});
  EXPECT_EQ(replicate(*log, {batch(1, 4), batch(2, 6)}).fault, AppendFault::none);
  EXPECT_EQ(log->epochs(), (std::vector<EpochEntry>{{{4}, {0}}, {{6}, {2}}}));
}

TEST_F(ReplicatedLog, AnEpochWithoutRecordsGivesWayToAnEarlierOneAlsoAfterACrash) {
  replicate(*log, {batch(0, 4)});
  log->begin_leader_epoch(LeaderEpoch{5}).value();
  log->flush().value();
  EXPECT_EQ(log->last_record_epoch(), LeaderEpoch{4});
  replicate(*log, {batch(1, 4)});
  const std::vector<EpochEntry> expected{{{4}, {0}}};
  EXPECT_EQ(log->epochs(), expected);
  log.reset();
  EXPECT_EQ(open_log(world, small_segments(StopKind::unclean))->epochs(), expected);
}

TEST_F(ReplicatedLog, AnEpochThatALoadHasDroppedDoesNotReturnAfterACrash) {
  replicate(*log, {batch(0, 1)});
  log->begin_leader_epoch(LeaderEpoch{5}).value();
  log->flush().value();
  log.reset();
  log = open_log(world, small_segments(StopKind::unclean));
  replicate(*log, {batch(1, 2)});
  log.reset();
  const std::vector<EpochEntry> expected{{{1}, {0}}, {{2}, {1}}};
  EXPECT_EQ(open_log(world, small_segments(StopKind::unclean))->epochs(), expected);
}

TEST_F(ReplicatedLog, ATruncationEndsTheLogWithItsLastBatch) {
  replicate(*log, {batch(0, 1, 3), batch(3, 1, 3), batch(20, 2, 3)});
  log->set_high_watermark(Offset{23});
  log->truncate_as_follower(Offset{15}).value();
  EXPECT_EQ(log->log_end_offset(), Offset{6}) << "in a gap";
  log->truncate_as_follower(Offset{4}).value();
  EXPECT_EQ(log->log_end_offset(), Offset{3}) << "inside a batch";
  EXPECT_EQ(log->high_watermark(), Offset{3});
  EXPECT_EQ(log->last_record_epoch(), LeaderEpoch{1});
  log->truncate_as_follower(Offset{1}).value();
  EXPECT_EQ(log->log_end_offset(), Offset{0});
  EXPECT_EQ(log->last_record_epoch(), std::nullopt);
}

TEST_F(ReplicatedLog, ATruncationReopensTheTransactionWhoseMarkerItRemoves) {
  replicate(*log,
            {batch(0, 1), make_batch({.producer_id = 7, .transactional = true, .base_offset = {1}, .leader_epoch = 1}),
             marker(2, 1, 7, true)});
  log->truncate_as_follower(Offset{2}).value();
  log->set_high_watermark(Offset{2});
  EXPECT_EQ(log->last_stable_offset(), Offset{1});
  replicate(*log, {marker(2, 2, 7, false)});
  log->set_high_watermark(Offset{3});
  EXPECT_EQ(log->last_stable_offset(), Offset{3});
  EXPECT_TRUE(log->read({Offset{0}, ByteCount{1000}, true, ReadLimit::last_stable})->aborted.empty());
}

TEST_F(ReplicatedLog, ARangeThatWasReadBeforeATruncationNeverHoldsLaterRecords) {
  for (const std::int64_t cut : {2, 2, 1, 0}) {
    while (log->log_end_offset() < Offset{3}) replicate(*log, {batch(log->log_end_offset().value, 1)});
    const FileRange range = log->read({Offset{cut}, ByteCount{1}, true, ReadLimit::log_end})->range;
    const auto content = [&] {
      ByteVector bytes(static_cast<std::size_t>(range.size.value));
      bytes.resize(range.source->read_at(range.position, bytes).value());
      return bytes;
    };
    const ByteVector before = content();
    log->truncate_as_follower(Offset{cut}).value();
    replicate(*log, {batch(cut, 1, 1, 21)});
    EXPECT_TRUE(content().empty() || content() == before) << "truncated to " << cut;
    log->truncate_as_follower(Offset{cut}).value();
  }
}

TEST_F(ReplicatedLog, ATruncationDuringACopyRestartsTheCopy) {
  replicate(*log, {batch(0, 1), batch(1, 1)});
  LogCopy copy{.directory = "/other/t-0.future"};
  bool has_truncated = false;
  disk.before_each_call([&](io::FileCall call, const std::string& subject) {
    if (call != io::FileCall::open || !subject.contains("future/0") || std::exchange(has_truncated, true)) return;
    log->truncate_as_follower(Offset{1}).value();
  });
  EXPECT_GT(log->copy_into(copy, ByteCount{MiB}).value(), ByteCount{0});
  ASSERT_TRUE(has_truncated);
  EXPECT_EQ(log->copy_into(copy, ByteCount{MiB}).value(), ByteCount{0});
  EXPECT_EQ(copy.parts.at(0).copied, log->size());
  disk.before_each_call({});
}

struct Manager {
  explicit Manager(LogEnvironment environment) {
    logs = LogManager::open(std::move(environment), {.log_dirs = {"/d"}}).value();
    logs->load({.config_of = [](const std::string&) { return small_segments().config; }}).value();
    log = logs->get_or_create({"t", {0}}, Uuid{7, 7}, small_segments().config).value();
  }
  std::unique_ptr<LogManager> logs;
  std::shared_ptr<PartitionLog> log;
};

// Offsets 0 to 2 have epoch 1, and 3 to 7 epoch 2. Two batches fill a segment.
void fill_and_flush(Manager& manager) {
  for (int offset = 0; offset < 8; ++offset) replicate(*manager.log, {batch(offset, offset < 3 ? 1 : 2, 1, 400)});
  manager.log->set_high_watermark(Offset{8});
  manager.log->flush().value();
  manager.logs->write_checkpoints().value();
}

TEST(ReplicatedLogPowerCut, LeavesAPrefixOfTheOldOrTheNewLogWithTheRightEpochs) {
  World world;
  io::FaultyFileSystem disk(*world.memory);
  world.fs = &disk;
  Manager manager(world.environment());
  fill_and_flush(manager);

  world.memory->sync_everything();

  struct Cut {
    std::unique_ptr<io::MemFileSystem> disk;
    bool is_after_truncation;
  };
  std::vector<Cut> cuts;
  bool has_truncated = false;
  const auto cut_power = [&] {
    for (int i = 0; i < 3; ++i) cuts.push_back({world.memory->crash_clone(cuts.size()), has_truncated});
  };
  disk.before_each_call([&](io::FileCall call, const std::string&) {
    if (contains(io::FileCall::sync | io::FileCall::sync_directory | io::FileCall::rename, call)) cut_power();
  });
  manager.logs->truncate_as_follower({"t", {0}}, Offset{3}).value();
  has_truncated = true;
  for (int offset = 3; offset < 10; ++offset) {
    replicate(*manager.log, {batch(offset, offset < 5 ? 1 : 3, 1, 300)});
    cut_power();
  }
  disk.before_each_call({});

  for (std::size_t seed = 0; seed < cuts.size(); ++seed) {
    SCOPED_TRACE(seed);
    MemoryLogger logger;
    const Manager after({cuts[seed].disk.get(), &world.clock, &world.random, &logger});
    SCOPED_TRACE(testing::PrintToString(logger.lines()));
    if (const std::optional<Offset> gap = after.log->recovery().unflushed_gap) {
      EXPECT_TRUE(cuts[seed].is_after_truncation) << "only unflushed appends can leave a gap";
      after.logs->truncate_as_follower({"t", {0}}, *gap).value();
    }
    const std::vector<record::BatchHeader> headers = read_all(*after.log, Offset{0});
    ASSERT_GE(headers.size(), 3u);
    for (std::size_t i = 0; i < headers.size(); ++i) {
      const std::int32_t epoch = headers[i].partition_leader_epoch;
      ASSERT_EQ(headers[i].base_offset.value, static_cast<std::int64_t>(i));
      EXPECT_EQ(after.log->end_offset_for_epoch(epoch).epoch, epoch);
      EXPECT_FALSE(cuts[seed].is_after_truncation && epoch == 2);
    }
    EXPECT_EQ(after.log->last_record_epoch(), LeaderEpoch{headers.back().partition_leader_epoch});
    EXPECT_FALSE(cuts[seed].is_after_truncation && after.log->high_watermark() > Offset{3});
  }
}

TEST(ReplicatedLogFailure, AFailedTruncationTakesTheDirectoryOffline) {
  World world;
  io::FaultyFileSystem disk(*world.memory);
  world.fs = &disk;
  Manager manager(world.environment());
  fill_and_flush(manager);
  disk.arm({.counted = io::FileCall::truncate, .fail_at = 1});
  EXPECT_FALSE(manager.logs->truncate_as_follower({"t", {0}}, Offset{3}));
  EXPECT_TRUE(manager.logs->directories()[0].offline);
}

TEST_F(ReplicatedLog, AMoveThatCannotBeUndoneIsReportedAsAFailure) {
  replicate(*log, {batch(0, 1)});
  log->flush().value();
  LogCopy copy{.directory = "/other/t-0.future"};
  log->copy_into(copy, ByteCount{MiB}).value();
  std::optional<Error> failure;
  log->on_failure([&](const Error& why) { failure = why; });
  disk.arm({.counted = io::FileCall::rename, .fail_at = 2, .repeat = io::Fault::Repeat::from_then_on});
  EXPECT_FALSE(log->move_into(copy, "/other/t-0", "/data/t-0.delete", ByteCount{MiB}));
  EXPECT_EQ(failure.value().code, Errc::io);
}

}  // namespace
}  // namespace cordwood::storage::replicated_log_test
