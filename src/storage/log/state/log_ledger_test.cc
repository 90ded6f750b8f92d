#include "storage/log/state/log_ledger.h"

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::log_ledger_test {
namespace {

using LogLedgerTest = testing_support::LogPartsTest;

TEST_F(LogLedgerTest, ATransactionIsStableOnceItsMarkerIsBelowTheHighWatermark) {
  add({.producer_id = 7, .transactional = true});
  add_abort_marker(7);
  EXPECT_EQ(log->segments.last_stable(log->ledger.advance_high_watermark(Offset{1})), Offset{0});
  EXPECT_EQ(log->segments.last_stable(log->ledger.advance_high_watermark(Offset{99})), Offset{2});
  EXPECT_EQ(log->ledger.advance_high_watermark(Offset{0}), Offset{2});
}

TEST_F(LogLedgerTest, RemembersTheShortestExpiration) {
  log->ledger.set_producer_expiration(DurationMs{5});
  log->ledger.set_producer_expiration(DurationMs{50});
  EXPECT_EQ(log->ledger.shortest_expiration(), DurationMs{5});
}

}  // namespace
}  // namespace cordwood::storage::log_ledger_test
