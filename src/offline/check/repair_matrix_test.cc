// Corrupts every batch of generated logs, alone and in combinations, and holds repair to its promises:
//   - a sound batch keeps its bytes and its offset,
//   - the report names exactly the lost offsets,
//   - a consumer of committed records sees the committed records that are left, no others, and reaches the end,
//   - all of that still holds after every index and snapshot was rebuilt from the batches, as Kafka does it.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "storage/check/partition_repair.h"
#include "storage/directory_files.h"
#include "storage/log_testing.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline::repair_matrix_test {
namespace {

using namespace storage;
using namespace storage::testing_support;

using Offsets = std::set<std::int64_t>;

struct Shape {
  std::uint64_t seed = 0;
  bool has_gaps = false;  // as after compaction
  bool has_empty_active = false;
  bool bumps_epochs = false;     // every marker does, as with transaction version 2
  bool leaves_one_open = false;  // a transaction
};

struct WrittenBatch {
  io::Path file;
  std::size_t position = 0;
  std::string bytes;
  std::int64_t first = 0;
  std::int64_t end = 0;
  bool is_committed_data = false;
};

OpenOptions log_options(StopKind stop) {
  OpenOptions options = small_segments(stop);
  options.config.segment_bytes = ByteCount{100'000};
  return options;
}

// A cleanly closed log in which two transactional producers interleave with plain batches.
class GeneratedLog {
 public:
  explicit GeneratedLog(const Shape& shape) : shape_(shape), random_(shape.seed) {
    log_ = open_log(world, log_options(StopKind::clean));
    for (const int length : {4, 1, 5, 1, 1, 4}) {
      log_->roll().value();
      for (int i = 0; i < length; ++i) step();
    }
    for (Producer& producer : producers_) {
      if (!producer.open.empty()) end_transaction(producer);
    }
    if (shape.leaves_one_open) {
      shape_.has_gaps = false;  // The cleaner stops at an open transaction.
      write_data(nullptr);
      write_data(producers_.data());
      write_data(producers_.data());
    }
    if (shape.has_empty_active) log_->roll().value();
    log_->set_high_watermark(log_->log_end_offset());
    log_end = log_->log_end_offset();
    last_stable = log_->last_stable_offset();
    log_->close_cleanly().value();
    log_.reset();
  }

  World world;
  std::vector<WrittenBatch> batches;
  Offset log_end;
  Offset last_stable;

 private:
  struct Producer {
    std::int64_t id = 0;
    std::int16_t epoch = 0;
    std::int32_t sequence = 0;
    std::vector<std::size_t> open;  // indexes into `batches`
  };

  void step() {
    const std::uint64_t choice = random_.below(5);
    if (choice == 4) return write_data(nullptr);
    Producer& producer = producers_[choice % 2];
    if (!producer.open.empty() && random_.below(3) > 0) return end_transaction(producer);
    write_data(&producer);
  }

  TimestampMs next_timestamp() const { return {1'700'000'000'000 + 10 * std::ssize(batches)}; }

  void write_data(Producer* producer) {
    BatchSpec spec{.records = 1 + static_cast<int>(random_.below(3)), .timestamp = next_timestamp()};
    if (producer != nullptr) {
      spec.producer_id = producer->id;
      spec.producer_epoch = producer->epoch;
      spec.sequence = producer->sequence;
      spec.transactional = true;
      producer->sequence += spec.records;
      producer->open.push_back(batches.size());
    }
    write(make_batch(spec), spec.records);
    batches.back().is_committed_data = producer == nullptr;
  }

  void end_transaction(Producer& producer) {
    const bool aborts = random_.below(2) == 0;
    if (shape_.bumps_epochs) {
      ++producer.epoch;
      producer.sequence = 0;
    }
    for (const std::size_t index : producer.open) batches[index].is_committed_data = !aborts;
    producer.open.clear();
    write(make_marker(producer.id, producer.epoch, aborts, 0, next_timestamp()), 1);
  }

  void write(ByteVector bytes, std::int64_t span) {
    const SegmentInfo active = log_->segments().back();
    const std::int64_t first =
        log_->log_end_offset().value + (shape_.has_gaps ? static_cast<std::int64_t>(random_.below(4)) : 0);
    store_be<std::int64_t>(bytes, record::kBaseOffset, first);
    store_be<std::int32_t>(bytes, record::kPartitionLeaderEpoch, static_cast<std::int32_t>(batches.size() / 6));
    log_->append_as_follower(bytes);
    ASSERT_EQ(log_->log_end_offset().value, first + span);
    batches.push_back({io::join(kDirectory, segment_file_name(active.base_offset, kLogSuffix)),
                       static_cast<std::size_t>(active.size.value), std::string(as_text(bytes)), first, first + span});
  }

  Shape shape_;
  SeededRandom random_;
  std::shared_ptr<PartitionLog> log_;
  std::vector<Producer> producers_{{.id = 1}, {.id = 2}};
};

// Flips bits in one byte of a batch. Bytes 0 to 7 are the base offset; any other fault here destroys the batch.
struct Fault {
  std::size_t batch = 0;
  std::size_t byte = 0;
  int mask = 1;
  bool destroys() const { return byte >= record::kBatchLength; }
};

std::map<std::int64_t, std::string> batches_on_disk(io::FileSystem& fs) {
  std::map<std::int64_t, std::string> found;
  for (const auto& [name, content] : files_in(fs)) {
    if (!name.ends_with(".log")) continue;
    for (std::string_view rest = content; !rest.empty();) {
      const record::EntryInfo entry = record::check_entry(as_bytes(rest)).value();
      found[entry.base_offset.value] = rest.substr(0, static_cast<std::size_t>(entry.size.value));
      rest.remove_prefix(static_cast<std::size_t>(entry.size.value));
    }
  }
  return found;
}

// The base offsets of the data batches that a consumer with isolation.level=read_committed returns.
Offsets consume_committed(const PartitionLog& log, ByteCount fetch_bytes) {
  Offsets shown;
  for (Offset position = log.log_start_offset(); position < log.last_stable_offset();) {
    const ReadResult read = log.read({position, fetch_bytes, true, ReadLimit::last_stable}).value();
    if (read.range.size == ByteCount{0}) {
      ADD_FAILURE() << "the consumer waits at " << position.value << " for " << log.last_stable_offset().value;
      break;
    }
    ByteVector bytes(static_cast<std::size_t>(read.range.size.value));
    read.range.source->read_at(read.range.position, bytes).value();
    auto aborted = read.aborted.begin();
    std::set<std::int64_t> hidden_producers;
    for (BytesView rest = bytes; !rest.empty();) {
      const record::BatchView batch = record::BatchView::parse(rest).value();
      const record::BatchHeader header = batch.header();
      rest = rest.subspan(batch.bytes().size());
      position = header.next_offset();
      for (; aborted != read.aborted.end() && aborted->first_offset <= header.last_offset(); ++aborted) {
        hidden_producers.insert(aborted->producer_id);
      }
      if (header.is_control()) {
        const bool aborts = record::read_marker(batch).value()->type == record::ControlType::abort;
        if (aborts) hidden_producers.erase(header.producer_id);
      } else if (header.record_count > 0 && !hidden_producers.contains(header.producer_id)) {
        shown.insert(header.base_offset.value);
      }
    }
  }
  return shown;
}

void expect_consumer_view(World& world, StopKind stop, const GeneratedLog& original, const Offsets& destroyed) {
  const auto log = open_log(world, log_options(stop));
  log->set_high_watermark(log->log_end_offset());
  EXPECT_EQ(log->log_end_offset(), original.log_end);
  EXPECT_GE(log->last_stable_offset(), original.last_stable);
  Offsets committed;
  for (const WrittenBatch& batch : original.batches) {
    const bool is_stable = batch.first < log->last_stable_offset().value;
    if (batch.is_committed_data && is_stable && !destroyed.contains(batch.first)) committed.insert(batch.first);
  }
  EXPECT_EQ(consume_committed(*log, ByteCount{1}), committed);
  EXPECT_EQ(consume_committed(*log, ByteCount{100'000}), committed);
  log->close_cleanly().value();
}

void expect_repair(const GeneratedLog& original, const Shape& shape, const std::vector<Fault>& faults) {
  World world;
  world.memory = original.world.memory->process_crash_clone();
  world.fs = world.memory.get();
  std::string trace = fmt::format("seed {}, gaps {}, empty active {}, bumps {}, open {}", shape.seed, shape.has_gaps,
                                  shape.has_empty_active, shape.bumps_epochs, shape.leaves_one_open);
  Offsets destroyed;
  for (const Fault& fault : faults) {
    const WrittenBatch& batch = original.batches[fault.batch];
    std::string content = content_of(*world.fs, batch.file);
    char& byte = content[batch.position + fault.byte];
    byte = static_cast<char>(byte ^ fault.mask);
    put(*world.fs, batch.file, content);
    if (fault.destroys()) destroyed.insert(batch.first);
    trace += fmt::format("; byte {} ^ {:#x} of the batch at {}", fault.byte, fault.mask, batch.first);
  }
  SCOPED_TRACE(trace);

  const storage::PartitionRepair plan =
      storage::plan_repair(*world.fs, kDirectory, {"t", PartitionId{0}}, {.recovery_point = original.log_end}).value();
  ASSERT_TRUE(plan.is_needed());
  const storage::Repaired repaired = storage::carry_out(plan, {.environment = world.environment()}).value();
  for (const CheckFinding& finding : repaired.check.findings) ADD_FAILURE() << describe(finding);

  Offsets reported;
  for (const LostOffsets& lost : plan.salvage.lost) {
    ASSERT_TRUE(lost.end) << "from " << lost.first.value;
    for (Offset offset = lost.first; offset < *lost.end; offset = next(offset)) reported.insert(offset.value);
  }
  std::map<std::int64_t, std::string> on_disk = batches_on_disk(*world.fs);
  Offsets lost;
  for (const WrittenBatch& batch : original.batches) {
    if (destroyed.contains(batch.first)) {
      for (std::int64_t offset = batch.first; offset < batch.end; ++offset) lost.insert(offset);
      continue;
    }
    EXPECT_TRUE(on_disk[batch.first] == batch.bytes) << "the batch at " << batch.first;
    EXPECT_FALSE(reported.contains(batch.first)) << batch.first;
    on_disk.erase(batch.first);
  }
  // Nothing tells a lost offset from a compacted one next to it.
  if (shape.has_gaps && !lost.empty()) {
    EXPECT_TRUE(std::ranges::includes(reported, lost));
  } else {
    EXPECT_EQ(reported, lost);
  }
  for (const auto& [offset, bytes] : on_disk) {
    const record::BatchHeader header = record::BatchView(as_bytes(bytes)).header();
    EXPECT_TRUE(reported.contains(offset) && (header.is_control() || header.record_count == 0)) << offset;
  }

  expect_consumer_view(world, StopKind::clean, original, destroyed);
  for (const std::string& line : world.logger.lines()) EXPECT_FALSE(line.starts_with("WARN")) << line;
  for (const std::string& name : names_in(*world.fs)) {
    const bool is_derived = name.ends_with("index") || name.ends_with(".snapshot");
    if (is_derived) world.fs->remove_file(io::join(kDirectory, name)).value();
  }
  expect_consumer_view(world, StopKind::unclean, original, destroyed);
}

Shape shape_of(std::uint64_t seed, bool has_gaps = false) {
  return {seed, has_gaps, (seed & 1U) != 0, (seed & 2U) != 0, (seed & 4U) != 0};
}

// The length, the magic, the checksum, the producer id and the first record.
const std::vector<std::size_t> kDestroyingBytes = {8, 11, 16, 18, 50, 62};

TEST(RepairMatrix, EveryWrongOffsetIsCorrected) {
  for (const std::uint64_t seed : {0, 7}) {
    const Shape shape = shape_of(seed);
    const GeneratedLog log(shape);
    for (std::size_t batch = 0; batch < log.batches.size() && !HasFailure(); ++batch) {
      for (const int mask : {0x01, 0x02, 0x10}) expect_repair(log, shape, {{batch, 7, mask}});
      expect_repair(log, shape, {{batch, 0, 0x80}});
      expect_repair(log, shape, {{batch, 1 + batch % 6, 0x10}});
    }
  }
}

TEST(RepairMatrix, EveryBatchCanBeLost) {
  for (std::uint64_t seed = 0; seed < 8; ++seed) {
    const Shape shape = shape_of(seed, seed % 3 == 2);
    const GeneratedLog log(shape);
    for (std::size_t batch = 0; batch < log.batches.size() && !HasFailure(); ++batch) {
      expect_repair(log, shape, {{batch, kDestroyingBytes[(batch + seed) % kDestroyingBytes.size()], 0x40}});
    }
  }
}

// The last batch is left out: after a gap, nothing shows that its offset is not right.
TEST(RepairMatrix, AWrongHighByteIsCorrectedInACompactedLog) {
  for (const std::uint64_t seed : {1, 6}) {
    const Shape shape = shape_of(seed, true);
    const GeneratedLog log(shape);
    for (std::size_t batch = 0; batch + 1 < log.batches.size() && !HasFailure(); ++batch) {
      expect_repair(log, shape, {{batch, batch % 7, batch % 2 == 0 ? 0x80 : 0x04}});
    }
  }
}

// Any transaction may be hidden by an assumed abort, but no aborted one may appear.
TEST(RepairMatrix, EverySegmentCanBeDeletedWithAllItsFiles) {
  int assumed_aborts = 0;
  for (std::uint64_t seed = 0; seed < 16; ++seed) {
    const Shape shape = shape_of(seed, seed >= 8);
    // Without a new epoch or a snapshot in between, two transactions of one producer cannot be told apart.
    if (!shape.bumps_epochs) continue;
    const GeneratedLog original(shape);
    std::set<io::Path> files;
    for (const WrittenBatch& batch : original.batches) files.insert(batch.file);
    for (const io::Path& file : files) {
      SCOPED_TRACE(fmt::format("seed {}, without {}", seed, file));
      World world;
      world.memory = original.world.memory->process_crash_clone();
      world.fs = world.memory.get();
      const std::string_view stem = io::file_name(file).substr(0, 20);
      for (const std::string& name : names_in(*world.fs)) {
        if (name.starts_with(stem)) world.fs->remove_file(io::join(kDirectory, name)).value();
      }
      CheckContext context{.recovery_point = original.log_end};
      if (!shape.has_gaps) context.gapless_from = Offset{0};
      const storage::PartitionRepair plan =
          storage::plan_repair(*world.fs, kDirectory, {"t", PartitionId{0}}, context).value();
      if (plan.is_needed()) {
        const storage::Repaired repaired = storage::carry_out(plan, {.environment = world.environment()}).value();
        for (const CheckFinding& finding : repaired.check.findings) ADD_FAILURE() << describe(finding);
      }
      for (const SalvagedSegment& segment : plan.salvage.segments) {
        for (const SalvagedRun& run : segment.runs) {
          if (!run.added) continue;
          EXPECT_NE(run.added->kind, AddedBatch::Kind::commit_marker);
          if (run.added->kind == AddedBatch::Kind::assumed_abort_marker) ++assumed_aborts;
        }
      }
      const auto log = open_log(world, log_options(StopKind::clean));
      log->set_high_watermark(log->log_end_offset());
      const Offsets shown = consume_committed(*log, ByteCount{1});
      const std::map<std::int64_t, std::string> on_disk = batches_on_disk(*world.fs);
      for (const WrittenBatch& batch : original.batches) {
        EXPECT_TRUE(batch.is_committed_data || !shown.contains(batch.first)) << batch.first;
        EXPECT_TRUE(batch.file == file || on_disk.at(batch.first) == batch.bytes) << batch.first;
      }
    }
  }
  EXPECT_GT(assumed_aborts, 0);
}

TEST(RepairMatrix, NeighboursFailTogether) {
  const Shape shape = shape_of(3);
  const GeneratedLog log(shape);
  for (std::size_t batch = 0; batch + 1 < log.batches.size() && !HasFailure(); ++batch) {
    expect_repair(log, shape, {{batch, 62, 1}, {batch + 1, 62, 1}});
    expect_repair(log, shape, {{batch, 62, 1}, {batch + 1, 3, 1}});
    expect_repair(log, shape, {{batch, 5, 1}, {batch + 1, 62, 1}});
    expect_repair(log, shape, {{batch, 7, 1}, {batch + 1, 2, 1}});
  }
}

TEST(RepairMatrix, SeveralFaultsAtOnce) {
  // --gtest_repeat=N --gtest_shuffle tries other logs. A failure prints its seed.
  const auto first_seed = 8 + 16 * static_cast<std::uint64_t>(
                                       GTEST_FLAG_GET(shuffle) ? testing::UnitTest::GetInstance()->random_seed() : 0);
  for (std::uint64_t seed = first_seed; seed < first_seed + 16; ++seed) {
    const Shape shape = shape_of(seed);
    const GeneratedLog log(shape);
    SeededRandom random(seed);
    for (int round = 0; round < 6 && !HasFailure(); ++round) {
      std::vector<Fault> faults;
      for (std::size_t batch = random.below(4); batch < log.batches.size(); batch += 2 + random.below(5)) {
        const std::size_t destroying = kDestroyingBytes[random.below(kDestroyingBytes.size())];
        const std::size_t in_offset = random.below(2) == 0 ? 7 : random.below(8);
        // The same bit in two batches could make each claim the other's offset, which looks exactly like a swap.
        const int mask = 1 << ((round + faults.size()) % 8);
        const bool destroys = random.below(2) == 0 && mask > 2;
        faults.push_back({batch, destroys ? destroying : in_offset, mask});
      }
      expect_repair(log, shape, faults);
    }
  }
}

}  // namespace
}  // namespace cordwood::offline::repair_matrix_test
