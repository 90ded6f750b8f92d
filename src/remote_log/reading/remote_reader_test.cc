#include "remote_log/reading/remote_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/executor.h"
#include "base/io_pool.h"
#include "remote_log/remote_log_testing.h"
#include "storage/index/lookup_trace.h"
#include "storage/segment/batch_scan.h"

namespace cordwood::remote_log::remote_reader_test {

using storage::AbortedTransaction;
using testing::ElementsAre;
using testing::HasSubstr;
using Offsets = std::vector<std::int64_t>;

constexpr TimestampMs kFirstTime = SegmentMaker::kFirstTime;

ByteVector bytes_of(const FileRange& range) {
  ByteVector bytes(static_cast<std::size_t>(range.size.value));
  if (!bytes.empty()) {
    EXPECT_EQ(range.source->read_at(range.position, bytes).value(), bytes.size());
  }
  return bytes;
}

Offsets base_offsets(const StoredBatches& batches) {
  Offsets offsets;
  const FileRange& range = batches.range;
  if (range.size.value == 0) return offsets;
  storage::BatchScan scan(*range.source, range.position, range.position + range.size);
  while (const auto batch = scan.next().value()) offsets.push_back(batch->base_offset.value);
  return offsets;
}

SegmentMaker batches_of_two(std::int64_t base, int batches, std::size_t value_size = 20) {
  SegmentMaker maker({base});
  for (int i = 0; i < batches; ++i) maker.records(2, value_size);
  return maker;
}

class RemoteReaderTest : public testing::Test {
 protected:
  explicit RemoteReaderTest(const std::optional<AivenSettings>& aiven = {}) : store_(aiven) {}

  RemoteSegment add(const TestSegment& made) {
    RemoteSegment segment = store_.upload(made);
    segment.state = SegmentState::copy_started;
    EXPECT_TRUE(catalog_.add(segment));
    EXPECT_TRUE(catalog_.update({segment.partition, segment.id, SegmentState::copy_finished, segment.custom_metadata}));
    end_ = std::max(end_, next(segment.last_offset));
    return *catalog_.segment(segment.id);
  }
  RemoteSegment add(const SegmentMaker& maker) { return add(maker.close()); }

  void overwrite(const RemoteSegment& segment, std::string_view suffix, BytesView bytes) {
    for (const std::string& key : store_.segments->keys(segment)) {
      if (!key.ends_with(suffix)) continue;
      const auto file = store_.fs.open("/archive/" + key, io::OpenMode::create).value();
      file->truncate({0}).value();
      file->write_at({0}, bytes).value();
    }
  }

  SegmentChain chain() const { return {catalog_, LogHistory({{{0}, {0}}}, end_)}; }
  Result<StoredBatches> read(std::int64_t from, std::int64_t max_bytes = 1 * MiB,
                             ReadPattern pattern = ReadPattern::random) const {
    return reader_.read(chain(), {.from = {from}, .max_bytes = {max_bytes}, .pattern = pattern}, end_, {});
  }
  // Reads as a consumer does, until the end or an error.
  Result<void> consume(std::int64_t from, ByteVector& into, std::int64_t max_bytes = 1 * MiB) {
    for (Offset offset{from}; offset < end_; runner_.run_ready()) {
      const StoredBatches batches = TRY(read(offset.value, max_bytes, ReadPattern::sequential));
      const ByteVector bytes = bytes_of(batches.range);
      into.insert(into.end(), bytes.begin(), bytes.end());
      offset = batches.next_offset;
    }
    return {};
  }
  std::int64_t offset_at(TimestampMs time, std::int64_t from = 0) const {
    const auto found = reader_.find_by_timestamp(chain(), time, {{from}, end_}, {}).value();
    return found ? found->offset.value : -1;
  }
  std::int64_t store_reads() const { return store_.faults->calls(StoreCall::read); }

