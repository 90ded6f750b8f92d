#include "broker/simulation/network.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "io/memory_file_system.h"
#include "protocol/header.h"

namespace cordwood::broker::simulation::network_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr NodeId kClient{1};
constexpr NodeId kServer{2};
// Version 3 of both has plain headers.
constexpr std::int16_t kProduce = 0;
constexpr std::int16_t kMetadata = 3;

// A client, and a server whose requests wait until the test responds.
class SimulatedNetworkTest : public testing::Test {
 protected:
  SimulatedNetworkTest() {
    network_.add_host({"server", 1}, kServer);
    listen();
  }

  void listen() {
    Service service{.handle = [this](protocol::Request request) { requests_.push_back(std::move(request)); },
                    .disconnected = [this](const protocol::Peer&) { ++disconnects_; }};
    listener_.emplace(server_loop_, logger_, protocol::Peer(), std::move(service));
    listener_->set_serving(true);
    network_.listen(kServer, *listener_);
  }

  void send(std::int16_t api_key = kProduce) {
    connection_->send(api_key, 3, {}, {1'000}, [this](const Result<protocol::ResponseBody>& response) {
      outcomes_.emplace_back(response ? as_text(response->bytes) : response.error().what);
    });
    run();
  }

  void respond(std::size_t index, protocol::Payload::Piece body) {
    protocol::Encoder header(protocol::Form::classic);
    header.i32(protocol::decode_request_header(requests_.at(index).frame->bytes())->correlation_id);
    requests_[index].responder.send({.pieces = {header.take_bytes(), std::move(body)}});
    run();
  }
  void respond(std::size_t index, std::string_view body) { respond(index, to_vector(as_bytes(body))); }

  void run(DurationMs duration = {50}) { scheduler_.run_for(duration); }

  Scheduler scheduler_{1};
  SimulatedNetwork network_{scheduler_};
  MemoryLogger logger_;
  Process server_{scheduler_, "server"};
  SimulatedExecutor server_loop_{server_, "loop"};
  std::vector<protocol::Request> requests_;
  std::optional<Listener> listener_;
  int disconnects_ = 0;
  Process client_{scheduler_, "client"};
  NetworkInterface interface_{network_, client_, kClient};
  std::unique_ptr<protocol::ClientLoop> loop_ = interface_.start_loop("loop").value();
  std::unique_ptr<protocol::ClientConnection> connection_ = loop_->connect({"server", 1}, "test");
  std::vector<std::string> outcomes_;
};

TEST_F(SimulatedNetworkTest, HandsOverOneRequestAtATime) {
  send();
  send();
  ASSERT_EQ(requests_.size(), 1U);
  respond(0, "first");
  EXPECT_EQ(requests_.size(), 2U);
  EXPECT_THAT(outcomes_, ElementsAre("first"));
}

TEST_F(SimulatedNetworkTest, ResponsesToPipelinedRequestsLeaveInRequestOrder) {
  send();
  requests_.at(0).responder.allow_pipelining(kProduce);
  send();
  respond(1, "second");
  EXPECT_THAT(outcomes_, IsEmpty());
  respond(0, "first");
  EXPECT_THAT(outcomes_, ElementsAre("first", "second"));
}

TEST_F(SimulatedNetworkTest, PipeliningLetsOnlyTheSameApiPass) {
  send();
  send();
  send(kMetadata);
  requests_.at(0).responder.allow_pipelining(kProduce);
  run();
  ASSERT_EQ(requests_.size(), 2U);
  requests_[1].responder.allow_pipelining(kProduce);
  run();
  EXPECT_EQ(requests_.size(), 2U);
}

TEST_F(SimulatedNetworkTest, ARequestThatTimedOutInABlackHoleStillArrives) {
  send();
  respond(0, "connected");
  network_.links().set_state(kClient, kServer, LinkState::black_hole);
  send();
  run({1'000});
  EXPECT_THAT(outcomes_, ElementsAre("connected", "server:1 did not respond within 1000 ms"));
  EXPECT_EQ(requests_.size(), 1U);
  network_.links().heal();
  run();
  ASSERT_EQ(requests_.size(), 2U);
  respond(1, "too late");
  EXPECT_EQ(disconnects_, 1);
  EXPECT_EQ(outcomes_.size(), 2U);
}

TEST_F(SimulatedNetworkTest, ALostResponseFailsTheRequestAndTheNextOneReconnects) {
  const InterceptorId losing =
      network_.links().intercept([](Message& message) { return message.is_response ? Fate::reset : Fate::deliver; });
  send();
  respond(0, "lost");
  network_.links().remove_interceptor(losing);
  send();
  respond(1, "again");
  EXPECT_THAT(outcomes_, ElementsAre("server:1 closed the connection", "again"));
  EXPECT_EQ(disconnects_, 1);
}

TEST_F(SimulatedNetworkTest, AnInterceptorHoldsAndRewritesAMessage) {
  bool is_held = true;
  network_.links().intercept([&](Message& message) {
    if (!message.is_response) return Fate::deliver;
    message.body = to_vector(as_bytes("rewritten"));
    return is_held ? Fate::hold : Fate::deliver;
  });
  send();
  respond(0, "original");
  EXPECT_THAT(outcomes_, IsEmpty());
  is_held = false;
  run();
  EXPECT_THAT(outcomes_, ElementsAre("rewritten"));
}

TEST_F(SimulatedNetworkTest, AFileRangeIsReadWhenItIsDelivered) {
  io::MemFileSystem disk;
  const std::shared_ptr<io::File> file = disk.open("/segment", io::OpenMode::create).value();
  ASSERT_TRUE(file->write_at({0}, as_bytes("old")));
  for (const bool is_truncated : {false, true}) {
    send();
    network_.links().set_state(kServer, kClient, LinkState::black_hole);
    respond(requests_.size() - 1, FileRange{file, {0}, {3}});
    ASSERT_TRUE(is_truncated ? file->truncate({1}) : file->write_at({0}, as_bytes("new")));
    network_.links().heal();
    run();
  }
  EXPECT_THAT(outcomes_, ElementsAre("new", "server:1 closed the connection"));
}

TEST_F(SimulatedNetworkTest, PeersNoticeACrashAtOnceAndAPowerCutAtTheirTimeout) {
  for (const Closing how : {Closing::orderly, Closing::silent}) {
    send();
    network_.close_sockets(kServer, how);
    run({1'000});
    listen();
  }
  EXPECT_THAT(outcomes_, ElementsAre("server:1 closed the connection", "server:1 did not respond within 1000 ms"));
}

TEST_F(SimulatedNetworkTest, ACallbackMayDestroyItsConnection) {
  network_.links().partition(kClient, kServer, LinkState::rejecting);
  int calls = 0;
  for (int i = 0; i < 2; ++i) {
    connection_->send(kProduce, 3, {}, {1'000}, [&](const Result<protocol::ResponseBody>&) {
      ++calls;
      connection_.reset();
    });
  }
  run({2'000});
  EXPECT_EQ(calls, 1);
  EXPECT_THAT(requests_, IsEmpty());
}

}  // namespace
}  // namespace cordwood::broker::simulation::network_test
