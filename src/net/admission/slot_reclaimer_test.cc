#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <utility>

#include "net/admission/full_signal.h"
#include "net/net_testing.h"

namespace cordwood::net::slot_reclaimer_test {
namespace {

// Real time that a test can skip, so that the timers of the loops keep running.
class SkippingClock final : public Clock {
 public:
  TimestampMs now() const override { return real_.now(); }
  MonotonicNs monotonic() const override { return real_.monotonic() + to_ns(DurationMs{skipped_ms_.load()}); }
  void skip(DurationMs duration) { skipped_ms_ += duration.value; }

 private:
  SystemClock real_;
  std::atomic<std::int64_t> skipped_ms_ = 0;
};

class SlotReclaimerTest : public testing::Test {
 protected:
  std::uint16_t start(ConnectionLimits::Settings limits) {
    server.set_connection_limits(std::move(limits));
    server.bind().value();
    server.start().value();
    return server.bound().front().port;
  }
  static bool is_served(TestClient& client) { return client.send_frame("ping") && client.receive_frame() == "ping"; }

  SkippingClock clock;
  MemoryLogger logger;
  HeldRequests held;
  TestSink sink{[this](protocol::Request request) {
    if (as_text(request.frame->bytes()) == "hold") return held.hold(std::move(request));
    TestSink::echo(std::move(request));
  }};
  Server server{RunningServer::with_listener({}), sink, clock, logger};
};

TEST_F(SlotReclaimerTest, ClosesOnlyTheLeastRecentlyUsedConnectionAtRest) {
  const std::uint16_t port = start({.affordable = 4});
  // The two idle connections share a loop, so that their activity is recorded in order.
  TestClient older(port);
  TestClient waiting(port);
  TestClient newer(port);
  TestClient sending(port);
  ASSERT_TRUE(waiting.send_frame("hold"));
  protocol::Request request = held.take();
  const ByteVector frame = framed("slow");
  ASSERT_TRUE(sending.send(BytesView(frame).first(5)));
  ASSERT_TRUE(is_served(older));
  clock.skip({100});
  ASSERT_TRUE(is_served(newer));
  clock.skip({11'000});

  TestClient late(port);
  EXPECT_TRUE(is_served(late));
  EXPECT_TRUE(older.closed_by_server());
  EXPECT_TRUE(is_served(newer));
  ASSERT_TRUE(sending.send(BytesView(frame).subspan(5)));
  EXPECT_EQ(sending.receive_frame(), "slow");
  request.responder.send(payload_of("done"));
  EXPECT_EQ(waiting.receive_frame(), "done");
}

TEST_F(SlotReclaimerTest, ClosesASilentConnectionForItsDescriptor) {
  const std::uint16_t port =
      start({.claim_descriptors = [](std::int64_t wanted) { return std::min<std::int64_t>(wanted, 1); }});
  TestClient silent(port);
  TestClient late(port);
  ASSERT_TRUE(late.send_frame("ping"));
  while (!late.something_to_read(20)) clock.skip({1000});
  EXPECT_EQ(late.receive_frame(), "ping");
  EXPECT_TRUE(silent.closed_by_server());
}

TEST_F(SlotReclaimerTest, MaxConnectionsClosesNothingButSignalsThatTheListenerIsFull) {
  constexpr DurationMs kTimeout{60'000};
  const std::uint16_t port = start({.max_connections = 1});
  EXPECT_FALSE(is_listener_full("127.0.0.1", port, kTimeout));
  TestClient idle(port);
  ASSERT_TRUE(is_served(idle));
  clock.skip({11'000});
  TestClient late(port);
  ASSERT_TRUE(late.send_frame("ping"));
  EXPECT_FALSE(late.something_to_read(100));
  EXPECT_TRUE(is_served(idle));
  while (!is_listener_full("127.0.0.1", port, kTimeout)) ASSERT_FALSE(late.something_to_read(10));
  EXPECT_FALSE(is_listener_full("127.0.0.2", port, kTimeout));

  server.set_connection_limits({.max_connections = 3});
  EXPECT_EQ(late.receive_frame(), "ping");
  EXPECT_FALSE(is_listener_full("127.0.0.1", port, kTimeout));
}

}  // namespace
}  // namespace cordwood::net::slot_reclaimer_test
