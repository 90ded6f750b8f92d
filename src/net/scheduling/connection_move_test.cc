// Connections that move between the loops of a running server: ConnectionSet::move_to_target().
#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "net/net_testing.h"
#include "net/scheduling/scheduling_testing.h"

namespace cordwood::net::connection_move_test {
namespace {

class ConnectionMove : public ::testing::Test {
 protected:
  static constexpr int kRounds = 3 * LoopAffinity::kMinLead;  // more than a move needs

  ConnectionMove() {
    sink.allows_moves = true;
    set_records(to_vector(as_bytes("records")));
    server.bind().value();
    server.start().value();
    TestClient producer(server.bound().front().port);
    host = loop_of(producer);
  }
  ~ConnectionMove() override { server.stop(); }

  // Returns a client whose home is not `host`.
  TestClient connect() {
    while (true) {
      TestClient client(server.bound().front().port);
      ++connections;
      if (loop_of(client) != host) return client;
    }
  }

  Executor* loop_of(TestClient& client) {
    client.send_frame("where");
    protocol::Request request = held.take();
    request.responder.send(payload_of("here"));
    EXPECT_EQ(client.receive_frame(), "here");
    return request.peer->loop;
  }

  // Completes the next request as an append on `host` would. Returns the request's peer.
  protocol::Peer wake() {
    const auto request = std::make_shared<protocol::Request>(held.take());
    EXPECT_EQ(as_text(request->frame->bytes()), "fetch");
    const BoundFunction respond([request, payload = response, mute = pause] {
      if (mute.value > 0) request->responder.mute(mute);
      request->responder.send(payload);
    });
    Executor& loop = *request->peer->loop;
    wait_until_asleep(loop);
    wait_until_asleep(*host);
    clock.advance(idle);
    host->post([&loop, respond] { loop.post_bound(respond); });
    return *request->peer;
  }

  protocol::Peer tail(TestClient& client, int rounds = kRounds) {
    protocol::Peer peer;
    for (int round = 0; round < rounds; ++round) {
      client.send_frame("fetch");
      peer = wake();
      EXPECT_TRUE(client.receive_frame() == as_text(records));
    }
    return peer;
  }

  void set_records(ByteVector bytes) {
    records = std::move(bytes);
    response = {{FileRange{std::make_shared<TestFile>(records), {0}, {std::ssize(records)}}}};
  }

  ManualClock clock;
  MemoryLogger logger;
  HeldRequests held;
  TestSink sink{[this](protocol::Request request) { held.hold(std::move(request)); }};
  Server server{RunningServer::with_listener({}), sink, clock, logger};
  Executor* host = nullptr;
  std::size_t connections = 1;
  ByteVector records;
  protocol::Payload response;
  DurationMs idle{1};  // how long `host` sleeps before each append
  DurationMs pause;    // for which a response mutes its connection
};

TEST_F(ConnectionMove, AConsumerFollowsItsProducerAndKeepsItsIdentity) {
  TestClient client = connect();
  const protocol::Peer before = tail(client, LoopAffinity::kMinLead);
  const protocol::Peer after = tail(client);
  EXPECT_NE(before.loop, host);
  EXPECT_EQ(after.loop, host);
  EXPECT_EQ(after.connection_id, before.connection_id);
  EXPECT_EQ(after.remote_port, before.remote_port);
  EXPECT_EQ(sink.disconnects_of(after.connection_id), 0);
  client.close();
  ASSERT_TRUE(sink.wait_for_disconnects(connections));
  EXPECT_EQ(sink.disconnects_of(after.connection_id), 1);
}

TEST_F(ConnectionMove, ItReturnsWhenTheHostIsBusy) {
  TestClient client = connect();
  ASSERT_EQ(tail(client).loop, host);
  idle = {0};
  EXPECT_NE(tail(client).loop, host);
}

TEST_F(ConnectionMove, OnlyReadersMove) {
  TestClient client = connect();
  response = payload_of("records");
  EXPECT_NE(tail(client).loop, host);
}

TEST_F(ConnectionMove, TheSinkMustAgree) {
  TestClient client = connect();
  sink.allows_moves = false;
  EXPECT_NE(tail(client).loop, host);
}

TEST_F(ConnectionMove, ALoopTakesALimitedNumberOfGuests) {
  std::vector<TestClient> guests;
  while (std::ssize(guests) < ConnectionSet::kMaxGuests) ASSERT_EQ(tail(guests.emplace_back(connect())).loop, host);
  TestClient late = connect();
  const int move_requests = sink.move_requests;
  EXPECT_NE(tail(late).loop, host);
  EXPECT_EQ(sink.move_requests, move_requests) << "a full loop must not cost the sink's locks";

  guests.pop_back();
  EXPECT_EQ(tail(late).loop, host);

  TestClient last = connect();
  EXPECT_NE(tail(last).loop, host);
  for (int round = 0; round < kRounds; ++round) loop_of(guests.back());  // These requests send it home.
  EXPECT_EQ(tail(last).loop, host);
}

TEST_F(ConnectionMove, LosesNoPartOfTheNextRequest) {
  const ByteVector frame = framed("fetch");
  for (std::size_t early = 1; early <= frame.size(); ++early) {
    TestClient client = connect();
    tail(client, LoopAffinity::kMinLead - 1);
    ByteVector bytes = frame;
    bytes.insert(bytes.end(), frame.data(), frame.data() + early);
    client.send(bytes);
    wake();
    ASSERT_EQ(client.receive_frame(), "records");
    client.send(BytesView(frame).subspan(early));
    EXPECT_NE(wake().loop, host);
    ASSERT_EQ(client.receive_frame(), "records");
    EXPECT_EQ(tail(client).loop, host);
  }
}

TEST_F(ConnectionMove, LosesNoPartOfAResponseThatNeedsSeveralWrites) {
  TestClient client = connect();
  ASSERT_EQ(tail(client).loop, host);
  set_records(pattern(8 * MiB));
  tail(client, LoopAffinity::kMinLead);
  set_records(pattern(1));
  idle = {0};
  EXPECT_NE(tail(client).loop, host);
}

TEST_F(ConnectionMove, LargeResponsesStayAtHome) {
  TestClient client = connect();
  set_records(pattern(LoopAffinity::kMaxResponseBytes + 1));
  EXPECT_NE(tail(client).loop, host);
}

TEST_F(ConnectionMove, DoesNotEndAPause) {
  TestClient client = connect();
  tail(client, LoopAffinity::kMinLead - 1);
  pause = {10};
  Executor* const home = tail(client, 1).loop;
  client.send_frame("fetch");
  wait_until_asleep(*home);
  wait_until_asleep(*host);
  EXPECT_EQ(held.count(), 0U);
  clock.advance(pause);
  wake();
  EXPECT_EQ(client.receive_frame(), "records");
}

}  // namespace
}  // namespace cordwood::net::connection_move_test
