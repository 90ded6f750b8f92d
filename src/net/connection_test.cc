// Connections stepped by hand over a socket pair: what depends on the clock, and on what is asked of the socket when.
#include "net/connection.h"

#include <gtest/gtest.h>

#include <array>

#include "net/connection_set.h"
#include "net/net_testing.h"
#include "protocol/request_queue.h"

namespace cordwood::net::connection_test {
namespace {

struct Stepped {
  explicit Stepped(TestSink::Function function = TestSink::echo, ConnectionSettings settings = {},
                   std::int64_t budget_bytes = 512 * MiB)
      : sink(std::move(function)),
        budget(std::make_shared<ByteBudget>(ByteCount{budget_bytes})),
        set(*loop, sink, clock, logger, settings, budget, limits) {}

  // The client's end of a new connection.
  UniqueFd connect() {
    int fds[2];
    CHECK(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) == 0, "socketpair");
    serve(UniqueFd(fds[0]));
    return UniqueFd(fds[1]);
  }
  void serve(UniqueFd socket) {
    auto peer = std::make_shared<protocol::Peer>();
    peer->connection_id = ++last_id;
    peer->listener_name = "PLAINTEXT";
    peer->remote_host = "test";
    peer->loop = loop.get();
    CHECK(limits.admit("test"), "admit");
    set.add(make_plain_transport(std::move(socket)), peer);
  }
  void run() {
    while (loop->step({0}) > 0) {
    }
  }
  static std::string received(const UniqueFd& client) {
    std::string text;
    char buffer[65536];
    for (ssize_t count; (count = ::recv(client.get(), buffer, sizeof buffer, 0)) > 0;) {
      text.append(buffer, static_cast<std::size_t>(count));
    }
    return text;
  }
  static void send(const UniqueFd& client, BytesView bytes) {
    CHECK(::send(client.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(bytes.size()), "send");
  }
  static bool closed(const UniqueFd& client) {
    char byte;
    return ::recv(client.get(), &byte, 1, MSG_PEEK) == 0;
  }

  ManualClock clock;
  MemoryLogger logger;
  std::unique_ptr<EventLoop> loop = EventLoop::open(clock).value();
  TestSink sink;
  ConnectionLimits limits{1000, 1000};
  std::shared_ptr<ByteBudget> budget;
  std::uint64_t last_id = 0;
  ConnectionSet set;
};

std::string text_of(const ByteVector& bytes) { return std::string(as_text(bytes)); }

std::string framed_texts(std::initializer_list<std::string_view> bodies) {
  std::string all;
  for (const std::string_view body : bodies) all += text_of(framed(body));
  return all;
}

// Enough for one read to fill more than half of the read buffer.
std::string large_frames(char first) {
  std::string all;
  for (char letter = first; letter < first + 4; ++letter) all += text_of(framed("++" + std::string(16'000, letter)));
  return all;
}

TEST(Connection, FramesOfALargeReadShareItsBufferAndSurviveLaterReads) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  s.sink.pipelined = "++";
  const std::array clients{s.connect(), s.connect()};
  s.send(clients[0], as_bytes(large_frames('a')));
  s.run();
  s.send(clients[1], as_bytes(large_frames('e')));
  s.run();
  ASSERT_EQ(held.count(), 8U);
  EXPECT_EQ(s.budget->used(), ByteCount{2 * ConnectionSet::kScratch});
  for (char letter = 'a'; letter < 'i'; ++letter) {
    protocol::Request request = held.take();
    EXPECT_EQ(as_text(request.frame->bytes()), "++" + std::string(16'000, letter));
    request.responder.send(payload_of("ok"));
  }
  EXPECT_EQ(s.budget->used(), ByteCount{0});
}

TEST(Connection, FramesAreCopiedIfSharingWouldWasteMemory) {
  const auto memory_for = [](const std::string& sent, std::int64_t budget) {
    HeldRequests held;
    Stepped s([&](protocol::Request request) { held.hold(std::move(request)); }, {}, budget);
    auto client = s.connect();
    s.send(client, as_bytes(sent));
    s.run();
    const protocol::Request first = held.take();
    return s.budget->used().value;
  };
  EXPECT_EQ(memory_for(text_of(framed(std::string(16'000, 'a'))), 1 * MiB), 16'000) << "a small read";
  EXPECT_EQ(memory_for(framed_texts({"small"}) + large_frames('a'), 1 * MiB), 5) << "a small frame";
  EXPECT_EQ(memory_for(large_frames('a'), 80'000), 16'002) << "a small budget";
}

TEST(Connection, LargeFramesArriveWholeHoweverTheStreamIsCut) {
  std::string sent;
  for (std::size_t i = 0; i < 60; ++i) {
    sent += text_of(framed(std::string(1 + i * 7'919 % 70'000, static_cast<char>('0' + i))));
  }
  for (const std::size_t piece : {10'000U, 50'001U, 98'304U, 120'000U}) {
    HeldRequests held;
    Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
    auto client = s.connect();
    std::vector<std::unique_ptr<protocol::Frame>> frames;
    for (std::size_t at = 0; at < sent.size(); at += piece) {
      s.send(client, as_bytes(std::string_view(sent).substr(at, piece)));
      for (s.run(); held.count() > 0; s.run()) {
        protocol::Request request = held.take();
        frames.push_back(std::move(request.frame));
        request.responder.send_nothing();
      }
    }
    std::string arrived;
    for (const auto& frame : frames) arrived += text_of(framed(as_text(frame->bytes())));
    EXPECT_TRUE(arrived == sent) << "in pieces of " << piece;
  }
}

TEST(Connection, HandsOverOneRequestAtATime) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  auto client = s.connect();
  ByteVector both = framed("one");
  auto second = framed("two");
  both.insert(both.end(), second.begin(), second.end());
  s.send(client, both);
  s.run();
  ASSERT_EQ(held.count(), 1u);
  auto first = held.take();
  EXPECT_EQ(as_text(first.frame->bytes()), "one");
  s.run();
  EXPECT_EQ(held.count(), 0u);
  first.responder.send(payload_of("answer one"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(framed("answer one")));
  auto next = held.take();
  EXPECT_EQ(as_text(next.frame->bytes()), "two");
  next.responder.send_nothing();
  s.run();
  EXPECT_EQ(s.received(client), "");
  EXPECT_EQ(s.set.size(), 1u);
}

// The frames as a client sends them in one go.
ByteVector in_one_go(std::initializer_list<std::string_view> requests) {
  ByteVector bytes;
  for (std::string_view request : requests) {
    const ByteVector frame = framed(request);
    bytes.insert(bytes.end(), frame.begin(), frame.end());
  }
  return bytes;
}

std::array<protocol::Request, 3> take_three(HeldRequests& held) { return {held.take(), held.take(), held.take()}; }

// The first two bytes of a frame are its API key.
constexpr std::int16_t kKeyOfAa = 0x6161;

TEST(Connection, PipelinesRequestsOfOneApiAndRespondsInOrder) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  auto client = s.connect();
  s.send(client, framed("aa1"));
  s.run();
  auto first = held.take();
  s.send(client, in_one_go({"aa2", "bb3", "aa4"}));
  s.run();
  EXPECT_EQ(held.count(), 0u);
  first.responder.allow_pipelining(kKeyOfAa);
  s.run();
  ASSERT_EQ(held.count(), 1u);
  auto second = held.take();
  second.responder.allow_pipelining(kKeyOfAa);
  second.responder.send(payload_of("two"));
  s.run();
  EXPECT_EQ(held.count(), 0u) << "a request of another API waits for all responses";
  EXPECT_EQ(s.received(client), "");
  first.responder.send(payload_of("one"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(in_one_go({"one", "two"})));
  ASSERT_EQ(held.count(), 1u);
  EXPECT_EQ(as_text(held.take().frame->bytes()), "bb3");
}

TEST(Connection, ARequestThatDoesNotAllowPipeliningHoldsTheNextUntilItsResponseHasLeft) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  auto client = s.connect();
  s.send(client, in_one_go({"aa1", "aa2", "aa3"}));
  s.run();
  auto first = held.take();
  first.responder.allow_pipelining(kKeyOfAa);
  s.run();
  held.take().responder.send(payload_of("two"));
  s.run();
  EXPECT_EQ(held.count(), 0u);
  first.responder.send(payload_of("one"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(in_one_go({"one", "two"})));
  ASSERT_EQ(held.count(), 1u);
  EXPECT_EQ(as_text(held.take().frame->bytes()), "aa3");
}

TEST(Connection, LimitsThePipelinedRequests) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) {
    request.responder.allow_pipelining(kKeyOfAa);
    held.hold(std::move(request));
  });
  auto client = s.connect();
  for (std::size_t i = 0; i < protocol::RequestQueue::kMaxRequests + 2; ++i) s.send(client, framed("aa"));
  s.run();
  ASSERT_EQ(held.count(), protocol::RequestQueue::kMaxRequests);
  held.take().responder.send_nothing();
  s.run();
  EXPECT_EQ(held.count(), protocol::RequestQueue::kMaxRequests);
  // A request must not outlive its loop.
  while (held.count() > 0) held.take();
}

TEST(Connection, APipelinedRequestIsAnsweredBeforeABadFrameOrTheEndOfTheStreamClosesTheConnection) {
  for (const bool sends_bad_frame : {false, true}) {
    HeldRequests held;
    Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
    auto client = s.connect();
    s.send(client, framed("aa"));
    if (sends_bad_frame) {
      s.send(client, ByteVector(4));
    } else {
      ::shutdown(client.get(), SHUT_WR);
    }
    s.run();
    auto request = held.take();
    request.responder.allow_pipelining(kKeyOfAa);
    s.run();
    request.responder.send(payload_of("done"));
    s.run();
    EXPECT_EQ(s.received(client), text_of(framed("done")));
    EXPECT_TRUE(s.closed(client));
  }
}

TEST(Connection, MutedConnectionSendsItsResponseAndReadsOnlyAfterThePause) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  auto client = s.connect();
  s.send(client, in_one_go({"one", "two"}));
  s.run();
  auto first = held.take();
  first.responder.mute({50});
  first.responder.mute({100});
  first.responder.mute({10});
  first.responder.send(payload_of("1"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(framed("1")));
  s.clock.advance({99});
  s.run();
  EXPECT_EQ(held.count(), 0u);
  s.clock.advance({1});
  s.run();
  ASSERT_EQ(held.count(), 1u);

  // A request without a response mutes too. This time the next request waits in the socket.
  auto second = held.take();
  second.responder.mute({100});
  second.responder.send_nothing();
  s.send(client, framed("three"));
  s.run();
  EXPECT_EQ(held.count(), 0u);
  s.clock.advance({100});
  s.run();
  ASSERT_EQ(held.count(), 1u);
  EXPECT_EQ(as_text(held.take().frame->bytes()), "three");
}

TEST(Connection, RespondsInOrderAndSkipsARequestWithoutAResponse) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  s.sink.pipelined = "produce";
  auto client = s.connect();
  s.send(client, in_one_go({"produce 1", "produce 2", "produce 3", "fetch", "metadata"}));
  s.run();
  ASSERT_EQ(held.count(), 3u);
  auto [first, second, third] = take_three(held);
  third.responder.send(payload_of("3"));
  second.responder.send_nothing();
  s.run();
  EXPECT_EQ(s.received(client), "");
  first.responder.send(payload_of("1"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(in_one_go({"1", "3"})));
  ASSERT_EQ(held.count(), 1u);
  auto fetch = held.take();
  EXPECT_EQ(as_text(fetch.frame->bytes()), "fetch");
  fetch.responder.send(payload_of("f"));
  s.run();
  held.take().responder.send(payload_of("m"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(in_one_go({"f", "m"})));
  EXPECT_EQ(s.set.size(), 1u);
}

TEST(Connection, AResponseWaitsForOthersOnlyUntilTheEndOfTheLoopIteration) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  s.sink.pipelined = "produce";
  auto client = s.connect();
  s.send(client, in_one_go({"produce 1", "produce 2", "produce 3"}));
  s.run();
  auto requests = take_three(held);
  s.loop->post([&] {
    requests[0].responder.send(payload_of("1"));
    requests[1].responder.send(payload_of("2"));
    EXPECT_EQ(s.received(client), "");
  });
  s.loop->step({0});
  EXPECT_EQ(s.received(client), text_of(in_one_go({"1", "2"})));
  s.loop->post([&] {
    requests[2].responder.send(payload_of("3"));
    EXPECT_EQ(s.received(client), "") << "it leaves together with the responses of other connections";
  });
  s.loop->step({0});
  EXPECT_EQ(s.received(client), text_of(framed("3")));
}

TEST(Connection, ARefusalWaitsForTheAnswersBeforeIt) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  s.sink.pipelined = "produce";
  auto client = s.connect();
  s.send(client, in_one_go({"produce 1", "produce 2", "produce 3"}));
  s.run();
  auto [first, second, third] = take_three(held);
  third.responder.send(payload_of("3"));
  second.responder.close("cannot be read");
  s.run();
  EXPECT_EQ(s.set.size(), 1u);
  first.responder.send(payload_of("1"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(framed("1")));
  EXPECT_TRUE(s.closed(client));
  EXPECT_EQ(s.set.size(), 0u);
}

class Pipelining : public ::testing::Test {
 protected:
  Pipelining() { s.sink.pipelined = "++"; }
  void send(std::string_view bytes) {
    s.send(client, as_bytes(bytes));
    s.run();
  }
  // Responds to the oldest request, and returns its body.
  std::string respond(std::string_view response) {
    protocol::Request request = held.take();
    request.responder.send(payload_of(response));
    s.run();
    return std::string(as_text(request.frame->bytes()));
  }

  Stepped s{[this](protocol::Request request) { held.hold(std::move(request)); }};
  HeldRequests held;  // must be destroyed before the loop
  UniqueFd client = s.connect();
  // Two of these do not fit into one read.
  const std::string first = "++" + std::string(70'000, 'a');
  const std::string second = "++" + std::string(70'000, 'b');
};

TEST_F(Pipelining, HandsOverRequestsThatNeedSeveralReads) {
  send(framed_texts({first, second, "++c"}));
  ASSERT_EQ(held.count(), 3U);
  EXPECT_EQ(respond("A"), first);
  EXPECT_EQ(respond("B"), second);
  EXPECT_EQ(respond("C"), "++c");
  EXPECT_EQ(s.received(client), framed_texts({"A", "B", "C"}));
  EXPECT_EQ(s.budget->used(), ByteCount{0});
}

TEST_F(Pipelining, HoldsARequestOfAnotherApiAndLetsNoneOvertakeIt) {
  const std::string other = second.substr(1);
  send(framed_texts({first, other, "++c"}));
  ASSERT_EQ(held.count(), 1U);
  EXPECT_EQ(respond("A"), first);
  EXPECT_EQ(respond("B"), other);
  EXPECT_EQ(respond("C"), "++c");
}

TEST_F(Pipelining, HandsOverAHeldRequestOncePipeliningIsAllowed) {
  s.sink.pipelined.reset();
  send(framed_texts({"+a1", "+a2", "+b"}));
  ASSERT_EQ(held.count(), 1U);
  const auto api_key = load_be<std::int16_t>(as_bytes(std::string_view("+a")), 0);
  protocol::Request waiting = held.take();
  waiting.responder.allow_pipelining(api_key);
  s.run();
  ASSERT_EQ(held.count(), 1U);
  protocol::Request next = held.take();
  next.responder.allow_pipelining(api_key);
  s.run();
  EXPECT_EQ(held.count(), 0U) << "the third request has another API key";
}

TEST_F(Pipelining, HandsOverNothingAfterARequestThatClosesTheConnection) {
  send(framed_texts({"++a", "++b"}));
  ASSERT_EQ(held.count(), 2U);
  protocol::Request waiting = held.take();
  held.take().responder.close("it is invalid");
  s.run();
  send(framed_texts({"++c"}));
  waiting.responder.send(payload_of("A"));
  s.run();
  EXPECT_EQ(held.count(), 0U);
  EXPECT_EQ(s.received(client), framed_texts({"A"}));
}

TEST_F(Pipelining, RespondsBeforeItClosesForAnInvalidSize) {
  send(framed_texts({"++a"}) + "\xff\xff\xff\xff");
  respond("A");
  EXPECT_EQ(s.received(client), framed_texts({"A"}));
  EXPECT_TRUE(s.closed(client));
}

TEST_F(Pipelining, RespondsIfTheStreamEndsInsideTheNextRequest) {
  send(framed_texts({"++a", second}).substr(0, 100));
  ::shutdown(client.get(), SHUT_WR);
  s.run();
  respond("A");
  EXPECT_EQ(s.received(client), framed_texts({"A"}));
  EXPECT_TRUE(s.closed(client));
}

TEST(Connection, GoesWithSeveralRequestsUnanswered) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  s.sink.pipelined = "produce";
  auto client = s.connect();
  s.send(client, in_one_go({"produce 1", "produce 2"}));
  s.run();
  ASSERT_EQ(held.count(), 2u);
  auto first = held.take();
  auto second = held.take();
  s.set.close_all();
  second.responder.send(payload_of("2"));
  first.responder.send(payload_of("1"));
  s.run();
  EXPECT_EQ(s.received(client), "");
}

TEST(Connection, ClosesWhenIdleForTooLong) {
  Stepped s(TestSink::echo, {.request_max_bytes = {1000}, .max_idle_ms = {10'000}});
  auto client = s.connect();
  s.run();
  s.clock.advance({9'000});
  s.send(client, framed("still here"));
  s.run();
  s.clock.advance({9'999});
  s.run();
  EXPECT_EQ(s.set.size(), 1u);
  s.clock.advance({1});
  s.run();
  EXPECT_EQ(s.set.size(), 0u);
  EXPECT_EQ(s.received(client), text_of(framed("still here")));
  EXPECT_TRUE(s.closed(client));
  EXPECT_EQ(s.limits.count(), 0);
}

TEST(Connection, ARequestThatWaitsIsNotIdle) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); },
            {.request_max_bytes = {1000}, .max_idle_ms = {10'000}});
  auto client = s.connect();
  s.send(client, framed("long poll"));
  s.run();
  for (int i = 0; i < 5; ++i) {
    s.clock.advance({10'000});
    s.run();
  }
  held.take().responder.send(payload_of("at last"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(framed("at last")));
}

TEST(Connection, ARequestWaitsOnlyBrieflyAfterItsClientHasShutDown) {
  for (const auto& [idle, expected] : {std::pair{3'000, 3'000}, {600'000, 10'000}, {-1, 10'000}}) {
    HeldRequests held;
    Stepped s([&](protocol::Request request) { held.hold(std::move(request)); }, {.max_idle_ms = {idle}});
    auto client = s.connect();
    s.send(client, framed("long poll"));
    s.run();
    s.clock.advance({60'000});
    s.run();
    ::shutdown(client.get(), SHUT_WR);
    s.run();
    s.clock.advance({expected - 1});
    s.run();
    EXPECT_EQ(s.limits.count(), 1) << idle;
    s.clock.advance({1});
    s.run();
    EXPECT_EQ(s.limits.count(), 0) << idle;
    held.take().responder.send(payload_of("to nobody"));
  }
}

TEST(Connection, RequestsAfterOneThatWaitsSurviveTheShutdownOfTheirClient) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  auto client = s.connect();
  s.send(client, as_bytes(framed_texts({"waits", "acks=0"})));
  ::shutdown(client.get(), SHUT_WR);
  s.run();
  s.clock.advance({60'000});
  s.run();
  held.take().responder.send_nothing();
  s.run();
  ASSERT_EQ(held.count(), 1U);
  EXPECT_EQ(as_text(held.take().frame->bytes()), "acks=0");
}

TEST(Connection, AHalfSentFrameIsIdle) {
  Stepped s(TestSink::echo, {.request_max_bytes = {1000}, .max_idle_ms = {10'000}});
  auto client = s.connect();
  s.send(client, BytesView(framed("never complete")).first(7));
  s.run();
  s.clock.advance({10'000});
  s.run();
  EXPECT_TRUE(s.closed(client));
  EXPECT_EQ(s.sink.handled(), 0u);
}

TEST(Connection, ALargeFrameIsIdleOnlyOnceItsBytesStopComing) {
  Stepped s(TestSink::echo, {.max_idle_ms = {3000}});
  auto client = s.connect();
  const ByteVector frame = framed(std::string(1 * MiB, 'x'));
  for (std::size_t piece = 0; piece < 5; ++piece) {
    s.send(client, BytesView(frame).subspan(100 * piece, 100));
    s.run();
    s.clock.advance({2999});
    s.run();
    ASSERT_EQ(s.set.size(), 1U);
  }
  s.clock.advance({1});
  s.run();
  EXPECT_EQ(s.set.size(), 0U);
}

TEST(Connection, NoticesADisconnectWithinALargeFrame) {
  Stepped s;
  auto client = s.connect();
  s.send(client, BytesView(framed(std::string(1 * MiB, 'x'))).first(16 * KiB));
  s.run();
  EXPECT_GT(s.budget->used(), ByteCount{0});
  client.reset();
  s.run();
  EXPECT_EQ(s.set.size(), 0U);
  EXPECT_EQ(s.budget->used(), ByteCount{0});
}

TEST(Connection, NeverClosesForIdlenessWhenTheLimitIsNegativeOrEndless) {
  for (std::int64_t idle : {std::int64_t{-1}, INT64_MAX}) {
    Stepped s(TestSink::echo, {.request_max_bytes = {1000}, .max_idle_ms = {idle}});
    auto client = s.connect();
    s.clock.advance({1'000'000'000'000});
    s.run();
    EXPECT_EQ(s.set.size(), 1u);
  }
}

TEST(Connection, AnswersWhatAHalfClosedPeerHasAskedAndThenCloses) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  auto client = s.connect();
  ByteVector both = framed("one");
  auto second = framed("two");
  both.insert(both.end(), second.begin(), second.end());
  s.send(client, both);
  ::shutdown(client.get(), SHUT_WR);
  s.run();
  held.take().responder.send(payload_of("1"));
  s.run();
  held.take().responder.send(payload_of("2"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(framed("1")) + text_of(framed("2")));
  EXPECT_TRUE(s.closed(client));
  EXPECT_EQ(s.set.size(), 0u);
}

TEST(Connection, ForgetsARequestWhoseClientIsGone) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  auto client = s.connect();
  s.send(client, framed("one"));
  s.run();
  client.reset();
  s.run();
  EXPECT_EQ(s.set.size(), 0u);
  EXPECT_TRUE(s.sink.wait_for_disconnects(1));
  held.take().responder.send(payload_of("to nobody"));
  s.run();
}

TEST(Connection, ARequestDroppedWithoutAnAnswerClosesTheConnection) {
  Stepped s([](protocol::Request) {});
  auto client = s.connect();
  s.send(client, framed("one"));
  s.run();
  EXPECT_TRUE(s.closed(client));
  EXPECT_TRUE(s.logger.contains("dropped without a response"));
}

TEST(Connection, ClosesWithoutAnAnswerWhenToldSo) {
  Stepped s([](protocol::Request request) { request.responder.close("unreadable header"); });
  auto client = s.connect();
  s.send(client, framed("one"));
  s.run();
  EXPECT_TRUE(s.closed(client));
  EXPECT_TRUE(s.logger.contains("INFO closing the connection from test:0 on PLAINTEXT: unreadable header"));
}

TEST(Connection, SaysOnceASecondWhyItClosesAndCountsTheRest) {
  Stepped s([](protocol::Request request) { request.responder.close("bad"); });
  for (int i = 0; i < 5; ++i) {
    auto client = s.connect();
    s.send(client, framed("one"));
    s.run();
  }
  EXPECT_EQ(s.logger.lines().size(), 1u);
  s.clock.advance({1000});
  auto client = s.connect();
  s.send(client, framed("one"));
  s.run();
  ASSERT_EQ(s.logger.lines().size(), 2u);
  EXPECT_NE(s.logger.lines()[1].find("(4 similar messages"), std::string::npos);
}

TEST(Connection, AnAnswerToAnotherConnectionFromInsideAHandlerArrives) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) {
    // The second connection's request answers the first one's, as a produce may end another client's long poll.
    if (as_text(request.frame->bytes()) == "wait") {
      held.hold(std::move(request));
    } else {
      held.take().responder.send(payload_of("woken"));
      request.responder.send(payload_of("done"));
    }
  });
  auto waiting = s.connect();
  auto waking = s.connect();
  s.send(waiting, framed("wait"));
  s.run();
  // More requests lie behind both, so that a mixed-up read buffer would show.
  ByteVector more = framed("wake");
  auto next = framed("wait");
  more.insert(more.end(), next.begin(), next.end());
  s.send(waking, more);
  s.run();
  EXPECT_EQ(s.received(waiting), text_of(framed("woken")));
  EXPECT_EQ(s.received(waking), text_of(framed("done")));
  EXPECT_EQ(held.count(), 1u);
  // A request must not outlive its loop.
  held.take().responder.send_nothing();
}

TEST(Connection, AStreamOfSmallRequestsLeavesOthersTheirTurn) {
  Stepped s;
  auto busy = s.connect();
  auto other = s.connect();
  s.run();
  ByteVector many;
  auto one = framed("x");
  for (int i = 0; i < 10'000; ++i) many.insert(many.end(), one.begin(), one.end());
  s.send(busy, many);
  s.send(other, one);
  s.loop->step({0});  // both are ready
  EXPECT_EQ(s.received(other), text_of(one));
  EXPECT_LT(s.sink.handled(), 1'000u);
  std::string answers = s.received(busy);
  while (s.loop->step({0}) > 0) answers += s.received(busy);
  EXPECT_EQ(answers.size(), many.size());
  EXPECT_EQ(s.sink.handled(), 10'001u);
}

// Connections whose requests are so many that they need several turns. `log` has the first byte of each request.
struct Turns {
  static constexpr std::size_t kRequestsPerTurn = ConnectionSet::kBytesPerTurn / ConnectionSet::kRequestCost;

  void send(char name, std::size_t requests) {
    std::string bytes;
    for (std::size_t i = 0; i < requests; ++i) bytes += text_of(framed(std::string(1, name)));
    s.send(clients.emplace_back(s.connect()), as_bytes(bytes));
  }
  std::string step() {
    log.clear();
    s.loop->step({0});
    return log;
  }

  std::string log;
  Stepped s{[this](protocol::Request request) {
    log += as_text(request.frame->bytes());
    request.responder.send_nothing();
  }};
  std::vector<UniqueFd> clients;
};

TEST(Connection, TheBacklogGetsOneTurnPerIterationAndGoesLast) {
  Turns turns;
  turns.send('a', 10 * Turns::kRequestsPerTurn);
  turns.send('b', 10 * Turns::kRequestsPerTurn);
  turns.step();
  const std::string first = turns.step();
  ASSERT_EQ(first, std::string(Turns::kRequestsPerTurn, first.at(0)));
  turns.send('x', 1);
  EXPECT_EQ(turns.step(), "x" + std::string(Turns::kRequestsPerTurn, first[0] == 'a' ? 'b' : 'a'));
  EXPECT_EQ(turns.step(), first);
}

TEST(Connection, TheBacklogGetsAsMuchOfABusyLoopAsTheOthers) {
  Turns turns;
  turns.send('a', 10 * Turns::kRequestsPerTurn);
  turns.step();
  for (int i = 0; i < 6; ++i) turns.send('x', Turns::kRequestsPerTurn / 2);
  EXPECT_EQ(turns.step(), std::string(3 * Turns::kRequestsPerTurn, 'x') + std::string(3 * Turns::kRequestsPerTurn, 'a'));
}

TEST(Connection, LargeRequestsWaitForMemoryAndAllArrive) {
  constexpr std::size_t kClients = 8;
  Stepped s([](protocol::Request request) { request.responder.send(payload_of("ok")); }, {}, 600 * KiB);
  auto large = framed(std::string(250 * KiB, 'x'));
  std::vector<UniqueFd> clients;
  std::vector<BytesView> left(kClients, large);
  for (std::size_t i = 0; i < kClients; ++i) {
    s.send(clients.emplace_back(s.connect()), framed("a first request gets only a part of the budget"));
    s.run();
    ASSERT_EQ(s.received(clients.back()), text_of(framed("ok")));
  }
  std::int64_t most_used = 0;
  for (int round = 0; round < 1000 && s.sink.handled() < 2 * kClients; ++round) {
    for (std::size_t i = 0; i < kClients; ++i) {
      std::size_t size = std::min<std::size_t>(left[i].size(), 40'000);
      if (size == 0) continue;
      ssize_t count = ::send(clients[i].get(), left[i].data(), size, MSG_NOSIGNAL);
      if (count > 0) left[i] = left[i].subspan(static_cast<std::size_t>(count));
    }
    s.run();
    most_used = std::max(most_used, s.budget->used().value);
  }
  EXPECT_EQ(s.sink.handled(), 2 * kClients);
  for (const auto& client : clients) EXPECT_EQ(s.received(client), text_of(framed("ok")));
  EXPECT_LE(most_used, (600 + 250) * KiB);  // one request may overdraw
  EXPECT_GT(most_used, 600 * KiB);
  EXPECT_EQ(s.budget->used(), ByteCount{0});
}

TEST(Connection, ALargeRequestThatStopsArrivingMakesWayForThoseThatWait) {
  Stepped s(TestSink::echo, {}, 100 * KiB);
  auto large = framed(std::string(250 * KiB, 'x'));
  auto stuck = s.connect();
  s.send(stuck, BytesView(large).first(130 * KiB));
  s.run();
  auto waiting = s.connect();
  s.send(waiting, BytesView(large).first(130 * KiB));
  s.run();
  s.send(waiting, BytesView(large).subspan(130 * KiB));
  s.run();
  EXPECT_EQ(s.sink.handled(), 0u);
  for (int i = 0; i < 3; ++i) {
    s.clock.advance({1'000});
    s.run();
  }
  EXPECT_TRUE(s.logger.contains("stalled while other connections were waiting for memory"));
  EXPECT_EQ(s.sink.handled(), 1u);
  EXPECT_EQ(s.set.size(), 1u);
}

}  // namespace
}  // namespace cordwood::net::connection_test
