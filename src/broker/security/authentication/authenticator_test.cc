// The rules that depend on time, and the sweep over all APIs. tests/scenarios/test_security_sasl.py has the others.
#include "broker/security/authentication/authenticator.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/metrics/registry.h"
#include "broker/api/served_apis.h"
#include "broker/security/authentication/login_monitor.h"
#include "broker/simulation/owned_frame.h"
#include "io/memory_file_system.h"
#include "protocol/header.h"
#include "protocol/messages/every_message.h"

namespace cordwood::broker::authenticator_test {
namespace {

using protocol::ErrorCode;
using simulation::OwnedFrame;

struct RecordingChannel final : protocol::ResponseChannel {
  void send(std::uint64_t, protocol::Payload payload) override {
    response = std::get<ByteVector>(payload.pieces.at(0));
  }
  void send_nothing(std::uint64_t) override {}
  void close(std::uint64_t, std::string) override { is_closed = true; }
  void close_after(std::uint64_t, std::string) override { is_closed = true; }
  void authenticated(std::shared_ptr<const protocol::Peer> next) override { peer = std::move(next); }

  std::shared_ptr<const protocol::Peer> peer;
  std::optional<ByteVector> response;
  bool is_closed = false;
};

class AuthenticatorTest : public ::testing::Test {
 protected:
  static constexpr DurationMs kSession{5'000};

  AuthenticatorTest() {
    security::Settings settings;
    settings.set("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256");
    settings.set("plain.sasl.jaas.config",
                 "org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=\"" + password_ + "\";");
    settings.set("scram-sha-256.sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;");
    settings.set("plain.connections.max.reauth.ms", std::to_string(kSession.value));
    const auto find_token = [this](security::ScramMechanism mechanism, std::string_view) {
      return security::ScramAccount{security::derive_scram_credential(mechanism, password_, as_bytes("salt")),
                                    {"owner", true, token_expiry_}};
    };
    authenticator_ = Authenticator::open({{{"SASL", settings}}, find_token}, {fs_, clock_, logger_}, registry_).value();
    connect();
  }

  void connect() {
    channel_ = std::make_shared<RecordingChannel>();
    channel_->peer = std::make_shared<protocol::Peer>(protocol::Peer{.listener_name = "SASL", .loop = &loop_});
  }

  bool is_admitted(std::int16_t api_key, std::int16_t version, BytesView body = {}) {
    protocol::Encoder encoder(protocol::request_form(api_key, version));
    protocol::encode_request_header({api_key, version, 1, "c"}, encoder);
    encoder.raw(body);
    channel_->response.reset();
    protocol::Request request{std::make_unique<OwnedFrame>(encoder.take_bytes()), channel_->peer,
                              protocol::Responder(channel_, 1), clock_.monotonic()};
    if (!authenticator_->admit(request, [](Exchange exchange) { exchange.answer_nothing(); })) return false;
    request.responder.send_nothing();
    return true;
  }

  template <class Request>
  bool is_admitted(const Request& request) {
    protocol::Encoder encoder(Request::form(1));
    encode(request, encoder, 1);
    return is_admitted(Request::kApiKey, 1, encoder.take_bytes());
  }

  bool is_metadata_admitted() { return is_admitted(protocol::MetadataRequest{}); }

  protocol::SaslAuthenticateResponse authenticate_response() const {
    protocol::SaslAuthenticateResponse response;
    protocol::Decoder decoder(BytesView(channel_->response.value()).subspan(4), protocol::Form::classic);
    decode(response, decoder, 1);
    return response;
  }

  void send_plain(const std::string& password) {
    EXPECT_FALSE(is_admitted(protocol::SaslHandshakeRequest{"PLAIN"}));
    EXPECT_FALSE(
        is_admitted(protocol::SaslAuthenticateRequest{to_vector(as_bytes(std::string("\0alice\0", 7) + password))}));
  }

  std::int64_t log_in_with_token() {
    const auto login = security::make_scram_login({.user = "id", .password = password_, .is_token = true});
    const auto client = login->begin(security::MayBlock::no).value();
    is_admitted(protocol::SaslHandshakeRequest{"SCRAM-SHA-256"});
    protocol::SaslAuthenticateResponse response;
    while (const auto token = client->step(response.auth_bytes).value()) {
      is_admitted(protocol::SaslAuthenticateRequest{*token});
      response = authenticate_response();
    }
    return response.session_lifetime_ms;
  }

  void advance(std::int64_t milliseconds) {
    clock_.advance(DurationMs{milliseconds});
    loop_.run_ready();
  }

  const std::string password_ = security::random_scram_text();
  io::MemFileSystem fs_;
  ManualClock clock_;
  MemoryLogger logger_;
  metrics::Registry registry_;
  ManualExecutor loop_{clock_};
  TimestampMs token_expiry_;
  std::unique_ptr<Authenticator> authenticator_;
  std::shared_ptr<RecordingChannel> channel_;
};

TEST_F(AuthenticatorTest, NoApiIsAdmittedInAnyStateBeforeTheLogin) {
  for (const ApiEntry& api : api_table()) {
    for (const std::int16_t version : {api.min_version, api.max_version, std::int16_t{99}}) {
      for (int steps = 0; steps < 4; ++steps) {
        connect();
        if (steps == 1) is_admitted(protocol::ApiVersionsRequest{});
        if (steps == 2) is_admitted(protocol::SaslHandshakeRequest{"PLAIN"});
        if (steps == 3) send_plain("wrong");
        EXPECT_FALSE(is_admitted(api.key, version)) << api.name;
        EXPECT_FALSE(is_metadata_admitted()) << api.name;
        advance(100);
        EXPECT_TRUE(channel_->is_closed) << api.name;
      }
    }
  }
}

TEST_F(AuthenticatorTest, FailureIsDelayedAndFinal) {
  send_plain("wrong");
  advance(99);
  EXPECT_FALSE(channel_->response || channel_->is_closed);
  advance(1);
  EXPECT_EQ(authenticate_response().error_code, ErrorCode::SASL_AUTHENTICATION_FAILED);
  EXPECT_TRUE(channel_->is_closed);
  send_plain(password_);
  EXPECT_FALSE(is_metadata_admitted());
}

TEST_F(AuthenticatorTest, SessionEndsUnlessItIsRenewed) {
  send_plain(password_);
  EXPECT_EQ(channel_->peer->principal, "User:alice");
  advance(10 * kSession.value);
  send_plain(password_);
  advance(999);
  EXPECT_TRUE(is_admitted(protocol::SaslHandshakeRequest{"PLAIN"})) << "its handler responds with ILLEGAL_SASL_STATE";
  advance(1);
  send_plain(password_);
  advance(kSession.value - 1);
  EXPECT_TRUE(is_metadata_admitted());
  EXPECT_FALSE(channel_->is_closed);
  advance(1);
  EXPECT_FALSE(is_metadata_admitted());
  EXPECT_TRUE(channel_->is_closed);
}

TEST_F(AuthenticatorTest, RenewalKeepsTheSizeLimit) {
  send_plain(password_);
  send_plain(std::string(600'000, 'x'));
  advance(100);
  EXPECT_TRUE(channel_->is_closed);
  EXPECT_TRUE(logger_.contains("larger than sasl.server.max.receive.size"));
}

TEST_F(AuthenticatorTest, SessionEndsWithItsToken) {
  token_expiry_ = clock_.now() + DurationMs{700};
  EXPECT_EQ(log_in_with_token(), 700);
  EXPECT_EQ(channel_->peer->principal, "User:owner");
  EXPECT_TRUE(channel_->peer->is_token_authenticated);
  EXPECT_TRUE(is_metadata_admitted());
  advance(700);
  EXPECT_FALSE(is_metadata_admitted());

  connect();
  EXPECT_EQ(log_in_with_token(), 0);
  EXPECT_FALSE(is_metadata_admitted());
}

TEST_F(AuthenticatorTest, FailuresAreLoggedAtALimitedRate) {
  const auto fail_once = [this] {
    connect();
    send_plain("wrong");
  };
  for (int i = 0; i < LoginMonitor::kMaxLinesPerInterval + 3; ++i) fail_once();
  EXPECT_EQ(std::ssize(logger_.lines()), LoginMonitor::kMaxLinesPerInterval);
  advance(LoginMonitor::kLogInterval.value);
  fail_once();
  EXPECT_TRUE(logger_.lines().back().ends_with("(3 earlier failures were not logged)"));
}

}  // namespace
}  // namespace cordwood::broker::authenticator_test
