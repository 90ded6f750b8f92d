// What a server allows a connection that has not authenticated, and how it shares its slots.
#include "net/admission/login_gate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "base/metrics/text_writer.h"
#include "net/tls/tls_testing.h"

namespace cordwood::net::login_gate_test {
namespace {

using protocol::SecurityProtocol;
using testing::HasSubstr;

// "login" authenticates, "wrong" is the last request, and the others get their size and principal back.
void serve_logins(protocol::Request request) {
  const std::string_view text = as_text(request.frame->bytes());
  if (text == "login") {
    auto peer = std::make_shared<protocol::Peer>(*request.peer);
    peer->principal = "User:bob";
    request.responder.authenticated(std::move(peer));
  }
  if (text == "wrong") request.responder.close_after_response("wrong password");
  request.responder.send(payload_of(fmt::format("{} {}", text.size(), request.peer->principal)));
}

std::optional<std::string> call(TestClient& client, std::string_view text) {
  return client.send_frame(text) ? client.receive_frame() : std::nullopt;
}

// Moves the clock until the client has something to read.
void pass_time_until_readable(SecuredServer& running, TestClient& client) {
  for (int i = 0; i < 6000 && !client.something_to_read(10); ++i) running.clock.advance({1000});
}

std::string metrics_of(const SecuredServer& running) {
  metrics::TextWriter text;
  running.registry.write(text);
  return text.take();
}

TEST(LoginGate, LimitsTheSizeOfRequestsUntilTheLogin) {
  TestSink sink(serve_logins);
  const SecuredServer running(sink, SecurityProtocol::sasl_plaintext);
  const std::string large(600'000, 'x');
  TestClient stranger(running.port);
  EXPECT_EQ(call(stranger, std::string(524'288, 'x')), "524288 User:ANONYMOUS");
  ASSERT_TRUE(stranger.send(BytesView(framed(large)).first(4)));
  EXPECT_TRUE(stranger.closed_by_server());
  EXPECT_TRUE(running.logger.contains("600000 bytes (sasl.server.max.receive.size is 524288)"));

  TestClient user(running.port);
  EXPECT_EQ(call(user, "login"), "5 User:ANONYMOUS");
  EXPECT_EQ(call(user, large), "600000 User:bob");
}

TEST(LoginGate, TakesMemoryOnlyAsBytesArrive) {
  const auto requests = std::make_shared<ByteBudget>(ByteCount{1 * MiB});
  const auto logins = std::make_shared<ByteBudget>(ByteCount{1 * MiB});
  FrameReader reader(std::make_shared<FramePool>(ByteCount{0}), requests, ByteCount{1 * MiB});
  reader.set_limits(logins, ByteCount{512 * KiB}, FrameReader::Advance::minimal);
  const ByteVector frame = framed(std::string(500'000, 'x'));
  BytesView input = BytesView(frame).first(10);
  EXPECT_EQ(reader.take(input), FrameReader::State::need_bytes);
  EXPECT_EQ(logins->used().value, 1024);
  input = BytesView(frame).subspan(10, 40'000);
  EXPECT_EQ(reader.take(input), FrameReader::State::need_bytes);
  EXPECT_EQ(logins->used().value, 65'536);
  EXPECT_EQ(requests->used().value, 0);
}

TEST(LoginGate, RunsNoRequestAfterTheLastOne) {
  TestSink sink(serve_logins);
  SecuredServer running(sink, SecurityProtocol::sasl_plaintext);
  TestClient client(running.port);
  ASSERT_TRUE(client.send(as_bytes(std::string(as_text(framed("wrong"))) + std::string(as_text(framed("next"))))));
  EXPECT_EQ(client.receive_frame(), "5 User:ANONYMOUS");
  EXPECT_FALSE(client.something_to_read(20)) << "the end must not arrive together with the response";
  pass_time_until_readable(running, client);
  EXPECT_EQ(client.receive_frame(), std::nullopt);
  ASSERT_TRUE(sink.wait_for_disconnects(1));
  EXPECT_EQ(sink.handled(), 1U);
  EXPECT_TRUE(running.logger.contains("wrong password"));
}

TEST(LoginGate, ClosesAtOnceWhenTheClientLeavesAfterTheLastResponse) {
  TestSink sink(serve_logins);
  const SecuredServer running(sink, SecurityProtocol::sasl_ssl);
  {
    TlsTestClient client(running.port);
    ASSERT_TRUE(client.send(framed("wrong")));
    EXPECT_EQ(client.receive_frame(), "5 User:ANONYMOUS");
  }
  EXPECT_TRUE(sink.wait_for_disconnects(1));
}

TEST(LoginGate, DoesNotPipelineBeforeTheLogin) {
  HeldRequests held;
  TestSink sink([&](protocol::Request request) {
    if (as_text(request.frame->bytes()) == "other") return TestSink::echo(std::move(request));
    request.responder.allow_pipelining(0x6161);
    held.hold(std::move(request));
  });
  const SecuredServer running(sink, SecurityProtocol::sasl_plaintext, {.loops = 1});
  TestClient client(running.port);
  ASSERT_TRUE(client.send(as_bytes(std::string(as_text(framed("aa1"))) + std::string(as_text(framed("aa2"))))));
  protocol::Request first = held.take();
  TestClient other(running.port);
  ASSERT_EQ(call(other, "other"), "other");
  EXPECT_EQ(held.count(), 0U);
  first.responder.send_nothing();
  EXPECT_EQ(as_text(held.take().frame->bytes()), "aa2");
}

TEST(LoginGate, ClosesOnlyTheConnectionsThatMissTheDeadline) {
  TestSink sink(serve_logins);
  SecuredServer running(sink, SecurityProtocol::sasl_ssl, {.authentication_timeout = {50}});
  TlsTestClient user(running.port);
  ASSERT_EQ(user.call("login"), "5 User:ANONYMOUS");
  TlsTestClient talkative(running.port);
  ASSERT_EQ(talkative.call("hello"), "5 User:ANONYMOUS");
  TestClient stalled(running.port);
  ASSERT_TRUE(stalled.send(as_bytes("\x16\x03\x01")));
  pass_time_until_readable(running, stalled);
  EXPECT_TRUE(stalled.closed_by_server());
  EXPECT_EQ(talkative.receive_frame(), std::nullopt);
  EXPECT_EQ(user.call("hello"), "5 User:bob");
  EXPECT_TRUE(running.logger.contains("within 50 ms (cordwood.authentication.timeout.ms)"));
  EXPECT_THAT(metrics_of(running), HasSubstr(R"(closed_total{listener="SECURE",reason="timeout"} 2)"));
  EXPECT_THAT(metrics_of(running), HasSubstr(R"(handshakes_total{listener="SECURE",result="succeeded"} 2)"));
}

TEST(LoginGate, EvictsTheOldestUnauthenticatedConnectionAtEachLimit) {
  constexpr DurationMs kNever{INT32_MAX};
  for (const ServerOptions& options :
       {ServerOptions{.connections = {.max_idle_ms = kNever}, .max_connections = 3, .authentication_timeout = kNever},
        ServerOptions{
            .connections = {.max_idle_ms = kNever}, .authentication_timeout = kNever, .max_pending_logins = 2}}) {
    TestSink sink(serve_logins);
    SecuredServer running(sink, SecurityProtocol::sasl_plaintext, options);
    TestClient user(running.port);
    ASSERT_TRUE(call(user, "login"));
    TestClient oldest(running.port);
    ASSERT_TRUE(call(oldest, "hello"));
    TestClient younger(running.port);
    ASSERT_TRUE(call(younger, "hello"));
    TestClient newcomer(running.port);
    ASSERT_TRUE(newcomer.send_frame("login"));
    EXPECT_FALSE(newcomer.something_to_read(50)) << "recent logins are left alone";
    pass_time_until_readable(running, newcomer);
    EXPECT_TRUE(newcomer.receive_frame());
    EXPECT_TRUE(oldest.closed_by_server());
    EXPECT_EQ(call(user, "hello"), "5 User:bob");
  }
}

TEST(LoginGate, EvictsAnUnauthenticatedConnectionOfTheSameAddress) {
  TestSink sink(serve_logins);
  SecuredServer running(sink, SecurityProtocol::sasl_plaintext, {.max_connections_per_ip = 1});
  TestClient stalled(running.port);
  ASSERT_TRUE(call(stalled, "hello"));
  EXPECT_TRUE(TestClient(running.port).closed_by_server());
  running.clock.advance({5000});
  TestClient user(running.port);
  EXPECT_TRUE(call(user, "login"));
  EXPECT_TRUE(stalled.closed_by_server());
}

ServerOptions two_listeners() {
  return {.listeners = {{.name = "CLIENTS", .host = "127.0.0.1"}, {.name = "BROKERS", .host = "127.0.0.1"}}};
}

TEST(ListenerLimits, ALimitOfOneListenerLeavesTheOtherOpen) {
  TestSink sink;
  SecuredServer running(sink, SecurityProtocol::plaintext, two_listeners());
  running.server.set_connection_limits({.listeners = {{"CLIENTS", 1}}});
  TestClient first(running.port);
  ASSERT_EQ(call(first, "1"), "1");
  TestClient second(running.port);
  ASSERT_TRUE(second.send_frame("2"));
  TestClient broker(running.server.bound().back().port);
  EXPECT_EQ(call(broker, "3"), "3");
  EXPECT_FALSE(second.something_to_read(50));
  running.server.set_connection_limits({});
  EXPECT_EQ(second.receive_frame(), "2");
}

TEST(ListenerLimits, TheInterBrokerListenerTakesTheSlotOfTheLeastRecentlyUsedClient) {
  TestSink sink;
  ServerOptions options = two_listeners();
  options.loops = 1;
  SecuredServer running(sink, SecurityProtocol::plaintext, options);
  running.server.set_connection_limits({.max_connections = 2, .exempt_listener = "BROKERS"});
  TestClient busy(running.port);
  TestClient idle(running.port);
  ASSERT_EQ(call(idle, "1"), "1");
  // Once another request has been served, the loop has finished with the first one.
  ASSERT_EQ(call(busy, "2"), "2");
  running.clock.advance({1});
  ASSERT_EQ(call(busy, "2"), "2");
  TestClient broker(running.server.bound().back().port);
  EXPECT_EQ(call(broker, "3"), "3");
  EXPECT_TRUE(idle.closed_by_server());
  EXPECT_EQ(call(busy, "4"), "4");
}

TEST(ListenerLimits, DelaysAConnectionBeyondTheRateAndClosesOneBeyondThatOfItsAddress) {
  for (const bool is_per_address : {false, true}) {
    TestSink sink;
    SecuredServer running(sink, SecurityProtocol::plaintext);
    ConnectionRates::Settings rates{.window_count = 101, .window = {10}};
    (is_per_address ? rates.default_per_address : rates.broker) = 1;
    running.server.set_connection_rates(rates);
    TestClient first(running.port);
    ASSERT_EQ(call(first, "1"), "1");
    TestClient second(running.port);
    ASSERT_TRUE(second.send_frame("2"));
    for (int i = 0; i < 6000 && !running.logger.contains("is exceeded"); ++i)
      ASSERT_FALSE(second.something_to_read(10));
    pass_time_until_readable(running, second);
    EXPECT_EQ(second.receive_frame(), is_per_address ? std::nullopt : std::optional<std::string>("2"));
  }
}

}  // namespace
}  // namespace cordwood::net::login_gate_test
