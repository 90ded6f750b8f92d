#include "storage/log/read/time_lookup.h"

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::time_lookup_test {
namespace {

using TimeLookupTest = testing_support::LogPartsTest;

TEST_F(TimeLookupTest, SeesTheLogAsItWasAtConstruction) {
  add({.records = 3, .timestamp = TimestampMs{100}});
  TimeLookup lookup(log->segments, options.config);
  add({.timestamp = TimestampMs{200}});
  EXPECT_EQ(lookup.first_at_or_after(TimestampMs{101}, nullptr).value().value().offset, Offset{1});
  EXPECT_FALSE(lookup.first_at_or_after(TimestampMs{150}, nullptr).value());
  EXPECT_EQ(TimeLookup(log->segments, options.config).with_max_timestamp().value().value().offset, Offset{3});
}

}  // namespace
}  // namespace cordwood::storage::time_lookup_test