  TestStore store_;
  PartitionCatalog catalog_{test_partition()};
  Offset end_{0};
  // The smallest budget: blocks have 128 KiB.
  std::shared_ptr<MemoryPool> memory_ = std::make_shared<MemoryPool>(ByteCount{2 * MiB});
  ManualExecutor runner_{store_.clock};
  IoPool pool_{runner_, runner_};
  RemoteReader reader_{*store_.segments, store_.clock, {memory_, &pool_}};
};

TEST_F(RemoteReaderTest, ReturnsWholeBatchesFromEveryOffset) {
  const TestSegment made = batches_of_two(0, 40).close();
  add(made);
  const std::int64_t batch_size = made.remote.size.value / 40;
  for (std::int64_t offset = 0; offset < 76; ++offset) {
    const std::int64_t base = offset / 2 * 2;
    EXPECT_THAT(base_offsets(read(offset, 3 * batch_size - 1).value()), ElementsAre(base, base + 2));
    EXPECT_THAT(base_offsets(read(offset, 0).value()), ElementsAre(base));
  }
  EXPECT_EQ(bytes_of(read(0)->range), made.bytes);
  EXPECT_THAT(base_offsets(reader_.read(chain(), {.from = {1}, .end = {5}}, end_, {}).value()), ElementsAre(0, 2));
  EXPECT_EQ(store_reads(), 2) << "the log and its index";
}

TEST_F(RemoteReaderTest, ContinuesInTheNextSegmentAfterAGapOfAFormerlyCompactedTopic) {
  add(SegmentMaker({0}).records(2).skip(3).records(1).skip(14));
  add(SegmentMaker({20}).skip(5).records(2).skip(3));
  EXPECT_THAT(base_offsets(read(3).value()), ElementsAre(5));
  EXPECT_THAT(base_offsets(read(6).value()), ElementsAre(25));
  const StoredBatches tail = read(27).value();
  EXPECT_EQ(tail.range.size.value, 0);
  EXPECT_EQ(tail.next_offset, Offset{30});
}

TEST_F(RemoteReaderTest, ReadsOverlappingSegmentsWithoutRepeatingABatch) {
  add(batches_of_two(0, 5));
  add(batches_of_two(6, 5));
  ByteVector consumed;
  ASSERT_TRUE(consume(0, consumed));
  EXPECT_EQ(consumed, batches_of_two(0, 8).close().bytes);
}

TEST_F(RemoteReaderTest, IgnoresTheTailThatAnUncleanElectionHasAbandoned) {
  add(SegmentMaker({0}).transactional(7, 2).records(2).abort(7, {0}));
  const SegmentChain replaced(catalog_, LogHistory({{{0}, {0}}, {{1}, {2}}}, {9}));
  EXPECT_THAT(base_offsets(reader_.read(replaced, {.from = {0}}, {2}, {}).value()), ElementsAre(0));
  EXPECT_THAT(reader_.aborted_transactions(replaced, {0}, {2}, {2}, {})->aborted, ElementsAre());
}

TEST_F(RemoteReaderTest, NoChangedByteOfTheLogAltersOrSkipsARecord) {
  const TestSegment made = batches_of_two(0, 8).close();
  const RemoteSegment segment = add(made);
  const std::size_t batch_size = made.bytes.size() / 8;
  for (std::size_t at = 0; at < made.bytes.size(); ++at) {
    // An intact upload can end with a higher epoch than the catalog says.
    if (at >= 7 * batch_size + record::kPartitionLeaderEpoch && at < 7 * batch_size + record::kMagic) continue;
    ByteVector changed = made.bytes;
    changed[at] ^= std::byte(1 << at / batch_size % 3);
    overwrite(segment, ".log", changed);
    reader_.forget(segment);
    ByteVector consumed;
    const Result<void> outcome = consume(0, consumed, at % 2 == 0 ? 1 : 1 * MiB);
    ASSERT_FALSE(outcome) << at;
    EXPECT_EQ(outcome.error().code, Errc::corrupt) << at;
    EXPECT_THAT(outcome.error().what, HasSubstr(describe(segment)));
    ASSERT_LE(consumed.size(), at / batch_size * batch_size) << at;
    ASSERT_TRUE(std::equal(consumed.begin(), consumed.end(), made.bytes.begin())) << at;
    // A reader that starts in the middle gets its own batch or an error.
    if (const Result<StoredBatches> middle = read(11, 1)) {
      ASSERT_EQ(bytes_of(middle->range), to_vector(BytesView(made.bytes).subspan(5 * batch_size, batch_size))) << at;
    }
  }
}

TEST_F(RemoteReaderTest, RejectsALoweredLeaderEpochInAnyBatch) {
  const TestSegment made = SegmentMaker({0}).epoch(3).records(1).records(1).epoch(5).records(1).records(1).close();
  const RemoteSegment segment = add(made);
  for (std::size_t batch = 0; batch < 4; ++batch) {
    for (const std::int32_t epoch : {2, INT32_MIN}) {
      ByteVector changed = made.bytes;
      store_be(changed, batch * made.bytes.size() / 4 + record::kPartitionLeaderEpoch, epoch);
      overwrite(segment, ".log", changed);
      reader_.forget(segment);
      const auto batches = reader_.read(FoundSegment{segment, end_}, {.from = {static_cast<std::int64_t>(batch)}}, {});
      ASSERT_FALSE(batches) << batch;
      EXPECT_THAT(batches.error().what, HasSubstr("has leader epoch"));
    }
  }
}

TEST_F(RemoteReaderTest, DoesNotPassOnALastLeaderEpochThatChangedOnItsWay) {
  const TestSegment made = SegmentMaker({0}).records(1).close();
  const RemoteSegment segment = add(made);
  ByteVector changed = made.bytes;
  store_be(changed, record::kPartitionLeaderEpoch, std::int32_t{4});
  overwrite(segment, ".log", changed);
  ByteVector cached(changed.size());
  ASSERT_TRUE(reader_.open_log(segment, ReadPattern::random, {})->read_at({0}, cached));
  overwrite(segment, ".log", made.bytes);
  EXPECT_EQ(bytes_of(read(0)->range), made.bytes);
}

TEST_F(RemoteReaderTest, AcceptsBatchesWhoseEpochsTheUploadersCacheLacked) {
  using Epochs = std::vector<storage::EpochEntry>;
  struct Case {
    const char* name;
    std::vector<std::int32_t> batches;
    Epochs catalog;
    Epochs checkpoint;
  };
  const std::vector<Case> cases{
      {"no epoch", {-1, -1, 2}, {{{2}, {0}}}, {{{2}, {0}}}},
      {"lost or trimmed, uploaded by Kafka", {0, 1, 2}, {{{2}, {2}}}, {{{2}, {2}}}},
      {"lost or trimmed, uploaded by Cordwood", {0, 1, 2}, {{{2}, {0}}}, {{{2}, {2}}}},
      {"an epoch without records", {0, 2, 2}, {{{0}, {0}}, {{1}, {1}}, {{2}, {1}}}, {{{0}, {0}}}},
      {"imported, then epoch 0", {7, 8, 0}, {{{0}, {0}}}, {{{0}, {2}}}},
      {"imported, then epoch 1", {0, 7, 8, 1}, {{{0}, {0}}, {{1}, {3}}}, {{{0}, {0}}, {{1}, {3}}}},
      {"stale", {0, 0, 1}, {{{0}, {0}}}, {{{0}, {0}}}}};
  std::uint64_t attempt = 0;
  for (const Case& each : cases) {
    SegmentMaker maker;
    for (const std::int32_t epoch : each.batches) maker.epoch(epoch).records(1);
    TestSegment made = maker.close(test_partition(), ++attempt);
    made.remote.epochs = each.catalog;
    made.closed.companions.leader_epochs = to_vector(as_bytes(storage::encode_epoch_checkpoint(each.checkpoint)));
    const auto batches =
        reader_.read(FoundSegment{store_.upload(made), maker.next_offset()}, {.from = {0}, .max_bytes = {1 * MiB}}, {});
    ASSERT_TRUE(batches) << each.name;
    EXPECT_EQ(bytes_of(batches->range), made.bytes) << each.name;
  }
}

TEST_F(RemoteReaderTest, NoChangedByteOfAnIndexMakesALookupSkipARecord) {
  const TestSegment made = batches_of_two(0, 12).close();
  const RemoteSegment segment = add(made);
  int errors = 0;
  for (const bool is_time_index : {false, true}) {
    const ByteVector& index = is_time_index ? made.closed.companions.time_index : made.closed.companions.offset_index;
    const char* const suffix = is_time_index ? ".timeindex" : ".index";
    for (std::size_t at = 0; at < index.size(); ++at) {
      ByteVector changed = index;
      changed[at] ^= std::byte{4};
      overwrite(segment, suffix, changed);
      reader_.forget(segment);
      for (std::int64_t offset = 1; offset < 24; offset += 3) {
        const Result<StoredBatches> batches = read(offset, 1);
        const auto found = reader_.find_by_timestamp(chain(), kFirstTime + DurationMs{offset}, {{0}, end_}, {});
        errors += !batches || !found;
        if (batches) {
          ASSERT_THAT(base_offsets(*batches), ElementsAre(offset / 2 * 2)) << suffix << at;
        }
        if (found) {
          ASSERT_EQ(found->value().offset.value, offset) << suffix << at;
        }
      }
    }
    overwrite(segment, suffix, index);
  }
  EXPECT_GT(errors, 0);
}

TEST_F(RemoteReaderTest, AMissingShortOrSwappedObjectIsAnErrorUntilItIsRepaired) {
  const TestSegment first = batches_of_two(10, 4).close();
  const TestSegment second = batches_of_two(18, 4).close();
  add(first);
  add(second);
  store_.faults->add_rule({.fault = StoreFault::missing, .key_part = ".log"});
  EXPECT_EQ(read(10).error().code, Errc::not_found);
  overwrite(first.remote, ".log", BytesView(first.bytes).first(first.bytes.size() / 2));
  EXPECT_EQ(read(10).error().code, Errc::corrupt);
  overwrite(first.remote, ".log", second.bytes);
  overwrite(second.remote, ".log", first.bytes);
  EXPECT_EQ(read(10).error().code, Errc::corrupt);
  EXPECT_EQ(read(18).error().code, Errc::corrupt);
  overwrite(first.remote, ".log", first.bytes);
  EXPECT_EQ(bytes_of(read(10)->range), first.bytes);
}

TEST_F(RemoteReaderTest, AHoleInTheCatalogOrACatalogThatLoadsIsAnError) {
  add(SegmentMaker({0}).transactional(7, 2));
  add(batches_of_two(10, 2));
  EXPECT_EQ(read(5).error().code, Errc::out_of_range);
  EXPECT_FALSE(reader_.find_by_timestamp(chain(), kFirstTime + DurationMs{5}, {{0}, end_}, {}));
  EXPECT_FALSE(reader_.aborted_transactions(chain(), {0}, {2}, end_, {}));
  const CatalogAccess not_loaded = [](const CatalogQuery& /*query*/) { return Error{Errc::locked, "loading"}; };
  const SegmentChain loading(not_loaded, LogHistory({}, end_));
  EXPECT_EQ(reader_.read(loading, {.from = {0}}, end_, {}).error().code, Errc::locked);
}

TEST_F(RemoteReaderTest, FindsAbortsInLaterSegmentsAndStopsWhenNoneCanFollow) {
  add(SegmentMaker({0}).transactional(7, 2).transactional(8, 2).abort(8, {2}, Offset{0}));
  add(batches_of_two(5, 2));
  add(SegmentMaker({9}).transactional(9, 1).abort(9, {9}, Offset{0}).abort(7, {0}));
  add(SegmentMaker({12}).transactional(7, 1).abort(7, {12}));
  const StoredBatches batches = read(0).value();
  EXPECT_TRUE(batches.has_transactions);
  EXPECT_THAT(batches.aborted_here, ElementsAre(ProducerId{8}));
  const std::int64_t reads_before = store_reads();
  const RemoteAborts aborts = reader_.aborted_transactions(chain(), {0}, {5}, end_, {}).value();
  EXPECT_THAT(aborts.aborted, ElementsAre(AbortedTransaction{7, {0}}, AbortedTransaction{8, {2}}));
  EXPECT_TRUE(aborts.is_complete);
  EXPECT_EQ(store_reads() - reads_before, 2);
  EXPECT_FALSE(reader_.aborted_transactions(chain(), {0}, {5}, {9}, {})->is_complete);
}

TEST_F(RemoteReaderTest, RejectsEveryChangeOfATransactionIndexThatHasAChecksum) {
  const TestSegment made =
      SegmentMaker({0}).transactional(7, 2).abort(7, {0}).transactional(8, 1).abort(8, {3}).close();
  const RemoteSegment segment = add(made);
  const ByteVector& index = *made.closed.companions.txn_index;
  for (std::size_t at = 0; at < index.size(); ++at) {
    ByteVector changed = index;
    changed[at] ^= std::byte{1};
    overwrite(segment, ".txnindex", changed);
    ASSERT_FALSE(reader_.aborted_transactions(chain(), {0}, end_, end_, {})) << at;
  }
  overwrite(segment, ".txnindex", BytesView(index).first(index.size() / 2));
  EXPECT_EQ(reader_.aborted_entries(segment, {}).error().code, Errc::corrupt);
  overwrite(segment, ".txnindex", index);
  EXPECT_EQ(reader_.aborted_entries(segment, {})->size(), 2U);
}

TEST_F(RemoteReaderTest, RejectsTheTransactionIndexOfAnotherSegmentWithoutAChecksum) {
  RemoteSegment first = add(SegmentMaker({0}).transactional(7, 1).abort(7, {0}));
  first.txn_index_crc.reset();
  ASSERT_TRUE(reader_.aborted_entries(first, {}));
  reader_.forget(first);
  const TestSegment second = SegmentMaker({2}).transactional(7, 1).abort(7, {2}).close();
  overwrite(first, ".txnindex", *second.closed.companions.txn_index);
  EXPECT_EQ(reader_.aborted_entries(first, {}).error().code, Errc::corrupt);
}

TEST_F(RemoteReaderTest, FindsEveryRecordByItsTime) {
  add(batches_of_two(0, 10));
  add(batches_of_two(20, 10));
  for (std::int64_t offset = 0; offset < 40; ++offset) EXPECT_EQ(offset_at(kFirstTime + DurationMs{offset}), offset);
  EXPECT_EQ(offset_at({0}, 7), 7);
  EXPECT_EQ(offset_at(kFirstTime + DurationMs{40}), -1);
}

TEST_F(RemoteReaderTest, ALookupByTimeGoesOnIfASegmentMatchesOnlyBelowTheLogStart) {
  const TimestampMs late = kFirstTime + DurationMs{1000};
  add(SegmentMaker({0}).records(1, 20, {}, late).records(3));
  add(SegmentMaker({4}).records(2).records(1, 20, {}, late));
  EXPECT_EQ(offset_at(late, 0), 0);
  EXPECT_EQ(offset_at(late, 1), 6);
}

TEST_F(RemoteReaderTest, TheLargestTimestampIsThatOfARecordThatStillExists) {
  const auto at_ms = [](std::int64_t ms) { return kFirstTime + DurationMs{ms}; };
  add(SegmentMaker({0}).records(1, 20, {}, at_ms(900)).records(1, 20, {}, at_ms(700)).records(2));
  add(SegmentMaker({4}).records(1).records(2, 20, {}, at_ms(500)));
  Offsets found;
  for (const std::int64_t from : {0, 1, 2}) {
    found.push_back(reader_.find_max_timestamp(chain(), {{from}, end_}, {})->value().offset.value);
  }
  EXPECT_THAT(found, ElementsAre(0, 1, 5));
}

TEST_F(RemoteReaderTest, TracesTheStepsOfALookup) {
  const RemoteSegment whole = add(batches_of_two(0, 40));
  const FoundSegment found{whole, next(whole.last_offset)};
  storage::LookupTrace trace;
  const StoredBatches batches = reader_.read(found, {.from = {61}, .trace = &trace}, {}).value();
  using Kind = storage::LookupStepKind;
  std::vector<Kind> kinds;
  for (const storage::LookupStep& step : trace.steps()) {
    if (kinds.empty() || kinds.back() != step.kind) kinds.push_back(step.kind);
  }
  EXPECT_THAT(kinds, ElementsAre(Kind::segment, Kind::offset_probe, Kind::start, Kind::scan, Kind::answer));
  EXPECT_EQ(trace.steps().back().from, batches.range.position);
}

TEST_F(RemoteReaderTest, ASequentialReaderFindsItsNextBlocksAndSegmentsLoaded) {
  ByteVector expected;
  for (std::int64_t base = 0; base < 120; base += 20) {
    const TestSegment made = batches_of_two(base, 10, 30 * KiB).close();
    add(made);
    expected.insert(expected.end(), made.bytes.begin(), made.bytes.end());
  }
  bool is_reading_ahead = false;
  int waits = 0;
  store_.faults->set_hook([&](StoreCall /*call*/, const std::string& key, const std::stop_token& /*stop*/) {
    waits += !is_reading_ahead && key.ends_with(".log");
  });
  ByteVector consumed;
  for (Offset offset{0}; offset < end_;) {
    const StoredBatches batches = read(offset.value, 1, ReadPattern::sequential).value();
    const ByteVector bytes = bytes_of(batches.range);
    consumed.insert(consumed.end(), bytes.begin(), bytes.end());
    offset = batches.next_offset;
    is_reading_ahead = true;
    runner_.run_ready();
    is_reading_ahead = false;
    ASSERT_LE(memory_->used(), memory_->capacity());
  }
  EXPECT_TRUE(consumed == expected);
  EXPECT_EQ(waits, 1);
}

TEST_F(RemoteReaderTest, AReaderDoesNotWaitForAReadAheadThatHasNotBegun) {
  add(batches_of_two(0, 10, 30 * KiB));
  for (Offset offset{0}; offset < end_;) offset = read(offset.value, 1, ReadPattern::sequential)->next_offset;
  const std::int64_t reads = store_reads();
  EXPECT_GT(runner_.run_ready(), 0U);
  EXPECT_EQ(store_reads(), reads);
}

TEST_F(RemoteReaderTest, TheReadAheadLoadsItsBlocksInParallel) {
  add(batches_of_two(0, 20, 30 * KiB));
  std::atomic<int> arrived = 0;
  std::promise<void> two_at_once;
  const std::shared_future<void> released = two_at_once.get_future().share();
  const std::thread::id reader_thread = std::this_thread::get_id();
  IoPool threads(runner_, 4);
  const RemoteReader reader(*store_.segments, store_.clock, {memory_, &threads});
  // A load of the read-ahead ends only when another one has begun.
  store_.faults->set_hook([&](StoreCall /*call*/, const std::string& key, const std::stop_token& /*stop*/) {
    if (std::this_thread::get_id() == reader_thread || !key.ends_with(".log")) return;
    if (++arrived == 2) two_at_once.set_value();
    released.wait();
  });
  for (const std::int64_t offset : {0, 28}) {
    EXPECT_TRUE(
        reader.read(chain(), {.from = {offset}, .max_bytes = {1}, .pattern = ReadPattern::sequential}, end_, {}));
  }
  threads.stop();
  EXPECT_GE(arrived, 2);
}

TEST_F(RemoteReaderTest, ResultsHoldTheirMemoryUntilTheyAreDropped) {
  add(batches_of_two(0, 60, 30 * KiB));
  std::vector<StoredBatches> held;
  Result<StoredBatches> batches = read(0);
  for (; batches; batches = read(held.back().next_offset.value)) held.push_back(*std::move(batches));
  EXPECT_EQ(batches.error().code, Errc::limit);
  EXPECT_GT(memory_->rejections(), 0U);
  EXPECT_LE(memory_->used().value, memory_->capacity().value + 256 * KiB);
  const Offset resume_at = held.back().next_offset;
  held.clear();
  EXPECT_TRUE(read(resume_at.value));
  store_.clock.advance({60'000});
  EXPECT_FALSE(reader_.expire());
  EXPECT_EQ(memory_->used().value, 0);
}

TEST_F(RemoteReaderTest, ReadsABatchThatIsLargerThanAllItsMemory) {
  const TestSegment made = SegmentMaker({0}).records(1).records(1, 5 * MiB).records(1).close();
  add(made);
  ByteVector consumed;
  ASSERT_TRUE(consume(0, consumed));
  EXPECT_TRUE(consumed == made.bytes);
}

class CompressedRemoteReaderTest : public RemoteReaderTest {
 protected:
  CompressedRemoteReaderTest()
      : RemoteReaderTest(AivenSettings{.chunk_size = {50'000}, .compression = ChunkCompression::always}) {}
};

TEST_F(CompressedRemoteReaderTest, ReadsAcrossChunksAndOffersTheLogToScanners) {
  const TestSegment made = batches_of_two(0, 10, 30 * KiB).close();
  const RemoteSegment segment = add(made);
  ByteVector consumed;
  ASSERT_TRUE(consume(0, consumed, 100 * KiB));
  EXPECT_TRUE(consumed == made.bytes);
  const auto log = reader_.open_log(segment, ReadPattern::sequential, {});
  ByteVector scanned(made.bytes.size() + 10);
  scanned.resize(log->read_at({0}, scanned).value());
  EXPECT_TRUE(scanned == made.bytes);
}

}  // namespace cordwood::remote_log::remote_reader_test
