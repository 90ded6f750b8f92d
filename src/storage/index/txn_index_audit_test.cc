// The broker and the checker reach the same verdict on a .txnindex, and neither finds fault with a sound index.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "storage/check/partition_check.h"
#include "storage/directory_files.h"
#include "storage/log_testing.h"
#include "storage/segment/segment.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::txn_index_audit_test {
namespace {

using namespace testing_support;

OpenOptions roomy() {
  OpenOptions options = small_segments();
  options.config.segment_bytes = ByteCount{8 * MiB};
  return options;
}

io::Path file_of(std::int64_t base, std::string_view suffix) {
  return io::join(kDirectory, segment_file_name({base}, suffix));
}

// A closed log of one-record batches. Each word of `script` takes one offset, except for "|", which rolls:
// "1" to "9" are data of that producer, "A1" and "C1" its markers, and "." is a batch without a producer.
struct ScriptedLog {
  explicit ScriptedLog(const std::vector<std::string>& script) {
    auto log = open_log(world, roomy());
    std::array<std::int32_t, 10> sequences{};
    for (const std::string& word : script) {
      const int producer = word.back() - '0';
      if (word == "|") {
        log->roll().value();
      } else if (word == ".") {
        append(*log, {});
      } else if (word.size() == 2) {
        append_marker(*log, producer, word[0] == 'A');
      } else {
        append(*log, {.producer_id = producer, .sequence = sequences.at(producer)++, .transactional = true});
      }
    }
    log->close_cleanly().value();
  }

  // Removes batches without a trace, as the cleaner does. The segments are too small to have offset index entries.
  void remove_batches(std::int64_t base, const std::vector<std::int64_t>& offsets) {
    const std::string content = content_of(*world.fs, file_of(base, kLogSuffix));
    std::string kept;
    for (std::string_view rest = content; !rest.empty();) {
      const record::EntryInfo entry = record::check_entry(as_bytes(rest)).value();
      const auto size = static_cast<std::size_t>(entry.size.value);
      if (std::ranges::count(offsets, entry.base_offset.value) == 0) kept += rest.substr(0, size);
      rest.remove_prefix(size);
    }
    put(*world.fs, file_of(base, kLogSuffix), kept);
  }

  void remove_files(std::string_view part) {
    for (const std::string& name : names_in(*world.fs)) {
      if (name.contains(part)) world.fs->remove_file(io::join(kDirectory, name)).value();
    }
  }

