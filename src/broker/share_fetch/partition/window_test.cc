#include "broker/share_fetch/partition/window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/clock.h"
#include "broker/share_fetch/partition/acknowledgement.h"

namespace cordwood::broker::share_fetch {
namespace {

// Drives a window over a log in memory. Ranges are written "0-4:1", with the delivery count after the colon.
class ShareWindowTest : public testing::Test {
 protected:
  using enum AcknowledgeType;

  ShareWindowTest() { set_log({{0, 4}, {5, 9}, {10, 14}, {15, 19}}); }

  void set_log(const std::vector<std::pair<std::int64_t, std::int64_t>>& batches) {
    log_.clear();
    for (const auto& [first, last] : batches) log_.push_back({Offset{first}, Offset{last}});
  }
  void load(std::int64_t start, std::vector<share_state::StateBatch> batches = {}) {
    window_ = Window::load(Offset{start}, std::move(batches), limits_).value();
  }

  std::string fetch(std::int32_t max_records, const char* member = "a") {
    const auto offset = window_.next_fetch_offset();
    if (!offset) return "full";
    const auto first = std::ranges::lower_bound(log_, *offset, {}, &LogBatch::last_offset);
    const Acquired acquired = window_.acquire(
        {member, mode_, batch_size_, max_records, *offset, {first, log_.end()}, aborted_, follows_write_}, now_);
    std::string text;
    for (const AcquiredRange& range : acquired.ranges) {
      text += fmt::format("{}{}-{}:{}", text.empty() ? "" : " ", range.first_offset, range.last_offset,
                          range.delivery_count);
    }
    return text;
  }

  // Returns "" or the error.
  std::string submit(std::int64_t first, std::int64_t last, const std::vector<AcknowledgeType>& types,
                     const char* member = "a") {
    std::vector<std::int8_t> numbers;
    for (const AcknowledgeType type : types) numbers.push_back(static_cast<std::int8_t>(type));
    const Acknowledgement batch{Offset{first}, Offset{last}, numbers};
    const Status status = window_.acknowledge(member, {&batch, 1}, now_).status;
    return status.is_ok() ? "" : fmt::format("{}: {}", protocol::name_of(status.error), status.message.value_or(""));
  }

  // Returns "start/delivery-complete count" and the batches.
  std::string write(Window::WriteResult result = Window::WriteResult::stored) {
    constexpr std::array kStates{"available", "acquired", "acknowledged", "archiving", "archived"};
    const share_state::PartitionState change = window_.take_write();
    window_.finish_write(result);
    std::string text = fmt::format("{}/{}", change.start_offset, change.delivery_complete_count);
    for (const share_state::StateBatch& batch : change.batches) {
      text += fmt::format(" {}-{}:{} {}", batch.first_offset, batch.last_offset, batch.delivery_count,
                          kStates.at(static_cast<std::size_t>(batch.state)));
    }
    return text;
  }

  std::string acknowledge(std::int64_t first, std::int64_t last, const std::vector<AcknowledgeType>& types,
                          const char* member = "a") {
    const std::string error = submit(first, last, types, member);
    return error.empty() ? write() : error;
  }
  std::int64_t wait(std::int64_t ms) { return window_.expire_locks(now_ += to_ns(DurationMs{ms})); }
  std::int64_t start() const { return window_.state().start.value; }

