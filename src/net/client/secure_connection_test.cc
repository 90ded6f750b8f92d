// SocketConnection with TLS and SASL, against a net::Server that echoes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>

#include "net/client/socket_network.h"
#include "net/tls/tls_testing.h"
#include "protocol/header.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace cordwood::net::secure_connection_test {
namespace {

using protocol::NodeRole;
using protocol::SecurityProtocol;
using testing::AllOf;
using testing::HasSubstr;

constexpr std::int16_t kEchoApi = 3;
constexpr std::int16_t kEchoVersion = 4;
constexpr std::int64_t kSessionLifetimeMs = 10'000;

class FixedLogin final : public security::SaslLogin {
 public:
  explicit FixedLogin(std::string word) : word_(std::move(word)) {}
  std::string_view mechanism() const override { return "TEST"; }
  Result<std::unique_ptr<security::SaslClient>> begin(security::MayBlock /*may_block*/) override {
    return std::make_unique<Client>(word_);
  }

 private:
  class Client final : public security::SaslClient {
   public:
    explicit Client(const std::string& word) : message_(to_vector(as_bytes(word))) {}
    Result<std::optional<ByteVector>> step(BytesView /*reply*/) override { return std::exchange(message_, {}); }

   private:
    std::optional<ByteVector> message_;
  };
  std::string word_;
};

class SecureConnectionTest : public testing::Test {
 protected:
  ~SecureConnectionTest() override { loop_->stop(); }

  void serve(protocol::Request request) {
    const protocol::RequestHeader header = *protocol::decode_request_header(request.frame->bytes());
    const std::string_view body = as_text(request.frame->bytes().subspan(header.body_at));
    protocol::Payload response = payload_of(body);
    if (header.api_key == protocol::ApiVersionsRequest::kApiKey) {
      protocol::ApiVersionsResponse versions;
      versions.api_keys = {{protocol::SaslHandshakeRequest::kApiKey, 0, 1},
                           {protocol::SaslAuthenticateRequest::kApiKey, 0, 1}};
      response = protocol::encode_body(versions, header.version);
    } else if (header.api_key == protocol::SaslHandshakeRequest::kApiKey) {
      response = protocol::encode_body(protocol::SaslHandshakeResponse(), header.version);
    } else if (header.api_key == protocol::SaslAuthenticateRequest::kApiKey) {
      protocol::SaslAuthenticateResponse outcome;
      outcome.session_lifetime_ms = kSessionLifetimeMs;
      if (body.ends_with("friend")) {
        ++logins_;
        request.responder.authenticated(request.peer);
      } else {
        outcome.error_code = protocol::ErrorCode::SASL_AUTHENTICATION_FAILED;
        outcome.error_message = "not a friend";
      }
      response = protocol::encode_body(outcome, header.version);
    }
    ByteWriter correlation_id;
    correlation_id.i32(header.correlation_id);
    response.pieces.insert(response.pieces.begin(), correlation_id.take());
    if (body == "hold") return held_.set_value({std::move(request.responder), std::move(response)});
    request.responder.send(std::move(response));
  }

