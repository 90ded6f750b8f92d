// Runs random fetches, acknowledgements, timeouts, failed writes, compaction, retention and restarts against a share
// partition, and checks it against a model that keeps one entry per offset. CORDWOOD_SEED=N chooses the first seed, and
// CORDWOOD_SEEDS=N the number of seeds.
#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <set>

#include "base/random.h"
#include "broker/share_fetch/partition/share_partition_testing.h"

namespace cordwood::broker::share_fetch {
namespace {

class SharePartitionModel {
 public:
  explicit SharePartitionModel(std::uint64_t seed) : random_(seed) {
    rig_.settings.limits = {.record_lock_duration_ms = {1'000},
                            .delivery_count_limit = 2 + pick(5),
                            .max_record_locks = 5 + pick(60),
                            .has_dead_letter_topic = pick(2) == 0};
    while (log_end_ < Offset{200}) {
      const Offset last = log_end_ + OffsetDelta{pick(9)};
      const bool is_aborted = pick(8) == 0;
      log_.push_back({log_end_, last, log_end_.value, is_aborted});
      if (is_aborted) aborted_.push_back({log_end_.value, log_end_});
      log_end_ = next(last);
    }
    records_.resize(static_cast<std::size_t>(log_end_.value));
    partition_ = rig_.open();
  }

  void step() {
    const int choice = pick(100);
    if (choice < 30) {
      fetch(pick(kMembers));
    } else if (choice < 60) {
      acknowledge_some(pick(kMembers));
    } else if (choice < 80) {
      finish_write(pick(5) != 0);
    } else if (choice < 86) {
      finish_dead_letters();
    } else if (choice < 92) {
      rig_.clock.advance({pick(800)});
    } else if (choice < 95) {
      close_session(pick(kMembers));
    } else if (choice < 97) {
      restart();
    } else if (choice < 99) {
      compact();
    } else {
      log_start_ = std::min(log_start_ + OffsetDelta{pick(25)}, log_end_);
    }
    expire_locks();
  }

  void drain_and_check() {
    for (int round = 0; round < 2'000 && !is_drained() && !testing::Test::HasFailure(); ++round) {
      fetch(0);
      for (const AcquiredRange& range : std::exchange(given_[0], {})) acknowledge(0, range, {1});
      while (!rig_.writes.empty() || !rig_.letters.empty()) {
        finish_write(true);
        finish_dead_letters();
      }
      rig_.clock.advance({500});
      expire_locks();
    }
    ASSERT_TRUE(is_drained());
    for (const LogBatch& batch : log_) {
      if (batch.is_transactional) continue;
      for (Offset offset = std::max(batch.base_offset, log_start_); offset <= batch.last_offset;
           offset = next(offset)) {
        EXPECT_EQ(at(offset).phase, Phase::finished) << "offset " << offset.value;
        EXPECT_TRUE(!at(offset).needs_dead_letter || dead_letters_.contains(offset)) << "offset " << offset.value;
      }
    }
  }

 private:
  static constexpr int kMembers = 3;
  enum class Phase { available, locked, being_written, finished };
  struct Record {
    Phase phase = Phase::available;
    int count = 0;
    int owner = -1;
    TimestampMs deadline;
    bool is_confirmed = false;  // these two survive a restart
    bool needs_dead_letter = false;
  };
  using Changes = std::vector<std::pair<Offset, AcknowledgeType>>;

  int pick(int bound) { return static_cast<int>(random_.below(static_cast<std::uint64_t>(bound))); }
  Record& at(Offset offset) { return records_.at(static_cast<std::size_t>(offset.value)); }
  const WindowLimits& limits() const { return rig_.settings.limits; }
  Offset start() const { return partition_->snapshot()->start_offset; }

  bool is_drained() {
    const auto is_complete = [](const WindowSnapshot::Range& range) {
      return range.state == DeliveryState::acknowledged || range.state == DeliveryState::archived;
    };
    if (!rig_.writes.empty()) return false;
    return partition_->next_fetch_offset() == log_end_ &&
           std::ranges::all_of(partition_->snapshot()->ranges, is_complete);
  }

  void fetch(int member) {
    // Sometimes the member has read the log before others changed the window.
    std::optional<Offset> offset = std::exchange(earlier_fetch_offset_, partition_->next_fetch_offset());
    if (!offset || pick(4) != 0) offset = earlier_fetch_offset_;
    if (!offset) return;
    if (*offset < log_start_) return partition_->move_log_start(log_start_);

    const auto first = std::ranges::lower_bound(log_, *offset, {}, &LogBatch::last_offset);
    const auto last = first + std::min<std::ptrdiff_t>(1 + pick(6), log_.end() - first);
    const AcquireMode mode = pick(2) == 0 ? AcquireMode::record_limit : AcquireMode::batch_optimized;
    const int max_records = 1 + pick(20);
    const Acquired acquired = partition_->acquire(
        {std::to_string(member), mode, 1 + pick(10), max_records, *offset, {first, last}, aborted_});
    if (mode == AcquireMode::record_limit) {
      EXPECT_LE(acquired.count, max_records);
    }
    for (const AcquiredRange& range : acquired.ranges) {
      given_.at(static_cast<std::size_t>(member)).push_back(range);
      for (Offset each = range.first_offset; each <= range.last_offset; each = next(each)) {
        deliver(each, member, range.delivery_count);
      }
    }
  }

  void deliver(Offset offset, int member, int count) {
    SCOPED_TRACE(offset.value);
    Record& record = at(offset);
    EXPECT_FALSE(record.is_confirmed);
    EXPECT_EQ(record.phase, Phase::available);
    EXPECT_EQ(count, record.count + 1);
    EXPECT_LE(count, limits().delivery_count_limit);
    const auto batch = std::ranges::lower_bound(log_, offset, {}, &LogBatch::last_offset);
    EXPECT_FALSE(batch->base_offset <= offset && batch->is_transactional);
    record.phase = Phase::locked;
    record.count = count;
    record.owner = member;
    record.deadline = rig_.clock.now() + limits().record_lock_duration_ms;
  }

  void acknowledge_some(int member) {
    std::vector<AcquiredRange>& given = given_.at(static_cast<std::size_t>(member));
    if (given.empty()) return;
    const auto chosen = given.begin() + pick(static_cast<int>(given.size()));
    AcquiredRange range = *chosen;
    if (pick(3) == 0)
      range.first_offset += OffsetDelta{pick(static_cast<int>((range.last_offset - range.first_offset).value) + 1)};
    if (pick(4) != 0) given.erase(chosen);
    std::vector<std::int8_t> types(
        pick(2) == 0 ? 1 : static_cast<std::size_t>((range.last_offset - range.first_offset).value + 1));
    for (std::int8_t& type : types) type = static_cast<std::int8_t>(pick(2) == 0 ? 2 : pick(5));
    acknowledge(member, range, types);
  }

  void acknowledge(int member, const AcquiredRange& range, const std::vector<std::int8_t>& types) {
    Changes changes;
    bool is_valid = true;
    for (Offset offset = std::max(range.first_offset, start()); offset <= range.last_offset; offset = next(offset)) {
      is_valid = is_valid && at(offset).phase == Phase::locked && at(offset).owner == member;
      const auto index = static_cast<std::size_t>((offset - range.first_offset).value);
      changes.emplace_back(offset, AcknowledgeType{types[types.size() == 1 ? 0 : index]});
    }
    const Acknowledgement batch{range.first_offset, range.last_offset, types};
    if (is_valid) {
      partition_->acknowledge(std::to_string(member), {&batch, 1}, begin(std::move(changes)));
      return;
    }
    std::optional<Status> result;
    partition_->acknowledge(std::to_string(member), {&batch, 1}, [&](const Status& status) { result = status; });
    EXPECT_TRUE(result && result->error == protocol::ErrorCode::INVALID_RECORD_STATE)
        << "at " << range.first_offset.value;
  }

  void close_session(int member) {
    Changes changes;
    for (Offset offset{0}; offset < log_end_; offset = next(offset)) {
      if (at(offset).phase == Phase::locked && at(offset).owner == member)
        changes.emplace_back(offset, AcknowledgeType::release);
    }
    partition_->release(std::to_string(member), begin(std::move(changes)));
  }

  // Starts valid changes in the model, and returns the callback that ends them.
  SharePartition::Done begin(Changes changes) {
    for (const auto& [offset, type] : changes) {
      if (type == AcknowledgeType::renew) at(offset).deadline = rig_.clock.now() + limits().record_lock_duration_ms;
      if (type != AcknowledgeType::renew) at(offset).phase = Phase::being_written;
    }
    return [this, changes = std::move(changes)](const Status& status) {
      EXPECT_TRUE(status.is_ok() || status.error == protocol::ErrorCode::COORDINATOR_NOT_AVAILABLE);
      for (const auto& [offset, type] : changes) {
        Record& record = at(offset);
        if (type == AcknowledgeType::renew) continue;
        if (!status.is_ok()) {
          record.phase = was_archived_as_removed(offset) ? Phase::finished : Phase::locked;
        } else if (type == AcknowledgeType::release) {
          give_back(record);
        } else {
          record.phase = Phase::finished;
          record.is_confirmed = true;
          record.needs_dead_letter = type == AcknowledgeType::reject && limits().has_dead_letter_topic &&
                                     rig_.stored.at(offset).second == DeliveryState::archiving;
        }
      }
    };
  }

  // A fetch that finds a released record missing from the log archives it, even while the release is being written.
  bool was_archived_as_removed(Offset offset) const {
    const auto is_archived = [&](const WindowSnapshot::Range& range) {
      return range.first_offset <= offset && offset <= range.last_offset && range.state == DeliveryState::archived;
    };
    return std::ranges::lower_bound(log_, offset, {}, &LogBatch::last_offset)->base_offset > offset &&
           std::ranges::any_of(partition_->snapshot()->ranges, is_archived);
  }

  void give_back(Record& record) const {
    record.phase = record.count >= limits().delivery_count_limit ? Phase::finished : Phase::available;
  }

  void expire_locks() {
    rig_.timers.run_ready();
    for (Record& record : records_) {
      if (record.phase == Phase::locked && record.deadline <= rig_.clock.now()) give_back(record);
    }
  }

  // A write that fails may have been stored all the same.
  void finish_write(bool succeeds) {
    if (rig_.writes.empty()) return;
    if (pick(2) == 0) rig_.store(rig_.writes.front().change);
    rig_.finish_write(succeeds ? protocol::ErrorCode::NONE : protocol::ErrorCode::NOT_COORDINATOR);
  }

  void finish_dead_letters() {
    for (const SharePartitionRig::Letters& sent : std::exchange(rig_.letters, {})) {
      for (const DeadLetters& range : sent.letters) {
        for (Offset offset = range.first_offset; offset <= range.last_offset; offset = next(offset))
          dead_letters_.insert(offset);
      }
      sent.done();
    }
  }

  // The last batch stays, as it does in a log.
  void compact() {
    if (log_.size() > 1) log_.erase(log_.begin() + pick(static_cast<int>(log_.size()) - 1));
  }

  void restart() {
    if (!rig_.writes.empty() && pick(2) == 0) rig_.store(rig_.writes.front().change);
    rig_.writes.clear();
    rig_.letters.clear();
    given_ = {};
    earlier_fetch_offset_.reset();
    for (Offset offset{0}; offset < log_end_; offset = next(offset)) {
      // Nothing is stored below the start offset, so a record that was skipped stays unfinished in the model.
      if (offset < rig_.start_offset) continue;
      const auto [count, state] = rig_.stored.contains(offset) ? rig_.stored[offset] : SharePartitionRig::Stored{};
      at(offset).count = count;
      at(offset).phase = state == DeliveryState::available ? Phase::available : Phase::finished;
    }
    partition_ = rig_.open();
    ASSERT_EQ(partition_->phase(), SharePartition::Phase::active);
  }

  SeededRandom random_;
  SharePartitionRig rig_;
  std::shared_ptr<SharePartition> partition_;
  std::vector<LogBatch> log_;  // the transactional batches are aborted
  std::vector<AbortedTransaction> aborted_;
  Offset log_start_{0};
  Offset log_end_{0};
  std::optional<Offset> earlier_fetch_offset_;

  std::vector<Record> records_;
  std::array<std::vector<AcquiredRange>, kMembers> given_;  // the members may have lost these ranges since
  std::set<Offset> dead_letters_;
};

TEST(SharePartitionModelTest, NeverRedeliversAConfirmedRecordAndFinishesEveryRecord) {
  const auto number = [](const char* name, std::uint64_t otherwise) -> std::uint64_t {
    const char* text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): no other thread is running
    return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
  };
  const std::uint64_t first_seed = number("CORDWOOD_SEED", 0);
  const std::uint64_t seeds = number("CORDWOOD_SEEDS", first_seed == 0 ? 100 : 1);
  for (std::uint64_t seed = std::max<std::uint64_t>(first_seed, 1), left = seeds; left > 0 && !HasFailure();
       ++seed, --left) {
    SCOPED_TRACE(fmt::format("CORDWOOD_SEED={}", seed));
    SharePartitionModel model(seed);
    for (int step = 0; step < 400 && !HasFailure(); ++step) model.step();
    if (!HasFailure()) model.drain_and_check();
  }
}

}  // namespace
}  // namespace cordwood::broker::share_fetch
