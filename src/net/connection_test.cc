// Connections stepped by hand over a socket pair: what depends on the clock, and on what is asked of the socket when.
#include "net/connection.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <array>

#include "net/connection_set.h"
#include "net/net_testing.h"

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

TEST(Connection, AHandlerMayMergeTheNextFramesIntoItsRequest) {
  HeldRequests held;
  std::vector<std::unique_ptr<protocol::Frame>> merged;
  Stepped s([&](protocol::Request request) {
    if (as_text(request.frame->bytes()) == "+a") {
      EXPECT_TRUE(as_text(request.responder.read_ahead()).starts_with(framed_texts({"+b"})));
      merged.push_back(request.responder.merge(1, framed("+b").size()));
    }
    held.hold(std::move(request));
  });
  s.sink.joining = "+";
  auto client = s.connect();
  s.send(client, as_bytes(framed_texts({"+a", "+b", "+c", "+a", "+b", "last"})));
  s.run();
  ASSERT_EQ(held.count(), 3U);
  EXPECT_EQ(as_text(merged.at(1)->bytes()), framed_texts({"+b"}));
  EXPECT_EQ(s.budget->used(), ByteCount{3 * 2 + 2 * 6});
  std::array requests{held.take(), held.take(), held.take()};
  EXPECT_TRUE(requests[2].responder.read_ahead().empty()) << "handle() has returned";
  requests[2].responder.send(payload_of(framed_texts({"A2", "B2"})));
  requests[1].responder.send(payload_of("C"));
  requests[0].responder.send(payload_of(framed_texts({"A", "B"})));
  s.run();
  EXPECT_EQ(s.received(client), framed_texts({"A", "B", "C", "A2", "B2"}));
  EXPECT_EQ(as_text(held.take().frame->bytes()), "last");
}

