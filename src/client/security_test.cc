// TLS, SASL and throttling in the client, against a server that follows a script.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <csignal>
#include <thread>

#include "client/cluster.h"
#include "client/node_links.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/produce.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"
#include "security/client_security.h"
#include "security/tls/keys_testing.h"

namespace cordwood::client::security_test {
namespace {

using protocol::ErrorCode;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr DurationMs kGenerousTimeout{60'000};

// The server's end of one connection.
class ScriptedPeer {
 public:
  ScriptedPeer(int fd, const security::TlsContext* tls) : socket_(fd) {
    if (tls == nullptr) return;
    session_ = tls->accept().value();
    SSL_set_fd(session_.get(), fd);
    SSL_accept(session_.get());
  }

  // Reads a request and returns its API key, or -1 at the end of the stream.
  std::int16_t read_request() {
    ByteVector size(4);
    if (!read(size)) return -1;
    request_.resize(static_cast<std::size_t>(load_be<std::int32_t>(size, 0)));
    return read(request_) ? protocol::decode_request_header(request_)->api_key : std::int16_t{-1};
  }
  // Returns the frame of a response to the last request.
  template <class Response>
  std::string frame_of(const Response& response) const {
    const auto header = protocol::decode_request_header(request_).value();
    protocol::Encoder encoder(Response::form(header.version));
    encoder.i32(header.correlation_id);
    if (protocol::response_header_form(header.api_key, header.version) == protocol::Form::flexible) encoder.uvarint(0);
    protocol::encode(response, encoder, header.version);
    const ByteVector body = encoder.take_bytes();
    ByteWriter frame;
    frame.i32(static_cast<std::int32_t>(body.size()));
    frame.bytes(body);
    return std::string(as_text(frame.view()));
  }
  template <class Response>
  void serve(const Response& response) {
    ASSERT_EQ(read_request(), Response::kApiKey);
    write(frame_of(response));
  }
  void serve_versions() {
    protocol::ApiVersionsResponse response;
    response.api_keys = {{12, 0, 4}, {17, 0, 1}, {18, 0, 3}, {36, 0, 2}};
    serve(response);
  }
  void serve_login(const protocol::SaslAuthenticateResponse& outcome) {
    serve(protocol::SaslHandshakeResponse{.mechanisms = {"PLAIN"}});
    serve(outcome);
  }
  void write(std::string_view bytes) {
    const auto size = static_cast<int>(bytes.size());
    EXPECT_EQ(session_ ? SSL_write(session_.get(), bytes.data(), size) : ::send(fd(), bytes.data(), bytes.size(), 0),
              size);
  }
  // Reads until the client hangs up, so that closing the socket discards nothing that was sent.
  void wait_for_end() const {
    for (char byte = 0; ::recv(fd(), &byte, 1, 0) > 0;) {
    }
  }
  int fd() const { return socket_.get(); }

 private:
  bool read(MutableBytesView into) {
    while (!into.empty()) {
      const ssize_t count = session_ ? SSL_read(session_.get(), into.data(), static_cast<int>(into.size()))
                                     : ::recv(fd(), into.data(), into.size(), 0);
      if (count <= 0) return false;
      into = into.subspan(static_cast<std::size_t>(count));
    }
    return true;
  }

  net::UniqueFd socket_;
  security::SslSession session_;
  ByteVector request_;
};

// Accepts one connection. Declare it before the client, which must hang up first.
class ScriptedServer {
 public:
  ScriptedServer(std::shared_ptr<const security::TlsContext> tls, std::function<void(ScriptedPeer&)> script)
      : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    (void)std::signal(SIGPIPE, SIG_IGN);
    const net::SocketAddress address = net::resolve("127.0.0.1", 0).value();
    CHECK(::bind(listener_.get(), address.raw(), address.length) == 0 && ::listen(listener_.get(), 1) == 0, "listen");
    thread_ = std::jthread([this, context = std::move(tls), run = std::move(script)] {
      ScriptedPeer peer(::accept(listener_.get(), nullptr, nullptr), context.get());
      run(peer);
      peer.wait_for_end();
    });
  }

  std::uint16_t port() const { return net::local_address(listener_.get()).port(); }
  Connection connect(DurationMs timeout = kGenerousTimeout) const {
    return Connection::open("127.0.0.1", port(), timeout).value();
  }

 private:
  net::UniqueFd listener_;
  std::jthread thread_;
};

struct TestClient final : ClusterListener {
  void cannot_connect(const Node&, const std::string& address) override { ADD_FAILURE() << address; }
  void unresolvable(const HostPort& server) override { ADD_FAILURE() << server.to_string(); }
  void authentication_failed(const Node&, const std::string&, const Failure& failure, const std::string&) override {
    rejections.push_back(failure.code);
  }
  void hint(const std::string& text) override { hints.push_back(text); }

