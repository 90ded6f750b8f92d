// The surroundings of a share partition in a test. Writes and dead letters wait until the test completes them.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/log.h"
#include "broker/share_fetch/partition/share_partition.h"

namespace cordwood::broker::share_fetch {

class SharePartitionRig : public share_state::Persister {
 public:
  struct Write {
    share_state::PartitionState change;
    Done done;
  };
  struct Letters {
    std::vector<DeadLetters> letters;
    std::function<void()> done;
  };
  // The share coordinator keeps the highest delivery count of an offset, and among those the highest state.
  using Stored = std::pair<std::int16_t, DeliveryState>;

  std::shared_ptr<SharePartition> open() {
    return SharePartition::open(
        {.persister = this,
         .clock = &clock,
         .timers = &timers,
         .logger = &logger,
         .find_start_offset = [this](const auto&,
                                     const SharePartition::OffsetFound& found) { found({}, reset_offset); },
         .send_dead_letters = [this](auto sent, auto done) { letters.push_back({std::move(sent), std::move(done)}); }},
        {.key = {.group = "g"}, .topic = "t", .leader_epoch = 3}, settings);
  }

  void store(const share_state::PartitionState& change) {
    start_offset = std::max(start_offset, change.start_offset);
    for (const share_state::StateBatch& batch : change.batches) {
      for (Offset offset = batch.first_offset; offset <= batch.last_offset; offset = next(offset)) {
        stored[offset] = std::max(stored[offset], Stored{batch.delivery_count, batch.state});
      }
    }
  }
  // Responds to the oldest write, and stores it unless there is an error.
  void finish_write(protocol::ErrorCode error = protocol::ErrorCode::NONE) {
    const Write oldest = std::move(writes.front());
    writes.pop_front();
    if (error == protocol::ErrorCode::NONE) store(oldest.change);
    oldest.done({error, {}});
  }
  void advance(DurationMs by) {
    clock.advance(by);
    timers.run_ready();
  }

  void read(const share_state::Key&, std::int32_t, ReadDone done) override {
    share_state::PartitionState state{.state_epoch = 7, .start_offset = start_offset};
    for (auto it = stored.lower_bound(start_offset); it != stored.end(); ++it) {
      auto& batches = state.batches;
      if (!batches.empty() && next(batches.back().last_offset) == it->first &&
          it->second == Stored{batches.back().delivery_count, batches.back().state}) {
        batches.back().last_offset = it->first;
      } else {
        batches.push_back({it->first, it->first, it->second.second, it->second.first});
      }
    }
    done(read_status, std::move(state));
  }
  void write(const share_state::Key&, share_state::PartitionState change, Done done) override {
    writes.push_back({std::move(change), std::move(done)});
    if (writes_at_once) finish_write();
  }
  void initialize(const share_state::Key&, std::int32_t, Offset, Done) override { CHECK(false, "not for leaders"); }
  void read_summary(const share_state::Key&, ReadDone) override { CHECK(false, "not for leaders"); }
  void remove(const share_state::Key&, Done) override { CHECK(false, "not for leaders"); }

  ManualClock clock;
  ManualExecutor timers{clock};
  MemoryLogger logger;
  SharePartition::Settings settings;
  Offset reset_offset{0};
  Status read_status;
  bool writes_at_once = false;

  Offset start_offset = share_state::kUninitializedOffset;
  std::map<Offset, Stored> stored;
  std::deque<Write> writes;
  std::deque<Letters> letters;
};

}  // namespace cordwood::broker::share_fetch