  World world;
};

struct Verdicts {
  bool checker_objects = false;
  bool broker_rebuilds = false;
};

Verdicts judge_copy(const World& original) {
  World world;
  world.memory = original.memory->process_crash_clone();
  world.fs = world.memory.get();
  const auto checker_objects = [&] {
    return std::ranges::any_of(check_partition(*world.fs, kDirectory, {}).value().findings,
                               [](const CheckFinding& finding) { return finding.file.ends_with(kTxnIndexSuffix); });
  };
  Verdicts verdicts{.checker_objects = checker_objects()};
  auto log = open_log(world, roomy());
  log->trust_txn_indexes(log->view_for_cleaning(), log->log_end_offset()).value();
  log->close_cleanly().value();
  verdicts.broker_rebuilds = world.logger.contains(".txnindex");
  EXPECT_FALSE(checker_objects()) << "after the broker has run";
  return verdicts;
}

void expect_sound(const ScriptedLog& log) {
  const Verdicts verdicts = judge_copy(log.world);
  EXPECT_FALSE(verdicts.checker_objects);
  EXPECT_FALSE(verdicts.broker_rebuilds);
}

void expect_zeroed_first_offset_is_found(ScriptedLog& log, std::int64_t base) {
  expect_sound(log);
  const io::Path path = file_of(base, kTxnIndexSuffix);
  put(*log.world.fs, path, content_of(*log.world.fs, path).replace(10, 8, 8, '\0'));
  const Verdicts verdicts = judge_copy(log.world);
  EXPECT_TRUE(verdicts.checker_objects);
  EXPECT_TRUE(verdicts.broker_rebuilds);
}

TEST(TxnIndexAudit, AZeroedFirstOffsetIsFoundInALogWithAGap) {
  ScriptedLog log({".", ".", ".", "|", "1", "A1"});
  log.remove_batches(0, {1});
  expect_zeroed_first_offset_is_found(log, 3);
}

TEST(TxnIndexAudit, AZeroedFirstOffsetIsFoundAfterRetention) {
  ScriptedLog log({".", "|", ".", "|", "1", "A1"});
  log.remove_files("00000000000000000000.");
  expect_zeroed_first_offset_is_found(log, 2);
}

TEST(TxnIndexAudit, AZeroedFirstOffsetIsFoundThoughTheDataIsCompacted) {
  ScriptedLog log({"1", "C1", "|", "1", "A1", "|", "."});
  log.remove_batches(2, {2});
  expect_zeroed_first_offset_is_found(log, 2);
}

TEST(TxnIndexAudit, TheFirstBatchAndThePreviousMarkerMayBothBeLost) {
  ScriptedLog log({"1", "C1", ".", "1", "1", "A1"});
  log.remove_batches(0, {1, 3});
  expect_sound(log);
}

TEST(TxnIndexAudit, TheFirstBatchAndTheMarkerMayBothBeLost) {
  ScriptedLog log({".", "1", "1", "A1", ".", "1", "A1"});
  log.remove_batches(0, {1, 3});
  expect_sound(log);
}

TEST(TxnIndexAudit, ATransactionWhoseMarkerWasCompactedDoesNotHoldTheStableOffset) {
  ScriptedLog log({"2", "|", "C2", "1", "A1", "|", "."});
  log.remove_batches(0, {0});
  log.remove_batches(1, {1});
  expect_sound(log);
}

TEST(TxnIndexAudit, ACorruptBatchDoesNotRefuteTheIndex) {
  const ScriptedLog sound({".", "1", "1", "A1", ".", "|", "."});
  const std::size_t data_size = make_batch({}).size();
  // The producer id and the base offset of the first batch, and the type of the marker.
  for (const std::size_t at : {data_size + record::kProducerId + 7, data_size + 7, 3 * data_size + 69}) {
    SCOPED_TRACE(at);
    World world;
    world.memory = sound.world.memory->process_crash_clone();
    world.fs = world.memory.get();
    std::string content = content_of(*world.fs, file_of(0, kLogSuffix));
    content[at] = static_cast<char>(content[at] ^ (at == data_size + 7 ? 2 : 1));
    put(*world.fs, file_of(0, kLogSuffix), content);
    const Verdicts verdicts = judge_copy(world);
    EXPECT_FALSE(verdicts.checker_objects);
    EXPECT_FALSE(verdicts.broker_rebuilds);
  }
}

TEST(TxnIndexAudit, BrokerAndCheckerAgreeOnEveryField) {
  for (const std::string_view history : {"whole", "compacted", "retained", "no snapshots"}) {
    ScriptedLog log({".", "1", "|", "2", "C1", ".", "|", "1", "3", "|", "A2", "2", "A1", "C3", "A2", "|", "."});
    if (history == "compacted") log.remove_batches(2, {2, 4});
    if (history == "retained") log.remove_files("00000000000000000000.");
    if (history == "no snapshots") log.remove_files(".snapshot");
    expect_sound(log);
    const io::Path path = file_of(7, kTxnIndexSuffix);
    const std::string good = content_of(*log.world.fs, path);
    ASSERT_EQ(good.size(), 3U * 34U);
    int objections = 0;
    for (std::size_t entry = 0; entry < good.size(); entry += 34) {
      // The low byte of the producer id and of each offset.
      for (const std::size_t field : {9, 17, 25, 33}) {
        for (const char value : {'\0', '\4', '\13'}) {
          std::string bad = good;
          bad[entry + field] = value;
          put(*log.world.fs, path, bad);
          const Verdicts verdicts = judge_copy(log.world);
          EXPECT_EQ(verdicts.checker_objects, verdicts.broker_rebuilds) << history << ", byte " << entry + field;
          objections += verdicts.checker_objects ? 1 : 0;
        }
      }
    }
    EXPECT_GE(objections, 24) << history;
  }
}

// --- offset and time indexes ---

void expect_no_rebuild(World& world, const OpenOptions& options, Offset target) {
  auto log = open_log(world, options);
  ASSERT_TRUE(log->read({target, ByteCount{1}, true, ReadLimit::log_end}));
  ASSERT_TRUE(log->view_for_cleaning().segments->front()->index_is_suspect());
  log->repair_indexes().value();
  EXPECT_FALSE(log->view_for_cleaning().segments->front()->index_is_suspect());
  log->close_cleanly().value();
  EXPECT_FALSE(world.logger.contains("rebuilt"));
}

TEST(SuspectIndex, ALongScanOverOneLargeBatchRebuildsNothing) {
  for (const bool is_closed : {false, true}) {
    World world;
    OpenOptions options = roomy();
    options.config.max_message_bytes = ByteCount{2 * MiB};
    auto log = open_log(world, options);
    append(*log, {.value_size = 1200 * KiB});
    append(*log, {.records = 2});
    if (is_closed) log->roll().value();
    log->close_cleanly().value();
    expect_no_rebuild(world, options, Offset{1});
    EXPECT_FALSE(world.fs->exists(io::join(kDirectory, "damaged")).value());
  }
}

TEST(SuspectIndex, ALowerIndexIntervalIsNoCorruption) {
  World world;
  OpenOptions sparse = roomy();
  sparse.config.index_interval_bytes = ByteCount{1200 * KiB};
  auto log = open_log(world, sparse);
  for (int i = 0; i < 14; ++i) append(*log, {.value_size = 100 * KiB});
  log->close_cleanly().value();
  const std::size_t before = content_of(*world.fs, file_of(0, kOffsetIndexSuffix)).size();
  expect_no_rebuild(world, roomy(), Offset{11});
  EXPECT_GT(content_of(*world.fs, file_of(0, kOffsetIndexSuffix)).size(), before);
}

}  // namespace
}  // namespace cordwood::storage::txn_index_audit_test
