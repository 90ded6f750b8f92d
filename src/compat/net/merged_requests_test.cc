#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>
#include <utility>

#include "net/net_testing.h"

namespace cordwood::net::merged_requests_test {
namespace {

// A sink as the last release would have written it.
class JoiningSink final : public RequestSink {
 public:
  void handle(protocol::Request request) override {
    EXPECT_TRUE(request.responder.read_ahead().empty());
    TestSink::echo(std::move(request));
  }
  bool joins(const protocol::Peer& /*peer*/, BytesView /*frame*/) override { return true; }
  bool may_be_joined(const protocol::Peer& /*peer*/) override { return true; }
  void disconnected(const protocol::Peer& /*peer*/) override {}
};

TEST(MergedRequests, ASinkThatJoinsRequestsGetsEachOfThem) {
  JoiningSink sink;
  const RunningServer running(sink);
  TestClient client(running.port);
  ASSERT_TRUE(client.send(as_bytes(std::string(as_text(framed("one"))) + std::string(as_text(framed("two"))))));
  EXPECT_EQ(client.receive_frame(), "one");
  EXPECT_EQ(client.receive_frame(), "two");
}

TEST(MergedRequests, FramedResponsesGetNoSecondSize) {
  std::array<int, 2> ends{};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()), 0);
  const std::unique_ptr<Transport> server = make_plain_transport(UniqueFd(ends[0]));
  const std::unique_ptr<Transport> client = make_plain_transport(UniqueFd(ends[1]));
  PayloadWriter writer;
  writer.start_framed(payload_of("first"));
  protocol::Payload second = payload_of("second");
  ASSERT_TRUE(writer.join_framed(second));
  ASSERT_EQ(writer.write(*server, {100}), PayloadWriter::Progress::done);
  ByteVector received(100);
  received.resize(client->read(received).count);
  EXPECT_EQ(as_text(received), "firstsecond");
}

TEST(MergedRequests, ACopiedFrameCountsTowardsTheBudget) {
  const auto budget = std::make_shared<ByteBudget>(ByteCount{100});
  FrameReader reader(std::make_shared<FramePool>(ByteCount{0}), budget, {100});
  std::unique_ptr<protocol::Frame> frame = reader.frame_of(as_bytes("bytes"));
  EXPECT_EQ(as_text(frame->bytes()), "bytes");
  EXPECT_EQ(budget->used(), ByteCount{5});
  frame.reset();
  EXPECT_EQ(budget->used(), ByteCount{0});
}

}  // namespace
}  // namespace cordwood::net::merged_requests_test