  WindowLimits limits_;
  Window window_ = Window::load(Offset{0}, {}, limits_).value();
  std::vector<LogBatch> log_;
  std::vector<AbortedTransaction> aborted_;
  bool follows_write_ = false;
  AcquireMode mode_ = AcquireMode::batch_optimized;
  std::int32_t batch_size_ = 500;
  MonotonicNs now_;
};

TEST_F(ShareWindowTest, AcquiresWholeBatchesAndMovesPastAcceptedOnes) {
  EXPECT_EQ(fetch(6), "0-9:1");
  EXPECT_EQ(fetch(1, "b"), "10-14:1");
  EXPECT_EQ(acknowledge(10, 14, {accept}, "b"), "0/5 10-14:1 acknowledged");
  EXPECT_EQ(start(), 0);
  EXPECT_EQ(acknowledge(0, 9, {accept}), "0/15 0-9:1 acknowledged");
  EXPECT_EQ(start(), 15);
  EXPECT_TRUE(window_.state().ranges.empty());
}

TEST_F(ShareWindowTest, CutsRangesAtLogBatchesOnceTheyReachTheBatchSize) {
  load(2);
  batch_size_ = 4;
  EXPECT_EQ(fetch(100), "2-9:1 10-14:1 15-19:1");
  load(0);
  batch_size_ = -1;
  EXPECT_EQ(fetch(10), "0-4:1 5-9:1");
}

TEST_F(ShareWindowTest, RecordLimitModeLeavesTheRestOfABatchAvailable) {
  mode_ = AcquireMode::record_limit;
  EXPECT_EQ(fetch(2), "0-1:1");
  EXPECT_EQ(fetch(2, "b"), "2-3:1");
  EXPECT_EQ(acknowledge(0, 1, {release}), "0/0 0-1:1 available");
  EXPECT_EQ(fetch(5), "0-1:2 4-4:1 5-6:1");
}

TEST_F(ShareWindowTest, AFullWindowOnlyRedelivers) {
  limits_.max_record_locks = 10;
  load(0);
  EXPECT_EQ(fetch(100), "0-9:1");
  EXPECT_EQ(fetch(100), "full");
  EXPECT_EQ(acknowledge(3, 9, {release}), "0/0 3-9:1 available");
  EXPECT_TRUE(window_.take_wakeup());
  EXPECT_EQ(fetch(100), "3-9:2");
  EXPECT_EQ(acknowledge(0, 2, {accept}), "0/3 0-2:1 acknowledged");
  EXPECT_TRUE(window_.take_wakeup());
  EXPECT_EQ(fetch(100), "10-14:1");
  limits_.max_record_locks = 100;
  window_.set_limits(limits_);
  EXPECT_TRUE(window_.take_wakeup());
  EXPECT_EQ(fetch(100), "15-19:1");
}

TEST_F(ShareWindowTest, ThrottlesRecordsThatKeepComingBackAndArchivesThemAtTheLimit) {
  set_log({{0, 7}, {8, 9}});
  for (const char* expected : {"0-7:1", "0-7:2", "0-7:3"}) {
    EXPECT_EQ(fetch(8), expected);
    acknowledge(0, 7, {release});
  }
  EXPECT_EQ(fetch(100), "0-3:4");
  acknowledge(0, 3, {release});
  EXPECT_EQ(fetch(100), "0-0:5");
  EXPECT_EQ(acknowledge(0, 0, {release}), "0/1 0-0:5 archived");
  EXPECT_EQ(fetch(100), "1-1:5");
}

TEST_F(ShareWindowTest, RejectsAcknowledgementsWithKafkasMessages) {
  load(5);
  EXPECT_EQ(submit(5, 9, {accept}),
            "INVALID_RECORD_STATE: Batch record not found. The request batch offsets are not found in the cache.");
  EXPECT_EQ(submit(0, 4, {accept}), "");
  fetch(5);
  fetch(5, "b");
  EXPECT_EQ(submit(15, 19, {accept}),
            "INVALID_REQUEST: Batch record not found. The first offset in request is past acquired records.");
  EXPECT_EQ(submit(-1, kMaxOffset.value, {accept}),
            "INVALID_REQUEST: Batch record not found. The last offset in request is past acquired records.");
  EXPECT_EQ(submit(5, 14, {accept}), "INVALID_RECORD_STATE: Member is not the owner of batch record");
  EXPECT_EQ(submit(5, 9, {accept, accept}), "INVALID_REQUEST: ");
  EXPECT_EQ(submit(5, 9, {AcknowledgeType{5}}), "INVALID_REQUEST: ");
  EXPECT_FALSE(window_.has_unwritten_changes());

  acknowledge(10, 14, {accept}, "b");
  EXPECT_EQ(submit(10, 14, {accept}, "b"),
            "INVALID_RECORD_STATE: The batch cannot be acknowledged. The batch is not in the acquired state.");
  acknowledge(7, 7, {accept});
  EXPECT_EQ(submit(5, 9, {accept}),
            "INVALID_RECORD_STATE: The offset cannot be acknowledged. The offset is not acquired.");
  EXPECT_EQ(submit(5, 5, {accept}, "b"), "INVALID_RECORD_STATE: Member is not the owner of offset");
}

TEST_F(ShareWindowTest, AppliesOneTypePerOffset) {
  fetch(5);
  EXPECT_EQ(acknowledge(0, 4, {accept, gap, release, reject, renew}),
            "0/3 0-0:1 acknowledged 1-1:1 archived 2-2:1 available 3-3:1 archived");
  const WindowSnapshot snapshot = window_.snapshot();
  EXPECT_EQ(snapshot.start_offset, Offset{2});
  EXPECT_EQ(snapshot.end_offset, Offset{5});
  EXPECT_EQ(snapshot.delivery_complete_count, 1);
  ASSERT_EQ(snapshot.ranges.size(), 3u);
  EXPECT_EQ(snapshot.ranges[2].owner, "a");
  EXPECT_EQ(snapshot.ranges[2].lock_deadline, now_ + to_ns(limits_.record_lock_duration_ms));
}

TEST_F(ShareWindowTest, AnOffsetCannotBeAcknowledgedTwiceInOneRequest) {
  fetch(5);
  const std::int8_t type = 1;
  const std::array<Acknowledgement, 2> batches{
      {{Offset{0}, Offset{2}, {&type, 1}}, {Offset{2}, Offset{4}, {&type, 1}}}};
  EXPECT_EQ(window_.acknowledge("a", batches, now_).status.error, protocol::ErrorCode::INVALID_RECORD_STATE);
  EXPECT_FALSE(window_.has_unwritten_changes());
}

TEST_F(ShareWindowTest, LocksTimeOutUnlessTheyAreRenewed) {
  fetch(5);
  EXPECT_EQ(wait(20'000), 0);
  EXPECT_EQ(submit(3, 4, {renew}), "");
  EXPECT_FALSE(window_.has_unwritten_changes());
  EXPECT_EQ(wait(10'000), 3);
  EXPECT_EQ(window_.lock_deadline(), now_ + to_ns(DurationMs{20'000}));
  EXPECT_EQ(fetch(1, "b"), "0-2:2");
  EXPECT_EQ(write(), "0/0 0-2:1 available");

  limits_.can_renew = false;
  window_.set_limits(limits_);
  EXPECT_EQ(submit(3, 4, {renew}), "INVALID_RECORD_STATE: Renewing acquisition locks is not enabled for the group.");
}

TEST_F(ShareWindowTest, AFailedWriteReturnsTheRecordsToTheirOwner) {
  fetch(5);
  submit(0, 4, {release});
  EXPECT_EQ(fetch(5, "b"), "5-9:1");
  write(Window::WriteResult::failed);
  EXPECT_EQ(acknowledge(0, 4, {accept}), "0/5 0-4:1 acknowledged");
}

TEST_F(ShareWindowTest, ReadsTheHolesOfALoadedStateAgain) {
  load(0,
       {{Offset{5}, Offset{9}, DeliveryState::acknowledged, 1}, {Offset{15}, Offset{17}, DeliveryState::available, 2}});
  EXPECT_EQ(fetch(5), "0-4:1");
  EXPECT_EQ(fetch(100), "10-14:1 15-17:3 18-19:1");
  EXPECT_EQ(acknowledge(0, 4, {accept}), "0/10 0-4:1 acknowledged");
  EXPECT_EQ(start(), 10);
}

TEST_F(ShareWindowTest, RejectsAnInconsistentStoredState) {
  using Batches = std::vector<share_state::StateBatch>;
  for (const Batches& batches : {Batches{{Offset{4}, Offset{9}}}, Batches{{Offset{7}, Offset{6}}},
                                 Batches{{Offset{5}, Offset{7}}, {Offset{7}, Offset{8}}},
                                 Batches{{Offset{5}, kMaxOffset}}, Batches{{Offset{5}, Offset{5}, DeliveryState{9}}}}) {
    EXPECT_FALSE(Window::load(Offset{5}, batches, limits_));
  }
}

TEST_F(ShareWindowTest, SkipsOffsetsThatCompactionHasRemoved) {
  fetch(10);
  acknowledge(0, 9, {release});
  set_log({{5, 9}, {1'000'000'000'000, 1'000'000'000'001}});
  EXPECT_EQ(fetch(5), "5-9:2");
  acknowledge(5, 9, {accept});
  EXPECT_EQ(fetch(5), "1000000000000-1000000000001:1");
  EXPECT_EQ(start(), 1'000'000'000'000);
}

TEST_F(ShareWindowTest, KeepsGoingWhenAHoleOfTheLoadedStateWasCompactedAway) {
  limits_.max_record_locks = 10;
  load(0, {{Offset{5}, Offset{9}, DeliveryState::acknowledged, 1}});
  set_log({{5, 9}, {10, 14}});
  EXPECT_EQ(fetch(5), "");
  EXPECT_EQ(fetch(5), "10-14:1");
}

TEST_F(ShareWindowTest, TheLogStartArchivesAvailableRecordsAndLeavesLocksAlone) {
  fetch(5);
  fetch(5, "b");
  acknowledge(0, 4, {release});
  window_.move_log_start(Offset{7});
  EXPECT_EQ(fetch(5), "10-14:1");
  EXPECT_TRUE(window_.release("b").needs_write);
  EXPECT_EQ(write(), "7/0 5-6:1 archived 7-9:1 available");
  EXPECT_EQ(fetch(1), "7-9:2");
}

TEST_F(ShareWindowTest, KeepsASplitBatchBelowTheLogStartUntilTheWindowMovesOn) {
  fetch(5);
  acknowledge(4, 4, {accept});
  window_.move_log_start(Offset{10});
  window_.release("a");
  EXPECT_EQ(write(), "10/0 0-3:1 archived");
  EXPECT_EQ(submit(12, 12, {accept}),
            "INVALID_REQUEST: Batch record not found. The first offset in request is past acquired records.");
  EXPECT_EQ(fetch(5), "10-14:1");
  acknowledge(10, 14, {accept});
  EXPECT_TRUE(window_.state().ranges.empty());
}

TEST_F(ShareWindowTest, NeverDeliversAbortedRecordsEvenIfTheyFillTheWindow) {
  limits_.max_record_locks = 5;
  load(0);
  log_ = {{Offset{0}, Offset{4}, 7, true},
          {Offset{5}, Offset{5}, 8, true},
          {Offset{6}, Offset{6}, 7, true},
          {Offset{7}, Offset{7}, 7, true, true},
          {Offset{8}, Offset{9}, 7, true}};
  aborted_ = {{7, Offset{0}}};
  EXPECT_EQ(fetch(100), "");
  EXPECT_EQ(fetch(100), "5-5:1 7-9:1");
}

TEST_F(ShareWindowTest, StartPassesAbortedRecordsOnlyIfTheSameFetchHasStoredAcknowledgements) {
  log_ = {{Offset{0}, Offset{1}}, {Offset{2}, Offset{4}, 7, true}, {Offset{5}, Offset{5}, 7, true, true}};
  aborted_ = {{7, Offset{2}}};
  for (const bool follows_write : {false, true}) {
    load(0);
    follows_write_ = false;
    EXPECT_EQ(fetch(2), "0-1:1");
    acknowledge(0, 1, {accept});
    follows_write_ = follows_write;
    EXPECT_EQ(fetch(100), "5-5:1");
    EXPECT_EQ(start(), follows_write ? 5 : 2);
  }
}

TEST_F(ShareWindowTest, DeadLettersAreArchivingUntilTheyHaveBeenSent) {
  limits_.has_dead_letter_topic = true;
  limits_.delivery_count_limit = 2;
  load(0, {{Offset{0}, Offset{0}, DeliveryState::archiving, 2}, {Offset{1}, Offset{4}, DeliveryState::available, 1}});
  fetch(4);
  submit(1, 4, {reject, release, gap, accept});
  const std::vector<DeadLetters> resumed{{Offset{0}, Offset{0}, 2, DeadLetterCause::delivery_limit}};
  EXPECT_EQ(window_.take_dead_letters(), resumed);
  EXPECT_EQ(write(), "0/2 1-2:2 archiving 3-3:2 archived 4-4:2 acknowledged");
  const std::vector<DeadLetters> letters{{Offset{1}, Offset{1}, 2, DeadLetterCause::rejected},
                                         {Offset{2}, Offset{2}, 2, DeadLetterCause::delivery_limit}};
  EXPECT_EQ(window_.take_dead_letters(), letters);
  window_.finish_dead_letters(resumed);
  window_.finish_dead_letters(letters);
  EXPECT_EQ(write(Window::WriteResult::failed), "0/5 0-2:2 archived");
  EXPECT_EQ(start(), 0);
  EXPECT_EQ(write(), "0/5 0-2:2 archived");
  EXPECT_EQ(start(), 5);
}

TEST_F(ShareWindowTest, MemoryDoesNotDependOnTheNumberOfOffsets) {
  set_log({{0, 2'000'000'000}});
  EXPECT_EQ(fetch(1), "0-2000000000:1");
  EXPECT_EQ(acknowledge(1, 1'999'999'999, {gap}), "0/1999999999 1-1999999999:1 archived");
  EXPECT_EQ(window_.state().ranges.size(), 3u);

  load(0);
  fetch(1);
  std::vector<AcknowledgeType> alternating(kMaxWindowRanges + 1, accept);
  for (std::size_t i = 0; i < alternating.size(); i += 2) alternating[i] = release;
  EXPECT_TRUE(submit(0, kMaxWindowRanges, alternating).starts_with("INVALID_REQUEST: The acknowledgements divide"));
  EXPECT_EQ(window_.state().ranges.size(), 1u);
}

}  // namespace
}  // namespace cordwood::broker::share_fetch
