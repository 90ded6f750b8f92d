// The client against net's server, with a sink that plays the broker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/log.h"
#include "client/cluster.h"
#include "client/connection.h"
#include "client/node_links.h"
#include "net/request_sink.h"
#include "net/server.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/produce.h"

namespace cordwood::client::client_test {
namespace {

using protocol::ErrorCode;

// Answers one kind of request each with a function from request to response.
class PlayedBroker final : public net::RequestSink {
 public:
  template <class Request, class Response>
  void on(std::function<Response(const Request&)> answer) {
    handlers_[Request::kApiKey] = [answer](const protocol::RequestHeader& header, BytesView body) {
      protocol::Decoder decoder(body, Request::form(header.version));
      Request request;
      protocol::decode(request, decoder, header.version);
      CHECK(decoder.ok() && decoder.remaining() == 0, "malformed request");
      protocol::Encoder encoder(Response::form(header.version));
      encoder.i32(header.correlation_id);
      if (protocol::response_header_form(header.api_key, header.version) == protocol::Form::flexible) encoder.uvarint(0);
      protocol::encode(answer(request), encoder, header.version);
      return encoder.take();
    };
  }
  void handle(protocol::Request request) override {
    auto header = protocol::decode_request_header(request.frame->bytes());
    if (!header || !handlers_.contains(header->api_key)) return request.responder.close("not played");
    client_id = header->client_id.value_or("");
    request.responder.send(handlers_[header->api_key](*header, request.frame->bytes().subspan(header->body_at)));
  }
  void disconnected(const protocol::Peer&) override {}

  std::string client_id;

 private:
  std::map<std::int16_t, std::function<protocol::Payload(const protocol::RequestHeader&, BytesView)>> handlers_;
};

struct Running {
  explicit Running(net::RequestSink& sink) : server({.listeners = {{"PLAINTEXT", "127.0.0.1", 0}}, .loops = 1}, sink, clock, logger) {
    server.bind().value();
    server.start().value();
  }
  Connection connect(DurationMs timeout = {10'000}) {
    return Connection::open("127.0.0.1", server.bound().front().port, timeout, "the-client").value();
  }
  SystemClock clock;
  MemoryLogger logger;
  net::Server server;
};

void answer_heartbeats(PlayedBroker& broker) {
  broker.on<protocol::HeartbeatRequest, protocol::HeartbeatResponse>([](const protocol::HeartbeatRequest& request) {
    protocol::HeartbeatResponse response;
    response.error_code = request.group_id == "known" ? ErrorCode::NONE : ErrorCode::UNKNOWN_MEMBER_ID;
    return response;
  });
}

// A host name with three addresses: one rejects connections, one drops them at the first request, and one is a broker.
struct HostWithThreeAddresses final : ClusterListener {
  HostWithThreeAddresses() {
    healthy.on<protocol::ApiVersionsRequest, protocol::ApiVersionsResponse>(
        [](const protocol::ApiVersionsRequest&) { return protocol::ApiVersionsResponse(); });
    options.bootstrap = {{"brokers", port}};
    options.pause = [](DurationMs) { return false; };
    options.resolve = [this](const std::string&, std::uint16_t) -> Result<std::vector<net::SocketAddress>> {
      // Both servers listen on 127.0.0.1 only, so nothing listens on this port of 127.0.0.2.
      return std::vector{net::resolve("127.0.0.2", port).value(),
                         net::resolve("127.0.0.1", broken_server.server.bound().front().port).value(),
                         net::resolve("127.0.0.1", port).value()};
    };
  }
  void cannot_connect(const Node&, const std::string& address) override { reported.push_back(address); }
  void unresolvable(const HostPort& server) override { ADD_FAILURE() << server.to_string(); }