  ClusterOptions options_for(const ScriptedServer& server) {
    ClusterOptions options{.bootstrap = {{"127.0.0.1", server.port()}}};
    options.security = std::make_shared<security::ClientSecurity>(credentials);
    options.pause = [this](DurationMs wait) {
      pauses.push_back(wait.value);
      clock.advance(wait);
      return true;
    };
    return options;
  }
  void use_plain() {
    security::Settings settings;
    settings.set("sasl.jaas.config",
                 fmt::format(R"(org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" )"
                             R"(password="{}";)",
                             security::random_test_password()));
    credentials = security::ClientSecurity::open(protocol::SecurityProtocol::sasl_plaintext, "PLAIN", settings,
                                                 {files, clock, logger})
                      .value();
  }
  // Expects that two calls fail with `code` after a single attempt.
  void expect_rejection(const ScriptedServer& server, ErrorCode code) {
    Cluster cluster(options_for(server), clock, *this);
    for (int call = 0; call < 2; ++call) {
      const auto link = cluster.any("listTopics", cluster.deadline());
      ASSERT_FALSE(link);
      EXPECT_EQ(link.error().code, code);
    }
    EXPECT_THAT(rejections, ElementsAre(code));
    EXPECT_THAT(pauses, ElementsAre());
  }

  ManualClock clock;
  io::PosixFileSystem files;
  MemoryLogger logger;
  security::ClientSecurity credentials;
  std::vector<ErrorCode> rejections;
  std::vector<std::string> hints;
  std::vector<std::int64_t> pauses;
};

void do_nothing(ScriptedPeer&) {}

TEST(ClientTls, ReportsAResponseThatOpenSslHasBuffered) {
  const security::TestKeys keys;
  const ScriptedServer server(keys.server_context(), [](ScriptedPeer& peer) {
    std::string one_record;
    for (int i = 0; i < 2 && peer.read_request() >= 0; ++i) one_record += peer.frame_of(protocol::HeartbeatResponse{});
    peer.write(one_record);
  });
  const auto context = keys.client_context();
  Connection connection = server.connect();
  ASSERT_TRUE(connection.start_tls({context, "localhost"}));
  EXPECT_FALSE(connection.wait_readable({50}).value()) << "a session ticket is no response";
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(connection.send(protocol::HeartbeatRequest{}, 4));
  ASSERT_TRUE(connection.receive<protocol::HeartbeatResponse>(4));
  EXPECT_THAT(wait_readable({connection.awaited()}, {0}), ElementsAre(true));
  ASSERT_TRUE(connection.receive<protocol::HeartbeatResponse>(4));
  EXPECT_THAT(wait_readable({connection.awaited()}, {0}), ElementsAre(false));
}

TEST(ClientTls, RejectsAnUnknownAuthority) {
  const ScriptedServer server(security::TestKeys().server_context(), do_nothing);
  TestClient client;
  client.credentials.tls = security::TestKeys().client_context();
  client.expect_rejection(server, kTlsHandshakeFailed);
  EXPECT_THAT(client.hints, ElementsAre(HasSubstr("ssl.truststore.location")));
}

TEST(ClientTls, RejectsTheCertificateOfAnotherHost) {
  security::TestKeys keys;
  keys.server = keys.authority.issue({.alternative_names = "DNS:elsewhere.test"});
  const ScriptedServer server(keys.server_context(), do_nothing);
  TestClient client;
  client.credentials.tls = keys.client_context();
  client.expect_rejection(server, kTlsHandshakeFailed);
  EXPECT_THAT(client.hints, ElementsAre(HasSubstr("not valid for '127.0.0.1'")));
}

TEST(ClientTls, ReportsThatItsCertificateWasRejected) {
  security::TestKeys keys;
  const ScriptedServer server(keys.server_context("required"), do_nothing);
  keys.client = security::TestCertificate::authority("Other CA").issue_client("alice");
  TestClient client;
  client.credentials.tls = keys.client_context();
  client.expect_rejection(server, kTlsHandshakeFailed);
  EXPECT_THAT(client.hints, ElementsAre(HasSubstr("ssl.keystore.location")));
}

TEST(ClientTls, RecognizesTheAlertThatAPlaintextClientGets) {
  const ScriptedServer server(nullptr, [](ScriptedPeer& peer) { peer.write({"\x15\x03\x03\x00\x02\x02\x50", 7}); });
  TestClient client;
  client.expect_rejection(server, kTlsHandshakeFailed);
  EXPECT_THAT(client.hints, ElementsAre(HasSubstr("security.protocol=SSL or SASL_SSL")));
}

TEST(ClientSasl, DoesNotRetryAWrongPassword) {
  const ScriptedServer server(nullptr, [](ScriptedPeer& peer) {
    peer.serve_versions();
    peer.serve_login({.error_code = ErrorCode::SASL_AUTHENTICATION_FAILED, .error_message = "no"});
  });
  TestClient client;
  client.use_plain();
  client.expect_rejection(server, ErrorCode::SASL_AUTHENTICATION_FAILED);
}

TEST(ClientSasl, RenewsTheSessionBetweenPipelinedRequests) {
  const ScriptedServer server(nullptr, [](ScriptedPeer& peer) {
    peer.serve_versions();
    peer.serve_login({.session_lifetime_ms = 10'000});
    peer.serve(protocol::HeartbeatResponse{.throttle_time_ms = 1});
    peer.serve(protocol::HeartbeatResponse{.throttle_time_ms = 2});
    peer.serve_login({.session_lifetime_ms = 10'000});
    peer.serve(protocol::HeartbeatResponse{.throttle_time_ms = 3});
  });
  TestClient client;
  client.use_plain();
  Connection connection = server.connect();
  ASSERT_TRUE(connection.log_in(client.credentials.sasl, client.clock));
  for (int i = 0; i < 3; ++i) {
    if (i == 2) client.clock.advance({9'600});
    ASSERT_TRUE(connection.send(protocol::HeartbeatRequest{}, 4));
  }
  EXPECT_TRUE(connection.awaited().is_ready);
  for (int i = 1; i <= 3; ++i)
    EXPECT_EQ(connection.receive<protocol::HeartbeatResponse>(4).value()->throttle_time_ms, i);
}

TEST(ClientSasl, RenewsWithoutWaitingForAResponseToAcksZero) {
  const ScriptedServer server(nullptr, [](ScriptedPeer& peer) {
    peer.serve_versions();
    for (int i = 0; i < 2; ++i) {
      peer.serve_login({.session_lifetime_ms = 10'000});
      EXPECT_EQ(peer.read_request(), protocol::ProduceRequest::kApiKey);
    }
  });
  TestClient client;
  client.use_plain();
  Connection connection = server.connect();
  ASSERT_TRUE(connection.log_in(client.credentials.sasl, client.clock));
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(connection.send(protocol::ProduceRequest{.acks = 0}, 9));
    client.clock.advance({9'600});
  }
}

TEST(ClientThrottling, DelaysTheNextRequest) {
  const ScriptedServer server(nullptr, [](ScriptedPeer& peer) {
    peer.serve_versions();
    for (const std::int32_t pause : {7'000, 0, 0}) peer.serve(protocol::HeartbeatResponse{.throttle_time_ms = pause});
  });
  TestClient client;
  Cluster cluster(client.options_for(server), client.clock, client);
  Link* link = cluster.any("heartbeat", cluster.deadline()).value();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(link->ask<protocol::HeartbeatResponse>(protocol::HeartbeatRequest{}));
  EXPECT_THAT(client.pauses, ElementsAre(7'000));
}

TEST(ClientThrottling, IsNoTimeoutOfABlockedWrite) {
  constexpr int kHeartbeats = 100;
  const ScriptedServer server(nullptr, [&](ScriptedPeer& peer) {
    std::vector<std::string> responses;
    for (int i = 0; i < kHeartbeats && peer.read_request() >= 0; ++i) {
      responses.push_back(peer.frame_of(protocol::HeartbeatResponse{.throttle_time_ms = 60'000}));
    }
    peer.write(responses.front());
    (void)::poll(nullptr, 0, 1'500);  // several of the client's timeouts
    // The throttling is over. If this thread reads slowly from here on, each further response excuses one timeout.
    for (std::size_t i = 1; i < responses.size(); ++i) peer.write(responses[i]);
    EXPECT_EQ(peer.read_request(), protocol::HeartbeatRequest::kApiKey);
  });
  Connection connection = server.connect();
  connection.expect_throttling_in<protocol::HeartbeatResponse>(4);
  for (int i = 0; i < kHeartbeats; ++i) ASSERT_TRUE(connection.send(protocol::HeartbeatRequest{}, 4));
  while (!connection.wait_readable(kGenerousTimeout).value()) {
  }
  connection.set_timeout({400});
  // The socket buffers hold far less than the request.
  protocol::Encoder header(protocol::Form::flexible);
  protocol::encode_request_header({protocol::HeartbeatRequest::kApiKey, 4, kHeartbeats + 1, "", 0}, header);
  ByteVector request = header.take_bytes();
  request.resize(16 * MiB);
  EXPECT_TRUE(connection.send_frame(request));
  // Closing a socket with unread responses would discard the end of the request.
  connection.set_timeout(kGenerousTimeout);
  for (int i = 0; i < kHeartbeats; ++i) {
    EXPECT_EQ(connection.receive<protocol::HeartbeatResponse>(4).value()->throttle_time_ms, 60'000);
  }
}

}  // namespace
}  // namespace cordwood::client::security_test
