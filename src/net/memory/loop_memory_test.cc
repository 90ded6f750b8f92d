// Connections under small memory limits, stepped by hand over socket pairs.
#include "net/memory/loop_memory.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "net/connection_set.h"
#include "net/net_testing.h"

namespace cordwood::net::loop_memory_test {
namespace {

// The request "N" gets a response of N bytes. Any other request gets "ok".
class SizedResponses final : public RequestSink {
 public:
  void handle(protocol::Request request) override {
    ++handled;
    if (holds) return held.push_back(std::move(request));
    respond(request);
  }
  bool has_small_response(BytesView frame) override { return as_text(frame) == "small"; }
  void disconnected(const protocol::Peer& /*peer*/) override {}

  static void respond(protocol::Request& request) {
    const std::string start(as_text(request.frame->bytes()).substr(0, 16));
    const std::size_t size = std::strtoul(start.c_str(), nullptr, 10);
    request.responder.send(payload_of(size > 0 ? std::string(size, 'r') : "ok"));
  }

  int handled = 0;
  bool holds = false;
  std::vector<protocol::Request> held;
};

// With a budget of 64 MiB, ordinary requests get 4.5 MiB, large ones 16.5 MiB, and responses 2 MiB.
class LoopMemoryTest : public testing::Test {
 protected:
  UniqueFd connect() {
    std::array<int, 2> ends{};
    CHECK(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) == 0, "socketpair");
    auto peer = std::make_shared<protocol::Peer>();
    peer->connection_id = ++last_id_;
    peer->remote_host = "test";
    peer->loop = loop_.get();
    CHECK(limits_.admit("test"), "admit");
    set_.add(make_plain_transport(UniqueFd(ends[0])), peer);
    return UniqueFd(ends[1]);
  }
  void run() {
    while (loop_->step({0}) > 0) {
    }
  }
  void pass_time(std::int64_t ms) {
    for (; ms > 0; ms -= 100) {
      clock_.advance({100});
      run();
    }
  }
  // Returns the bytes that the server has not taken.
  BytesView send(const UniqueFd& client, BytesView bytes) {
    while (!bytes.empty()) {
      const ssize_t count = ::send(client.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (count <= 0) break;
      bytes = bytes.subspan(static_cast<std::size_t>(count));
      run();
    }
    return bytes;
  }
  std::size_t receive(const UniqueFd& client, std::size_t at_most = SIZE_MAX) {
    std::size_t total = 0;
    ByteVector buffer(64 * KiB);
    while (total < at_most) {
      const ssize_t count = ::recv(client.get(), buffer.data(), buffer.size(), 0);
      if (count <= 0) break;
      total += static_cast<std::size_t>(count);
      run();
    }
    return total;
  }
  UniqueFd request(const std::string& text) {
    UniqueFd client = connect();
    send(client, framed(text));
    return client;
  }
  static ByteVector frame_of(std::int64_t size) { return framed(std::string(static_cast<std::size_t>(size), 'x')); }
  static BytesView all_but_one(const ByteVector& frame) { return BytesView(frame).first(frame.size() - 1); }

  ManualClock clock_;
  MemoryLogger logger_;
  std::unique_ptr<EventLoop> loop_ = EventLoop::open(clock_).value();
  SizedResponses sink_;
  ConnectionLimits limits_{1000, 1000};
  const MemoryBudget memory_{{64 * MiB}, "a test"};
  const MemoryLimits memory_limits_ = memory_limits(memory_, {512 * MiB}, {100 * MiB}, 1);
  std::shared_ptr<ByteBudget> budget_ = std::make_shared<ByteBudget>(memory_limits_.ordinary_requests);
  std::uint64_t last_id_ = 0;
  ConnectionSet set_{*loop_, sink_, clock_, logger_, {}, budget_, limits_, memory_limits_};
};

TEST_F(LoopMemoryTest, AStalledRequestKeepsItsMemoryWhileNobodyNeedsIt) {
  for (const std::int64_t size : {1 * MiB, 16 * MiB}) {
    const ByteVector frame = frame_of(size);
    const UniqueFd client = connect();
    send(client, all_but_one(frame));
    pass_time(60'000);
    send(client, BytesView(frame).last(1));
    EXPECT_EQ(receive(client), framed("ok").size());
  }
  EXPECT_EQ(budget_->used() + memory_.large_work()->used(), ByteCount{0});
}

TEST_F(LoopMemoryTest, UnfinishedLargeRequestsDelayOnlyOtherLargeOnes) {
  const ByteVector frame = frame_of(16 * MiB);
  const UniqueFd stalled = connect();
  send(stalled, all_but_one(frame));
  const UniqueFd waiting = connect();
  const BytesView rest = send(waiting, frame);
  EXPECT_GT(rest.size(), std::size_t{15 * MiB});
  EXPECT_EQ(memory_.large_work()->used(), ByteCount{16 * MiB});

  const UniqueFd ordinary = connect();
  send(ordinary, frame_of(1 * MiB));
  EXPECT_EQ(sink_.handled, 1);

  pass_time(3000);
  EXPECT_TRUE(logger_.contains("its request of 16777216 bytes stalled"));
  EXPECT_TRUE(send(waiting, rest).empty());
  EXPECT_EQ(sink_.handled, 2);
  EXPECT_EQ(memory_.large_work()->used(), ByteCount{0});
}

TEST_F(LoopMemoryTest, ARequestThatOnlyDripsIsStalledAndASteadyOneIsNot) {
  for (const std::size_t bytes_per_step : {100U, 100'000U}) {
    const ByteVector frame = frame_of(16 * MiB);
    const UniqueFd slow = connect();
    send(slow, BytesView(frame).first(1 * MiB));
    const UniqueFd waiting = connect();
    send(waiting, frame);
    for (std::size_t step = 0; step < 40; ++step) {
      send(slow, BytesView(frame).subspan(1 * MiB + step * bytes_per_step, bytes_per_step));
      pass_time(100);
    }
    EXPECT_EQ(set_.size(), bytes_per_step == 100 ? 1U : 2U);
    set_.close_all();
  }
}

TEST_F(LoopMemoryTest, AnnouncingALargeRequestReservesNothing) {
  const UniqueFd client = connect();
  send(client, BytesView(frame_of(16 * MiB)).first(100));
  EXPECT_EQ(budget_->used() + memory_.large_work()->used(), ByteCount{0});
}

TEST_F(LoopMemoryTest, ARequestThatCanNeverFitIsRejectedAtOnce) {
  const UniqueFd client = connect();
  send(client, BytesView(frame_of(20 * MiB)).first(4));
  EXPECT_EQ(set_.size(), 0U);
  EXPECT_TRUE(logger_.contains("raise cordwood.max.memory.bytes"));
}

TEST_F(LoopMemoryTest, ManyUnfinishedRequestsOfAnySizeStayWithinTheBudget) {
  for (const std::int64_t size : {60 * KiB, 1 * MiB}) {
    const ByteVector frame = frame_of(size);
    std::vector<UniqueFd> clients;
    for (int i = 0; i < 200; ++i) send(clients.emplace_back(connect()), all_but_one(frame));
    EXPECT_LE(budget_->used(), budget_->limit() + ByteCount{size});
    const UniqueFd small = request("small");
    EXPECT_EQ(receive(small), framed("ok").size());
    set_.close_all();
    run();
    EXPECT_EQ(budget_->used(), ByteCount{0});
    EXPECT_FALSE(set_.memory().is_input_full());
  }
}

TEST_F(LoopMemoryTest, AWaiterThatCannotReadPassesItsTurnOn) {
  const ByteVector hoarded = frame_of(4 * MiB);
  UniqueFd first = request("small");
  const UniqueFd second = request("small");
  send(first, BytesView(hoarded).first(100));
  send(second, BytesView(hoarded).first(100));

  const ByteVector frame = frame_of(1 * MiB);
  sink_.holds = true;
  const UniqueFd muted = request("xx");
  sink_.holds = false;
  sink_.held.at(0).responder.allow_pipelining(load_be<std::int16_t>(frame, 4));
  run();
  send(muted, BytesView(frame).first(100));
  sink_.held.at(0).responder.mute({60'000});
  const UniqueFd waiting = request("small");
  receive(waiting);
  send(waiting, BytesView(frame).first(100));

  first = UniqueFd();
  run();
  EXPECT_FALSE(budget_->has_waiters());
  EXPECT_TRUE(send(waiting, BytesView(frame).subspan(100)).empty());
  EXPECT_EQ(receive(waiting), framed("ok").size());
}

TEST_F(LoopMemoryTest, PeersThatNeverFinishARequestDoNotDelayAWorkingClient) {
  const UniqueFd working = request("small");
  const ByteVector frame = frame_of(1 * MiB);
  std::vector<UniqueFd> others;
  for (int i = 0; i < 20; ++i) send(others.emplace_back(connect()), all_but_one(frame));
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(send(working, frame).empty());
  EXPECT_EQ(sink_.handled, 4);
}

TEST_F(LoopMemoryTest, UnreadResponsesDelayRequestsUntilTheirClientsAreClosed) {
  const std::array stalled{request("1500000"), request("1500000")};
  const UniqueFd waiting = request("1000");
  EXPECT_EQ(sink_.handled, 2);
  const UniqueFd small = request("small");
  EXPECT_EQ(receive(small), framed("ok").size());

  pass_time(3000);
  EXPECT_TRUE(logger_.contains("its response of 1500000 bytes stalled"));
  EXPECT_EQ(set_.size(), 2U);
  EXPECT_EQ(receive(waiting), 1004U);
  EXPECT_EQ(set_.memory().response_bytes(), ByteCount{0});
}

TEST_F(LoopMemoryTest, ClientsThatKeepReadingAreNotClosed) {
  const std::array readers{request("1800000"), request("1800000")};
  const UniqueFd waiting = request("1000");
  std::size_t total = 0;
  for (int step = 0; step < 40; ++step) {
    for (const UniqueFd& reader : readers) total += receive(reader, 1);
    pass_time(500);
  }
  EXPECT_EQ(total, 2 * 1'800'004U);
  EXPECT_EQ(receive(waiting), 1004U);
}

TEST_F(LoopMemoryTest, ALargeResponseDelaysNobody) {
  const UniqueFd large = request("10000000");
  EXPECT_GE(memory_.large_work()->used(), ByteCount{10'000'000});
  const UniqueFd other = request("1000");
  EXPECT_EQ(receive(other), 1004U);
  EXPECT_EQ(receive(large), 10'000'004U);
  EXPECT_EQ(memory_.large_work()->used(), ByteCount{0});
}

TEST_F(LoopMemoryTest, DelayedResponsesCannotExceedTwiceTheLimit) {
  sink_.holds = true;
  std::vector<UniqueFd> clients;
  for (int i = 0; i < 20; ++i) clients.push_back(request("1000000"));
  for (protocol::Request& held : sink_.held) {
    SizedResponses::respond(held);
    pass_time(100);
    EXPECT_LE(set_.memory().response_bytes().value, 2 * memory_limits_.responses.value + 1'100'000);
  }
  EXPECT_EQ(receive(clients.back()), 1'000'004U);
}

TEST(MemoryLimits, QueuedRequestBytesBoundOrdinaryAndLargeRequests) {
  const MemoryBudget budget({16 * GiB}, "a test");
  const MemoryLimits limits = memory_limits(budget, {200 * MiB}, {10 * MiB}, 2);
  EXPECT_EQ(limits.ordinary_requests + limits.large_requests.front()->capacity(), ByteCount{200 * MiB});
  EXPECT_EQ(memory_limits(budget, {1 * MiB}, {100 * MiB}, 2).large_requests.front()->capacity(), ByteCount{100 * MiB});
}

}  // namespace
}  // namespace cordwood::net::loop_memory_test
