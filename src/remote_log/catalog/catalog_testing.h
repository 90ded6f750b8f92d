// Builds catalogs for tests.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <utility>
#include <vector>

#include "base/check.h"
#include "remote_log/catalog/partition_catalog.h"

namespace cordwood::remote_log {

// Pairs of an epoch and its first offset.
using TestEpochs = std::initializer_list<std::pair<std::int32_t, std::int64_t>>;

inline std::vector<storage::EpochEntry> epoch_entries(TestEpochs epochs) {
  std::vector<storage::EpochEntry> entries;
  for (const auto& [epoch, start] : epochs) entries.push_back({{epoch}, {start}});
  return entries;
}

inline LogHistory test_history(TestEpochs epochs, std::int64_t log_end) {
  return {epoch_entries(epochs), {log_end}};
}

// The ids of its segments are 1, 2, 3 and so on.
class TestCatalog : public PartitionCatalog {
 public:
  TestCatalog() : PartitionCatalog({{1, 2}, {"events", {0}}}) {}

  // By default it is in epoch 0, has one byte for each offset, and its last offset is also its largest timestamp.
  RemoteSegment segment_of(std::int64_t base, std::int64_t last, TestEpochs epochs = {}) {
    return {.partition = partition(),
            .id = {0, ++last_id_},
            .base_offset = {base},
            .last_offset = {last},
            .size = {last - base + 1},
            .max_timestamp = {last},
            .epochs = epochs.size() > 0 ? epoch_entries(epochs) : epoch_entries({{0, base}}),
            .txn_index_empty = true,
            .broker = {1},
            .event_time = {0}};
  }

  bool move(const RemoteSegment& which, SegmentState state) {
    return update(update_of(which, state, {1}, {static_cast<std::int64_t>(which.id.low)}));
  }

  RemoteSegment copy(const RemoteSegment& which) {
    CHECK(add(which) && move(which, SegmentState::copy_finished), "the segment was skipped");
    return *segment(which.id);
  }
  RemoteSegment copy(std::int64_t base, std::int64_t last, TestEpochs epochs = {}) {
    return copy(segment_of(base, last, epochs));
  }

  void remove(const RemoteSegment& which) {
    CHECK(move(which, SegmentState::delete_started) && move(which, SegmentState::delete_finished), "no such segment");
  }

 private:
  std::uint64_t last_id_ = 0;
};

}  // namespace cordwood::remote_log