// Enough for one read to fill more than half of the read buffer.
std::string large_frames(char first) {
  std::string all;
  for (char letter = first; letter < first + 4; ++letter) all += text_of(framed("+" + std::string(16'000, letter)));
  return all;
}

TEST(Connection, FramesOfALargeReadShareItsBufferAndSurviveLaterReads) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  s.sink.joining = "+";
  const std::array clients{s.connect(), s.connect()};
  s.send(clients[0], as_bytes(large_frames('a')));
  s.run();
  s.send(clients[1], as_bytes(large_frames('e')));
  s.run();
  ASSERT_EQ(held.count(), 8U);
  EXPECT_EQ(s.budget->used(), ByteCount{2 * ConnectionSet::kScratch});
  for (char letter = 'a'; letter < 'i'; ++letter) {
    protocol::Request request = held.take();
    EXPECT_EQ(as_text(request.frame->bytes()), "+" + std::string(16'000, letter));
    request.responder.send(payload_of("ok"));
  }
  EXPECT_EQ(s.budget->used(), ByteCount{0});
}

TEST(Connection, MergedFramesShareTheBufferToo) {
  HeldRequests held;
  std::unique_ptr<protocol::Frame> merged;
  const std::string sent = large_frames('a');
  const std::size_t frame_size = sent.size() / 4;
  Stepped s([&](protocol::Request request) {
    merged = request.responder.merge(3, 3 * frame_size);
    held.hold(std::move(request));
  });
  auto client = s.connect();
  s.send(client, as_bytes(sent));
  s.run();
  EXPECT_EQ(as_text(held.take().frame->bytes()), sent.substr(4, frame_size - 4));
  EXPECT_EQ(as_text(merged->bytes()), sent.substr(frame_size));
  EXPECT_EQ(s.budget->used(), ByteCount{ConnectionSet::kScratch});
  merged.reset();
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
  EXPECT_EQ(memory_for(large_frames('a'), 80'000), 16'001) << "a small budget";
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

TEST(Connection, ReadAheadHoldsNoFrameThatIsTooLarge) {
  std::size_t offered = 0;
  Stepped s([&](protocol::Request request) { offered = request.responder.read_ahead().size(); },
            {.request_max_bytes = {10}});
  auto client = s.connect();
  s.send(client, as_bytes(framed_texts({"first", "eleven long"})));
  s.run();
  EXPECT_EQ(offered, 10U);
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
  for (std::size_t i = 0; i < Connection::kMaxPipelinedRequests + 2; ++i) s.send(client, framed("aa"));
  s.run();
  ASSERT_EQ(held.count(), Connection::kMaxPipelinedRequests);
  held.take().responder.send_nothing();
  s.run();
  EXPECT_EQ(held.count(), Connection::kMaxPipelinedRequests);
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

TEST(Connection, HandsOverWhatJoinsAndAnswersInOrder) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  s.sink.joining = "produce";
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
  s.sink.joining = "produce";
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
  s.sink.joining = "produce";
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

TEST(Connection, WhatHasNotArrivedYetJoinsNothing) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  s.sink.joining = "produce";
  auto client = s.connect();
  const ByteVector both = in_one_go({"produce 1", "produce 2"});
  s.send(client, BytesView(both).first(both.size() - 1));
  s.run();
  ASSERT_EQ(held.count(), 1u);
  s.send(client, BytesView(both).last(1));
  s.run();
  EXPECT_EQ(held.count(), 1u) << "nothing is read while a request waits";
  held.take().responder.send(payload_of("1"));
  s.run();
  ASSERT_EQ(held.count(), 1u);
  held.take().responder.send(payload_of("2"));
  s.run();
  EXPECT_EQ(s.received(client), text_of(in_one_go({"1", "2"})));
}

class ReadingToJoin : public ::testing::Test {
 protected:
  ReadingToJoin() {
    s.sink.joining = "+";
    s.sink.invites_reading = true;
  }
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
  const std::string first = "+" + std::string(70'000, 'a');
  const std::string second = "+" + std::string(70'000, 'b');
};

TEST_F(ReadingToJoin, JoinsRequestsThatNeedSeveralReads) {
  send(framed_texts({first, second, "+c"}));
  ASSERT_EQ(held.count(), 3U);
  EXPECT_EQ(respond("A"), first);
  EXPECT_EQ(respond("B"), second);
  EXPECT_EQ(respond("C"), "+c");
  EXPECT_EQ(s.received(client), framed_texts({"A", "B", "C"}));
  EXPECT_EQ(s.budget->used(), ByteCount{0});
}

TEST_F(ReadingToJoin, HoldsARequestThatDoesNotJoinAndLetsNoneOvertakeIt) {
  const std::string other = second.substr(1);
  send(framed_texts({first, other, "+c"}));
  ASSERT_EQ(held.count(), 1U);
  EXPECT_EQ(respond("A"), first);
  EXPECT_EQ(respond("B"), other);
  EXPECT_EQ(respond("C"), "+c");
}

TEST_F(ReadingToJoin, LeavesALargeRequestInTheSocket) {
  send(framed_texts({"+a"}));
  send(framed_texts({std::string(Connection::kMaxJoiningBytes + 1, '+')}).substr(0, 150'000));
  EXPECT_EQ(s.budget->used(), ByteCount{2});
  respond("A");
  EXPECT_GT(s.budget->used(), ByteCount{149'000});
}

TEST_F(ReadingToJoin, FinishesAStartedFrameButDoesNotHandItOverTooLate) {
  const std::string both = framed_texts({"+a", second});
  send(both.substr(0, 100));
  s.sink.joining.reset();
  s.sink.invites_reading = false;
  send(both.substr(100));
  EXPECT_EQ(s.budget->used(), ByteCount{2 + 128 * KiB}) << "the block for " << second.size() << " bytes";
  ASSERT_EQ(held.count(), 1U);
  respond("A");
  EXPECT_EQ(respond("B"), second);
}

TEST_F(ReadingToJoin, HandsOverAHeldRequestOncePipeliningIsAllowed) {
  s.sink.joining.reset();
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

TEST_F(ReadingToJoin, StopsAtTheLimitOfPipelinedRequests) {
  for (std::size_t i = 0; i < Connection::kMaxPipelinedRequests + 5; ++i) send(framed_texts({"+a"}));
  EXPECT_EQ(held.count(), Connection::kMaxPipelinedRequests);
}

TEST_F(ReadingToJoin, HandsOverNothingAfterARequestThatClosesTheConnection) {
  send(framed_texts({"+a", "+b"}));
  ASSERT_EQ(held.count(), 2U);
  protocol::Request waiting = held.take();
  held.take().responder.close("it is invalid");
  s.run();
  send(framed_texts({"+c"}));
  waiting.responder.send(payload_of("A"));
  s.run();
  EXPECT_EQ(held.count(), 0U);
  EXPECT_EQ(s.received(client), framed_texts({"A"}));
}

TEST_F(ReadingToJoin, RespondsBeforeItClosesForAnInvalidSize) {
  send(framed_texts({"+a"}) + "\xff\xff\xff\xff");
  respond("A");
  EXPECT_EQ(s.received(client), framed_texts({"A"}));
  EXPECT_TRUE(s.closed(client));
}

TEST_F(ReadingToJoin, RespondsIfTheStreamEndsInsideTheNextRequest) {
  send(framed_texts({"+a", second}).substr(0, 100));
  ::shutdown(client.get(), SHUT_WR);
  s.run();
  respond("A");
  EXPECT_EQ(s.received(client), framed_texts({"A"}));
  EXPECT_TRUE(s.closed(client));
}

TEST(Connection, GoesWithSeveralRequestsUnanswered) {
  HeldRequests held;
  Stepped s([&](protocol::Request request) { held.hold(std::move(request)); });
  s.sink.joining = "produce";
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

// A connection that has received the start of a large frame. It uses TCP, because epoll ignores the low watermark of a
// Unix socket.
struct LargeFrame {
  static constexpr std::size_t kPiece = 16 * KiB;
  static constexpr DurationMs kMaxIdle{3000};

  explicit LargeFrame(std::size_t size) : body(as_text(pattern(size))), frame(framed(body)), unsent(frame) {
    const UniqueFd listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    auto* const raw = reinterpret_cast<sockaddr*>(&address);
    socklen_t length = sizeof address;
    CHECK(::bind(listener.get(), raw, length) == 0 && ::listen(listener.get(), 1) == 0, "listen");
    CHECK(::getsockname(listener.get(), raw, &length) == 0, "getsockname");
    client.emplace(ntohs(address.sin_port));
    const int on = 1;
    ::setsockopt(client->fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    server_fd = ::accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    // The kernel delays ACKs like this once a connection has exchanged a few requests and responses.
    const int off = 0;
    ::setsockopt(server_fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof off);
    s.serve(UniqueFd(server_fd));
    send(kPiece);
    EXPECT_TRUE(run_until([&] { return option(SOL_SOCKET, SO_RCVLOWAT) > 1; }));
  }

  void send(std::size_t count) {
    count = std::min(count, unsent.size());
    EXPECT_TRUE(client->send(unsent.first(count)));
    unsent = unsent.subspan(count);
    s.run();
  }
  bool run_until(const std::function<bool()>& is_done) {
    for (int i = 0; i < 10'000 && !is_done(); ++i) {
      ::usleep(1000);
      s.run();
    }
    return is_done();
  }
  int option(int level, int name) const {
    int value = 0;
    socklen_t length = sizeof value;
    ::getsockopt(server_fd, level, name, &value, &length);
    return value;
  }
  bool has_unread_bytes() const {
    char byte;
    return ::recv(server_fd, &byte, 1, MSG_PEEK) > 0;
  }

  std::vector<std::string> requests;
  Stepped s{[this](protocol::Request request) {
              requests.emplace_back(as_text(request.frame->bytes()));
              request.responder.send(payload_of("done"));
            },
            {.request_max_bytes = {10 * MiB}, .max_idle_ms = kMaxIdle}};
  const std::string body;
  const ByteVector frame;
  BytesView unsent;
  std::optional<TestClient> client;
  int server_fd = -1;
};

TEST(Connection, ALargeFrameIsReadWithItsLastByteAndASmallOneMayFollow) {
  for (const std::size_t size : {300 * KiB, 1 * MiB + 16 * KiB - 3, 3 * MiB}) {
    LargeFrame large(size);
    while (large.unsent.size() > 1) large.send(std::min(LargeFrame::kPiece, large.unsent.size() - 1));
    EXPECT_TRUE(large.requests.empty());
    large.send(1);
    ASSERT_TRUE(large.run_until([&] { return large.requests.size() == 1; })) << size;
    EXPECT_TRUE(large.requests[0] == large.body);
    large.client->send_frame("small");
    ASSERT_TRUE(large.run_until([&] { return large.requests.size() == 2; })) << size;
    EXPECT_EQ(large.requests[1], "small");
  }
}

TEST(Connection, ALargeFrameIsIdleOnlyOnceItsBytesStopComing) {
  LargeFrame large(1 * MiB);
  for (int i = 0; i < 5; ++i) {
    large.send(100);
    ASSERT_TRUE(large.run_until([&] { return large.has_unread_bytes(); })) << "a small piece must not wake the loop";
    large.s.clock.advance(LargeFrame::kMaxIdle);
    large.s.run();
    ASSERT_EQ(large.s.set.size(), 1U);
  }
  // The kernel measures the age of the last piece, in real time.
  EXPECT_TRUE(large.run_until([&] {
    large.s.clock.advance(LargeFrame::kMaxIdle);
    return large.s.set.size() == 0;
  }));
}

TEST(Connection, DoesNotDelayAcksWithinALargeFrame) {
  LargeFrame large(1 * MiB);
  EXPECT_EQ(large.option(IPPROTO_TCP, TCP_QUICKACK), 1);
}

TEST(Connection, NoticesADisconnectWithinALargeFrame) {
  LargeFrame large(1 * MiB);
  large.send(100);
  large.client->close();
  EXPECT_TRUE(large.run_until([&] { return large.s.set.size() == 0; }));
  EXPECT_EQ(large.s.budget->used(), ByteCount{0});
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
