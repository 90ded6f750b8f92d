#include "storage/log/write/txn_index_verifier.h"

#include <atomic>
#include <cerrno>
#include <thread>

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::txn_index_verifier_test {
namespace {

class TxnIndexVerifierTest : public testing_support::LogPartsTest {
 protected:
  TxnIndexVerifierTest() {
    add_aborted_transaction(7);
    close();
    good = index_file();
  }
  void restart_with_index(std::string_view content) {
    testing_support::put(*world.fs, path(0, ".txnindex"), content);
    load();
    segment = log->segments.published()->front();
  }
  std::string index_file() { return testing_support::content_of(*world.memory, path(0, ".txnindex")); }

  std::string good;
  std::shared_ptr<Segment> segment;
};

TEST_F(TxnIndexVerifierTest, LeavesASoundIndexAlone) {
  restart_with_index(good);
  EXPECT_FALSE(log->verifier.is_verified(*segment));
  log->verifier.verify(*segment).value();
  EXPECT_TRUE(log->verifier.is_verified(*segment));
  EXPECT_EQ(traced("write"), -1);
}

// Appends run on the verifying thread, inside its disk calls. They would deadlock if it held the append lock.
TEST_F(TxnIndexVerifierTest, AppendsContinueWhileTheActiveSegmentIsScannedAndItsIndexIsSynced) {
  // The second entry claims that the plain record at offset 2 is an ABORT marker. A scan that took the growing segment
  // for corrupt would keep it.
  load();
  add();
  close();
  restart_with_index(good + std::string(as_text(encode_txn_index({{{9, Offset{2}, Offset{2}, Offset{3}}}}))));
  add();
  bool is_appending = false;
  int during_reads = 0;
  int during_syncs = 0;
  disk.before_each_call([&](io::FileCall call, const std::string&) {
    if (is_appending || (call != io::FileCall::read && call != io::FileCall::sync)) return;
    is_appending = true;
    EXPECT_EQ(add().fault, AppendFault::none);
    ++(call == io::FileCall::read ? during_reads : during_syncs);
    is_appending = false;
  });
  log->verifier.verify(*segment).value();
  disk.before_each_call({});
  EXPECT_GT(during_reads, 0);
  EXPECT_GT(during_syncs, 0);
  EXPECT_EQ(index_file(), good);
}

TEST_F(TxnIndexVerifierTest, AMarkerWaitsForAVerificationThatIsUnderWay) {
  restart_with_index("");
  add({.producer_id = 8, .transactional = true});
  std::atomic<bool> has_started{false};
  std::thread marker;
  disk.before_each_call([&](io::FileCall call, const std::string&) {
    if (call != io::FileCall::sync || has_started.exchange(true)) return;
    segment->trust_txn_index(Offset{INT64_MIN});
    EXPECT_FALSE(log->verifier.is_verified(*segment));
    marker = std::thread([&] { EXPECT_EQ(add_abort_marker(8).fault, AppendFault::none); });
  });
  log->verifier.verify(*segment).value();
  ASSERT_TRUE(marker.joinable());
  marker.join();
  disk.before_each_call({});
  EXPECT_TRUE(index_file().starts_with(good));
  EXPECT_EQ(index_file().size(), 2 * good.size());
}

TEST_F(TxnIndexVerifierTest, AnIndexThatCannotBeRewrittenStaysUnverifiedAndGetsNoMarker) {
  restart_with_index("");
  add({.producer_id = 8, .transactional = true});
  disk.arm(
      {.counted = io::FileCall::write, .fail_at = 1, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = ENOSPC});
  EXPECT_EQ(add_abort_marker(8).error.value().code, Errc::no_space);
  EXPECT_FALSE(log->verifier.is_verified(*segment));
  EXPECT_EQ(end(), Offset{3});
  EXPECT_EQ(state(), LogState::short_of_space);
}

TEST_F(TxnIndexVerifierTest, AFailedLogIsNeitherChangedNorTrusted) {
  restart_with_index("");
  log->context.lifecycle().fail({Errc::io, "fsync"});
  EXPECT_EQ(log->verifier.verify(*segment).error().code, Errc::closed);
  EXPECT_FALSE(segment->txn_index_is_trusted());
  EXPECT_EQ(index_file(), "");
}

}  // namespace
}  // namespace cordwood::storage::txn_index_verifier_test
