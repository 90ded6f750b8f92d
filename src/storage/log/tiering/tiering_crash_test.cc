// Kills and power cuts before every change that a tiered log makes to its files, and random histories.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "io/faulty_file_system.h"
#include "storage/index/txn_index.h"
#include "storage/log/tiering/tiering_testing.h"
#include "storage/recovery/remote_epoch_file.h"

namespace cordwood::storage::tiering_crash_test {
namespace {

using namespace testing_support;
using namespace tiering_testing;

class TieringCrash : public testing::Test {
 protected:
  TieringCrash() { world_.fs = &faults_; }

  // Runs `action`, and has `verify` look at the log as each possible crash would leave it. No checkpoint survives.
  void crash_during(const std::function<void()>& action, const std::function<void(PartitionLog&)>& verify) {
    std::uint64_t seed = 0;
    const auto crash = [&](const std::string& before) {
      for (int i = 0; i < 4; ++i) {
        SCOPED_TRACE(testing::Message() << "before " << before << ", seed " << ++seed);
        World after;
        after.memory = i == 0 ? world_.memory->process_crash_clone() : world_.memory->crash_clone(seed);
        after.fs = after.memory.get();
        verify(*open_log(after, tiered_options(StopKind::unclean)));
      }
    };
    faults_.before_each_call([&](io::FileCall call, const std::string& subject) {
      if (io::contains(io::FileCall::changing, call)) crash(std::string(io::to_string(call)) + " " + subject);
    });
    action();
    faults_.before_each_call({});
    crash("nothing");
  }

  World world_;
  io::FaultyFileSystem faults_{*world_.memory};
};

TEST_F(TieringCrash, LocalRetentionLosesNeitherEpochsNorProducers) {
  const auto log = open_log(world_, tiered_options());
  world_.memory->sync_everything();
  write_history(*log);
  // Like a follower, which has not flushed what the leader has uploaded.
  log->tiering().set_highest_remote_offset(Offset{3}, log->tiering().truncations());
  int remote_starts = 0;
  crash_during([&] { log->apply_retention({}).value(); },
               [&](PartitionLog& after) {
                 EXPECT_EQ(after.log_start_offset(), Offset{0});
                 if (after.tiering().local_start_offset() < Offset{4}) return;
                 ++remote_starts;
                 EXPECT_EQ(epochs_before(after.epochs(), {4}), epochs_before(history_epochs(), {4}));
                 EXPECT_TRUE(knows_first_batch(after));
               });
  EXPECT_GE(remote_starts, 4);
}

TEST_F(TieringCrash, ARestartAfterARemoteSegmentIsCompleteOrClaimsNothing) {
  const auto leader = open_log(world_, tiered_options(), "/leader/t-0");
  write_history(*leader);
  const RemotePrefix prefix = prefix_ending_with(upload(*leader).at(1));
  const auto log = open_log(world_, tiered_options());
  append(*log, {.producer_id = kIdempotent});
  log->roll().value();
  append(*log, {});
  world_.memory->sync_everything();
  int completed = 0;
  crash_during([&] { log->tiering().restart_after(prefix).value(); },
               [&](PartitionLog& after) {
                 EXPECT_EQ(after.log_start_offset(), Offset{0});
                 if (after.log_end_offset() < Offset{4}) {
                   EXPECT_EQ(std::ssize(read_all(after, Offset{0})), after.log_end_offset().value);
                   return;
                 }
                 ++completed;
                 EXPECT_EQ(after.epochs(), epochs_before(history_epochs(), {4}));
                 EXPECT_EQ(after.last_stable_offset(), Offset{2});
                 EXPECT_TRUE(knows_first_batch(after));
               });
  EXPECT_GE(completed, 4);
}

TEST_F(TieringCrash, ATruncationToTheLocalStartNeverLosesTheRemoteLog) {
  const auto log = open_log(world_, tiered_options());
  write_history(*log);
  upload(*log);
  log->apply_retention({}).value();
  log->roll().value();
  world_.memory->sync_everything();
  crash_during([&] { log->truncate_as_follower({4}).value(); },
               [&](PartitionLog& after) {
                 EXPECT_EQ(after.log_start_offset(), Offset{0});
                 EXPECT_EQ(after.tiering().local_start_offset(), Offset{4});
                 EXPECT_TRUE(knows_first_batch(after));
               });
}

// A tiered log and a twin that deletes nothing get the same appends.
class TieringHistory {
 public:
  explicit TieringHistory(std::uint64_t seed) : random_(seed) {}

