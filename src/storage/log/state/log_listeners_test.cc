#include "storage/log/state/log_listeners.h"

#include <gtest/gtest.h>

namespace cordwood::storage::log_listeners_test {
namespace {

TEST(LogListeners, RequestsOneRepairAtATime) {
  LogListeners listeners;
  int requests = 0;
  listeners.on_repair_request([&] { ++requests; });
  listeners.request_repair();
  listeners.request_repair();
  EXPECT_EQ(requests, 1);
  listeners.repair_finished();
  listeners.request_repair();
  EXPECT_EQ(requests, 2);
}

TEST(LogListeners, ACallbackMayReplaceItself) {
  LogListeners listeners;
  Offset seen{-1};
  listeners.on_roll([&](Offset base) {
    listeners.on_roll({});
    seen = base;
  });
  listeners.notify_roll(Offset{5});
  listeners.notify_roll(Offset{9});
  EXPECT_EQ(seen, Offset{5});
}

}  // namespace
}  // namespace cordwood::storage::log_listeners_test
