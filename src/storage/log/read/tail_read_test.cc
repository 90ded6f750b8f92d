// read_if_cached() takes a shortcut for the latest appends (segment/recent_appends.h), and read() does not.
#include <cstdint>
#include <memory>

#include "io/faulty_file_system.h"
#include "storage/log_testing.h"
#include "storage/segment/recent_appends.h"

namespace cordwood::storage::tail_read_test {
namespace {

using namespace testing_support;

class TailRead : public testing::Test {
 protected:
  TailRead() {
    world.fs = &disk;
    log = open_log(world, small_segments());
  }

  // Compares both kinds of read for the last offsets of the log, with every limit.
  void expect_same_results() const {
    const Offset end = log->log_end_offset();
    for (Offset from = std::max(log->log_start_offset(), end - OffsetDelta{12}); from <= end; from = next(from)) {
      for (const ReadLimit limit : {ReadLimit::log_end, ReadLimit::high_watermark, ReadLimit::last_stable}) {
        for (const std::int64_t max_bytes : {0, 200, 1000})
          expect_same_result({from, {max_bytes}, max_bytes == 200, limit});
      }
    }
  }
  void expect_same_result(const ReadOptions& options) const {
    const ReadResult slow = log->read(options).value();
    const ReadResult fast = log->read_if_cached(options).value().value();
    ASSERT_EQ(fast.range.size, slow.range.size) << options.from.value;
    ASSERT_EQ(fast.range.position, slow.range.position);
    ASSERT_EQ(fast.range.source, slow.range.source);
    ASSERT_EQ(fast.aborted, slow.aborted);
    ASSERT_EQ(fast.in_older_segment, slow.in_older_segment);
    ASSERT_EQ(fast.first_entry_incomplete, slow.first_entry_incomplete);
  }
  std::int64_t file_reads_from(Offset from) {
    disk.arm({.counted = io::FileCall::read});
    EXPECT_GT(log->read_if_cached({from, ByteCount{1 * MiB}}).value().value().range.size, ByteCount{0});
    return disk.calls();
  }

  World world;
  io::FaultyFileSystem disk{*world.memory};
  std::shared_ptr<PartitionLog> log;
};

TEST_F(TailRead, ReadsOnlyTheFirstHeaderOfTheLatestAppends) {
  log->update_config(LogConfig());
  constexpr auto kRemembered = static_cast<std::int64_t>(segment_parts::RecentAppends::kCapacity);
  for (std::int64_t i = 0; i <= kRemembered; ++i) append(*log, {.records = 2});
  // The high watermark stays below the log end.
  ByteVector batch = make_batch({});
  log->append_as_leader(batch, LeaderEpoch{0}, AppendOrigin::client);
  EXPECT_EQ(file_reads_from(Offset{2 * kRemembered}), 1);
  EXPECT_EQ(file_reads_from(Offset{4}), 1);
  EXPECT_GT(file_reads_from(Offset{5}), 1) << "inside a batch";
  EXPECT_GT(file_reads_from(Offset{2}), 1) << "too long ago";
}

TEST_F(TailRead, ReportsACorruptHeaderOfTheLatestAppends) {
  append(*log, {});
  append(*log, {});
  const auto file = disk.open(io::join(log->directory(), "00000000000000000000.log"), io::OpenMode::read_write).value();
  const ReadOptions options{Offset{0}, ByteCount{1 * MiB}};
  for (const std::size_t zeros : {std::size_t{12}, record::kHeaderSize}) {
    file->write_at(FilePosition{0}, ByteVector(zeros)).value();
    EXPECT_FALSE(log->read_if_cached(options).value().has_value());
    EXPECT_EQ(log->read(options).error().code, Errc::corrupt);
  }
}

TEST_F(TailRead, ForgetsTruncatedAppends) {
  for (int i = 0; i < 4; ++i) append(*log, {});
  log->truncate_to(Offset{1}).value();
  // One append, whose second batch has an offset that began an append before.
  ByteVector first = make_batch({.value_size = 100});
  ByteVector second = make_batch({});
  std::vector<AppendResult> results;
  log->append_all_as_leader(std::vector<MutableBytesView>{first, second}, LeaderEpoch{0}, AppendOrigin::client,
                            results);
  log->set_high_watermark(log->log_end_offset());
  expect_same_results();
}

TEST_F(TailRead, AgreesWithAFullSearchWhateverHappensToTheLog) {
  SeededRandom random(23);
  const auto below = [&](std::int64_t bound) {
    return static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(bound)));
  };
  for (int step = 0; step < 150 && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    const std::int64_t choice = below(20);
    const Offset recent = std::max(log->log_start_offset(), log->log_end_offset() - OffsetDelta{below(4)});
    if (choice == 0) {
      log->truncate_to(recent).value();
    } else if (choice == 1) {
      log->truncate_as_follower(recent).value();
    } else if (choice == 2) {
      log->advance_log_start(std::min(recent, log->high_watermark())).value();
      log->apply_retention(world.clock.now()).value();
    } else if (choice < 6) {
      append(*log, {.producer_id = step, .transactional = true});
      expect_same_results();
      append_marker(*log, step, choice != 3);
    } else if (choice < 9) {
      log->set_high_watermark(recent);
    } else {
      ByteVector batch = make_batch({.records = 1 + static_cast<int>(below(3))});
      log->append_as_leader(batch, LeaderEpoch{0}, AppendOrigin::client);
    }
    expect_same_results();
  }
}

}  // namespace
}  // namespace cordwood::storage::tail_read_test