  PlayedBroker broken;
  PlayedBroker healthy;
  Running broken_server{broken};
  Running healthy_server{healthy};
  std::uint16_t port = healthy_server.server.bound().front().port;
  ManualClock clock;
  ClusterOptions options;
  std::vector<std::string> reported;
};

TEST(Cluster, TriesEveryAddressOfAHostName) {
  HostWithThreeAddresses host;
  Cluster cluster(host.options, host.clock, host);
  EXPECT_TRUE(cluster.any("listTopics", cluster.deadline()));
  EXPECT_THAT(host.reported, testing::ElementsAre("brokers/127.0.0.2:" + std::to_string(host.port)));
}

TEST(Cluster, TriesEveryAddressEvenInAShortPoll) {
  HostWithThreeAddresses host;
  Cluster cluster(host.options, host.clock, host);
  EXPECT_TRUE(cluster.any("metadata", host.clock.monotonic()));
}

TEST(NodeLinks, TryEveryAddressOfAHostName) {
  HostWithThreeAddresses host;
  NodeLinks links(host.options, {}, host.clock, host);
  EXPECT_TRUE(links.to({1, "brokers", host.port, {}}));
  EXPECT_EQ(host.reported.size(), 2U);
}

TEST(ClientConnection, CallsEveryVersion) {
  PlayedBroker broker;
  answer_heartbeats(broker);
  Running running(broker);
  auto connection = running.connect();
  for (std::int16_t version = 0; version <= protocol::HeartbeatRequest::kMaxVersion; ++version) {
    protocol::HeartbeatRequest request;
    request.group_id = version % 2 == 0 ? "known" : "unknown";
    auto answer = connection.call<protocol::HeartbeatResponse>(request, version);
    ASSERT_TRUE(answer) << answer.error().message();
    EXPECT_EQ((*answer)->error_code, version % 2 == 0 ? ErrorCode::NONE : ErrorCode::UNKNOWN_MEMBER_ID);
  }
  EXPECT_EQ(broker.client_id, "the-client");
  EXPECT_EQ(connection.last_correlation_id(), 5);
}

TEST(ClientConnection, ReadsTheClassicHeaderOfAFlexibleApiVersionsAnswer) {
  PlayedBroker broker;
  broker.on<protocol::ApiVersionsRequest, protocol::ApiVersionsResponse>(
      [](const protocol::ApiVersionsRequest&) { return protocol::ApiVersionsResponse{}; });
  Running running(broker);
  auto connection = running.connect();
  EXPECT_TRUE(connection.call<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest{}, 3));
}

TEST(ClientConnection, Pipelines) {
  PlayedBroker broker;
  answer_heartbeats(broker);
  Running running(broker);
  auto connection = running.connect();
  protocol::HeartbeatRequest request;
  for (int i = 0; i < 10; ++i) {
    request.group_id = i % 3 == 0 ? "known" : "unknown";
    ASSERT_TRUE(connection.send(request, 4));
  }
  for (int i = 0; i < 10; ++i) {
    auto answer = connection.receive<protocol::HeartbeatResponse>(4);
    ASSERT_TRUE(answer);
    EXPECT_EQ((*answer)->error_code, i % 3 == 0 ? ErrorCode::NONE : ErrorCode::UNKNOWN_MEMBER_ID);
  }
}

TEST(ClientConnection, RefusesAVersionThatTheMessageDoesNotHave) {
  PlayedBroker broker;
  answer_heartbeats(broker);
  Running running(broker);
  auto connection = running.connect();
  auto answer = connection.call<protocol::HeartbeatResponse>(protocol::HeartbeatRequest{}, 5);
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, Errc::unsupported);
  EXPECT_TRUE(connection.call<protocol::HeartbeatResponse>(protocol::HeartbeatRequest{}, 4)) << "nothing was sent";
}

TEST(ClientConnection, SaysWhatWentWrong) {
  PlayedBroker broker;
  Running running(broker);
  std::uint16_t port = running.server.bound().front().port;

  auto closing = running.connect();
  auto closed = closing.call<protocol::HeartbeatResponse>(protocol::HeartbeatRequest{}, 4);
  ASSERT_FALSE(closed);
  EXPECT_EQ(closed.error().code, Errc::closed);

  auto patient = running.connect({50});
  auto late = patient.receive_frame();
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().sys_errno, ETIMEDOUT);

  running.server.stop();
  auto refused = Connection::open("127.0.0.1", port, {1000});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message(), fmt::format("cannot connect to 127.0.0.1:{}: Connection refused (111)", port));
}

// Answers every request with the same bytes.
class FixedAnswer final : public net::RequestSink {
 public:
  explicit FixedAnswer(ByteVector bytes) : bytes_(std::move(bytes)) {}
  void handle(protocol::Request request) override {
    protocol::Payload payload;
    payload.pieces.push_back(bytes_);
    request.responder.send(std::move(payload));
  }
  void disconnected(const protocol::Peer&) override {}

 private:
  ByteVector bytes_;
};

TEST(ClientConnection, TellsAnAnswerThatIsNone) {
  ByteWriter wrong_id, cut_short;
  wrong_id.i32(99);
  wrong_id.u8(0);
  wrong_id.i32(0);
  cut_short.i32(1);
  cut_short.u8(0);
  for (const auto& bytes : {ByteVector(), to_vector(wrong_id.view()), to_vector(cut_short.view())}) {
    FixedAnswer sink(bytes);
    Running running(sink);
    auto connection = running.connect();
    auto answer = connection.call<protocol::HeartbeatResponse>(protocol::HeartbeatRequest{}, 4);
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().code, Errc::corrupt) << answer.error().message();
  }
}

}  // namespace
}  // namespace cordwood::client::client_test
