#include "broker/groups/offsets/deletion.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "broker/coordinator/journal.h"
#include "broker/groups/group_store.h"

namespace cordwood::broker::groups::deletion_test {
namespace {

bool expires(std::int64_t committed_at) {
  GroupStore store;
  coordinator::Journal journal(coordinator::Journal::Mode::replay);
  store.apply(OffsetRecord{"g", {"t", PartitionId{0}}, OffsetCommitValue{.commit_timestamp = committed_at}}, journal);
  return !decide_expiry(store, TimestampMs{5'000}, DurationMs{1'000}).empty();
}

TEST(OffsetExpiry, AcceptsAnyCommitTimeInTheLog) {
  EXPECT_TRUE(expires(INT64_MIN));
  EXPECT_TRUE(expires(4'000));
  EXPECT_FALSE(expires(4'001));
  EXPECT_FALSE(expires(INT64_MAX));
}

}  // namespace
}  // namespace cordwood::broker::groups::deletion_test