  void step() {
    switch (random_.below(12)) {
      case 0:
        for (ClosedSegment& segment : upload(*log_)) remote_.push_back(std::move(segment));
        break;
      case 1:
        log_->apply_retention({}).value();
        break;
      case 2:
        reopen();
        break;
      case 3:
        ++epoch_.value;
        break;
      default:
        write();
    }
  }

  void verify() {
    ASSERT_EQ(log_->log_start_offset(), Offset{0});
    ASSERT_EQ(log_->epochs(), twin_->epochs());
    ASSERT_EQ(log_->last_stable_offset(), twin_->last_stable_offset());
    ASSERT_EQ(producers_of(*log_), producers_of(*twin_));
    const Offset end = log_->log_end_offset();
    LocalAborts found = log_->tiering().aborted_transactions({0}, end).value();
    ASSERT_LE(found.searched_from, remote_.empty() ? Offset{0} : remote_.back().next_offset);
    for (const ClosedSegment& segment : remote_) {
      if (segment.base_offset >= found.searched_from || !segment.companions.txn_index) continue;
      const std::vector<AbortedEntry> entries = decode_txn_index(*segment.companions.txn_index).value();
      for (const AbortedEntry& entry : entries) found.aborted.push_back({entry.producer_id, entry.first_offset});
    }
    std::ranges::sort(found.aborted, {}, &AbortedTransaction::first_offset);
    ASSERT_EQ(found.aborted, twin_->tiering().aborted_transactions({0}, end).value().aborted);
  }

 private:
  using ProducerFacts = std::tuple<std::int64_t, std::int32_t, Offset>;
  static std::vector<ProducerFacts> producers_of(const PartitionLog& log) {
    std::vector<ProducerFacts> facts;
    for (const ProducerEntry& entry : log.active_producers()) {
      facts.emplace_back(entry.producer_id, entry.last_sequence(), entry.current_txn_first_offset.value_or(Offset{-1}));
    }
    return facts;
  }

  void write() {
    const std::size_t producer = random_.below(sequences_.size());
    const auto id = static_cast<std::int64_t>(producer);
    const std::uint64_t kind = random_.below(4);
    for (PartitionLog* log : {log_.get(), twin_.get()}) {
      const BatchSpec batch{
          .producer_id = id, .sequence = sequences_[producer], .transactional = true, .value_size = 300};
      const AppendResult result =
          kind < 2 ? append_marker(*log, id, kind == 0, 0, epoch_) : append(*log, batch, AppendOrigin::client, epoch_);
      EXPECT_EQ(result.fault, AppendFault::none);
    }
    if (kind >= 2) ++sequences_[producer];
  }

  // After a clean stop, the transaction indexes are lost. After a kill, recovery rebuilds them.
  void reopen() {
    const bool is_clean = random_.below(2) == 0;
    if (is_clean) log_->close_cleanly().value();
    log_->close_abruptly();
    for (const std::string& name : names_in(*world_.fs)) {
      if (name.ends_with(".txnindex")) world_.fs->remove_file(io::join(kDirectory, name)).value();
    }
    log_ = open_log(world_, tiered_options(is_clean ? StopKind::clean : StopKind::unclean));
    log_->set_high_watermark(log_->log_end_offset());
    if (remote_.empty()) return;
    log_->tiering().set_highest_remote_offset(remote_.back().next_offset - OffsetDelta{1},
                                              log_->tiering().truncations());
  }

  SeededRandom random_;
  World world_;
  std::shared_ptr<PartitionLog> log_ = open_log(world_, tiered_options());
  std::shared_ptr<PartitionLog> twin_ = open_log(world_, small_segments(), "/twin/t-0");
  std::vector<ClosedSegment> remote_;
  std::vector<std::int32_t> sequences_ = {0, 0, 0};
  LeaderEpoch epoch_{0};
};

TEST(TieringProperty, ATieredLogKnowsWhatACompleteLogKnows) {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    TieringHistory history(seed);
    for (int step = 0; step < 120; ++step) {
      history.step();
      ASSERT_NO_FATAL_FAILURE(history.verify()) << "step " << step;
    }
  }
}

}  // namespace
}  // namespace cordwood::storage::tiering_crash_test