  void connect(SecurityProtocol protocol, NodeRole role = NodeRole::broker) {
    server_.emplace(sink_, protocol);
    connection_ = loop_->connect({"127.0.0.1", server_->port, role}, "tester");
  }
  // Yields the response or the error. The request is queued when this returns.
  std::future<std::string> send(const std::string& body) {
    const auto outcome = std::make_shared<std::promise<std::string>>();
    std::future<std::string> future = outcome->get_future();
    const auto queued = std::make_shared<std::promise<void>>();
    const std::future<void> is_queued = queued->get_future();
    loop_->post([this, body, outcome, queued] {
      connection_->send(kEchoApi, kEchoVersion, payload_of(body), {120'000},
                        [outcome](Result<protocol::ResponseBody> got) {
                          outcome->set_value(got ? std::string(as_text(got->bytes)) : got.error().message());
                        });
      queued->set_value();
    });
    is_queued.wait();
    return future;
  }

  ManualClock clock_;
  MemoryLogger logger_;
  std::atomic<int> logins_ = 0;
  TestSink sink_{[this](protocol::Request request) { serve(std::move(request)); }};
  std::optional<SecuredServer> server_;
  std::promise<std::pair<protocol::Responder, protocol::Payload>> held_;
  SocketNetwork network_{clock_, logger_};
  std::unique_ptr<protocol::ClientLoop> loop_ = network_.start_loop("test").value();
  std::unique_ptr<protocol::ClientConnection> connection_;
};

TEST_F(SecureConnectionTest, PipelinesSmallAndLargeRequestsOverTls) {
  network_.set_security(NodeRole::broker, {.tls = shared_test_keys().client_context()});
  connect(SecurityProtocol::ssl);
  std::vector<std::pair<std::string, std::future<std::string>>> calls;
  for (const std::size_t size : {1, 20'000, 5, 5, 270'000, 280'000, 300'000, 1'000'000, 5}) {
    const std::string text(as_text(pattern(size)));
    calls.emplace_back(text, send(text));
  }
  for (auto& [text, response] : calls) EXPECT_TRUE(response.get() == text) << text.size();
}

TEST_F(SecureConnectionTest, ChoosesItsSecurityByRole) {
  network_.set_security(NodeRole::broker, {.tls = shared_test_keys().client_context()});
  connect(SecurityProtocol::ssl, NodeRole::controller);
  EXPECT_THAT(send("ping").get(), HasSubstr("the node expects TLS"));
  network_.set_tls(NodeRole::controller, shared_test_keys().client_context());
  EXPECT_EQ(send("ping").get(), "ping");
}

TEST_F(SecureConnectionTest, ReportsAPlaintextListener) {
  network_.set_security(NodeRole::broker, {.tls = shared_test_keys().client_context()});
  connect(SecurityProtocol::plaintext);
  EXPECT_THAT(send("ping").get(), HasSubstr("is this a TLS listener?"));
}

TEST_F(SecureConnectionTest, ReportsARejectedCertificateOfEitherSide) {
  const security::TestKeys foreign;
  network_.set_tls(NodeRole::broker, foreign.client_context());
  connect(SecurityProtocol::ssl);
  EXPECT_THAT(send("ping").get(), AllOf(HasSubstr("the TLS handshake failed"), HasSubstr("certificate")));
  // A client offers only a certificate whose issuer has a name that the server trusts, as this one has.
  network_.set_tls(NodeRole::broker, security::test_client_context(shared_test_keys().settings_of(foreign.client)));
  EXPECT_THAT(send("ping").get(), HasSubstr("TLS"));
}

TEST_F(SecureConnectionTest, ReportsARejectedLogin) {
  network_.set_security(NodeRole::broker, {.sasl = std::make_shared<FixedLogin>("stranger")});
  connect(SecurityProtocol::sasl_plaintext);
  EXPECT_THAT(send("ping").get(), AllOf(HasSubstr("the SASL login failed"), HasSubstr("not a friend")));
}

TEST_F(SecureConnectionTest, RenewsItsLoginBetweenRequests) {
  network_.set_security(NodeRole::broker,
                        {shared_test_keys().client_context(), std::make_shared<FixedLogin>("friend")});
  connect(SecurityProtocol::sasl_ssl);
  EXPECT_EQ(send("first").get(), "first");
  std::future<std::string> held = send("hold");
  auto [responder, response] = held_.get_future().get();
  clock_.advance({kSessionLifetimeMs});
  std::future<std::string> waiting = send("after");
  EXPECT_EQ(logins_, 1);
  responder.send(std::move(response));
  EXPECT_EQ(held.get(), "hold");
  EXPECT_EQ(waiting.get(), "after");
  EXPECT_EQ(logins_, 2);
  clock_.advance({kSessionLifetimeMs});
  EXPECT_EQ(send("idle").get(), "idle");
  EXPECT_EQ(logins_, 3);
}

}  // namespace
}  // namespace cordwood::net::secure_connection_test
