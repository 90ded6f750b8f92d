// Closed segments and an in-memory store, for the unit tests of every library that uses the remote tier.
//
//   TestStore store;
//   const TestSegment segment = SegmentMaker({100}).records(3).records(2).close();
//   store.upload(segment);
//   store.faults->add_rule({.call = StoreCall::read, .fault = StoreFault::missing, .key_part = ".log"});
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "io/memory_file_system.h"
#include "record/builder.h"
#include "record/control_record.h"
#include "remote_log/layouts/aiven/aiven_layout.h"
#include "remote_log/layouts/local_tiered_layout.h"
#include "remote_log/stores/directory_store.h"
#include "remote_log/stores/faulty_store.h"
#include "storage/index/index_builder.h"
#include "storage/index/txn_index.h"

namespace cordwood::remote_log {

inline TopicIdPartition test_partition(std::string topic = "events", std::int32_t partition = 0) {
  return {.topic_id = {0xc8d250f7c66d4af1, 0x926b477d74f8d6e0}, .name = {std::move(topic), {partition}}};
}

// A range over a file in memory with these bytes.
inline FileRange range_with(BytesView bytes) {
  io::MemFileSystem fs;
  std::shared_ptr<io::File> file = fs.open("/segment", io::OpenMode::create).value();
  file->write_at({0}, bytes).value();
  return {.source = std::move(file), .position = {0}, .size = {static_cast<std::int64_t>(bytes.size())}};
}

struct TestSegment {
  ByteVector bytes;  // of the .log file
  storage::ClosedSegment closed;
  RemoteSegment remote;  // in the state copy_finished
};

// Appends batches, and derives the indexes and epochs from them. Its producer snapshot has no producers.
class SegmentMaker {
 public:
  // Unless a call says otherwise, the record at offset N has the timestamp kFirstTime + N.
  static constexpr TimestampMs kFirstTime{1'700'000'000'000};

  explicit SegmentMaker(Offset base_offset = {0}, ByteCount index_interval = {256})
      : base_offset_(base_offset), next_offset_(base_offset), indexes_(base_offset, index_interval, {10 * MiB}) {}

  Offset next_offset() const { return next_offset_; }

  // Later batches get this leader epoch.
  SegmentMaker& epoch(std::int32_t epoch) {
    epoch_ = epoch;
    return *this;
  }

  // Leaves out offsets, as compaction does.
  SegmentMaker& skip(std::int64_t offsets) {
    next_offset_ += OffsetDelta{offsets};
    return *this;
  }

  // One batch. Each value is its record's offset, padded with dots. The base offset and epoch of `options` are set.
  SegmentMaker& records(int count, std::size_t value_size = 20, record::BatchOptions options = {},
                        std::optional<TimestampMs> timestamp = {}) {
    options.base_offset = next_offset_;
    options.partition_leader_epoch = epoch_;
    record::BatchBuilder builder(options);
    for (std::int64_t offset = next_offset_.value; offset < next_offset_.value + count; ++offset) {
      const std::string value = fmt::format("{:.<{}}", offset, value_size);
      builder.add(timestamp.value_or(kFirstTime + DurationMs{offset}), std::nullopt, as_bytes(value));
    }
    return batch(builder.build());
  }

  SegmentMaker& transactional(std::int64_t producer, int count) {
    return records(count, 20,
                   {.producer_id = producer, .producer_epoch = 0, .base_sequence = 0, .transactional = true});
  }

  SegmentMaker& commit(std::int64_t producer) { return marker(producer, record::ControlType::commit); }

  // The transaction may have begun in an earlier segment. `last_stable_offset` is by default after the marker.
  SegmentMaker& abort(std::int64_t producer, Offset first_offset, std::optional<Offset> last_stable_offset = {}) {
    aborted_.push_back({producer, first_offset, next_offset_, last_stable_offset.value_or(next(next_offset_))});
    return marker(producer, record::ControlType::abort);
  }

  // A finished batch or old message, whose offsets must be at or after next_offset().
  SegmentMaker& batch(BytesView batch) {
    const storage::BatchInfo info = storage::describe_batch(batch, {static_cast<std::int64_t>(log_.size())}).value();
    if (epochs_.empty() || epochs_.back().epoch.value != epoch_) {
      epochs_.push_back({{epoch_}, epochs_.empty() ? base_offset_ : info.base_offset});
    }
    indexes_.add(info);
    log_.bytes(batch);
    next_offset_ = next(info.last_offset);
    return *this;
  }

  // The id of the segment is derived from its offsets and `attempt`.
  TestSegment close(const TopicIdPartition& partition = test_partition(), std::uint64_t attempt = 0) const {
    TestSegment segment{.bytes = to_vector(log_.view())};
    segment.closed = {.base_offset = base_offset_,
                      .next_offset = next_offset_,
                      .max_timestamp = indexes_.max_timestamp().timestamp,
                      .epochs = epochs_,
                      .log = range_with(segment.bytes),
                      .companions = companions()};
    segment.remote = {.partition = partition,
                      .id = {0x5000000000000000 + static_cast<std::uint64_t>(base_offset_.value),
                             (attempt << 48) + static_cast<std::uint64_t>(next_offset_.value)},
                      .base_offset = base_offset_,
                      .last_offset = next_offset_ - OffsetDelta{1},
                      .size = segment.closed.log.size,
                      .max_timestamp = segment.closed.max_timestamp,
                      .epochs = epochs_,
                      .txn_index_empty = aborted_.empty(),
                      .txn_index_crc = txn_index_crc_of(segment.closed.companions.txn_index),
                      .state = SegmentState::copy_finished,
                      .broker = {1},
                      .event_time = kFirstTime};
    return segment;
  }

 private:
  SegmentMaker& marker(std::int64_t producer, record::ControlType type) {
    return batch(record::make_marker_batch({.offset = next_offset_,
                                            .partition_leader_epoch = epoch_,
                                            .producer_id = {producer},
                                            .type = type,
                                            .coordinator_epoch = 0,
                                            .timestamp = kFirstTime + DurationMs{next_offset_.value}}));
  }

  storage::SegmentCompanions companions() const {
    ByteWriter snapshot;
    snapshot.i16(1);
    snapshot.u32(crc32c(ByteVector(4)));
    snapshot.i32(0);
    return {.offset_index = indexes_.offset_index(),
            .time_index = indexes_.time_index(storage::IndexBuilder::Closing::yes),
            .txn_index = aborted_.empty() ? std::nullopt : std::optional(storage::encode_txn_index(aborted_)),
            .producer_snapshot = snapshot.take(),
            .leader_epochs = to_vector(as_bytes(storage::encode_epoch_checkpoint(epochs_)))};
  }

  Offset base_offset_;
  Offset next_offset_;
  std::int32_t epoch_ = 0;
  ByteWriter log_;
  storage::IndexBuilder indexes_;
  std::vector<storage::EpochEntry> epochs_;
  std::vector<storage::AbortedEntry> aborted_;
};

// A SegmentStore over a FaultyStore over the directory /archive of a file system in memory.
struct TestStore {
  // Without settings, the layout is that of LocalTieredStorage.
  explicit TestStore(const std::optional<AivenSettings>& aiven = {})
      : faults(std::make_shared<FaultyStore>(open_directory_store({.root = "/archive"}, environment).value())),
        segments(aiven ? open_aiven_layout(*aiven, faults, environment).value()
                       : make_local_tiered_layout(faults, environment)) {}

  // The upload must succeed. Returns the segment as the catalog would describe it.
  RemoteSegment upload(const TestSegment& segment) const {
    RemoteSegment remote = segment.remote;
    remote.custom_metadata = segments->upload(remote, segment.closed, {}).value();
    return remote;
  }

  ManualClock clock;
  SeededRandom random{1};
  MemoryLogger logger;
  io::MemFileSystem fs{&clock};
  StoreEnvironment environment{.fs = &fs, .clock = &clock, .random = &random, .logger = &logger};
  std::shared_ptr<FaultyStore> faults;
  std::shared_ptr<SegmentStore> segments;
};

}  // namespace cordwood::remote_log
