#include "security/sasl/client_handshake.h"

#include <gtest/gtest.h>

#include "protocol/header.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"
#include "security/sasl/plain.h"
#include "security/sasl/scram.h"

namespace cordwood::security::client_handshake_test {
namespace {

using protocol::ErrorCode;
using protocol::SaslAuthenticateResponse;
using protocol::SaslHandshakeResponse;

// Plays the server. `frame_` is what the client has sent last, and is empty after the login.
class ClientHandshakeTest : public ::testing::Test {
 protected:
  BytesView sent() const {
    EXPECT_EQ(load_be<std::int32_t>(frame_, 0) + 4, std::ssize(frame_));
    return BytesView(frame_).subspan(4);
  }

  Result<void> receive(BytesView frame) {
    frame_ = TRY(handshake_.receive(frame)).value_or(ByteVector());
    return {};
  }

  template <class Response>
  Result<void> respond(const Response& response, std::int16_t version, std::int32_t id_error = 0) {
    const protocol::RequestHeader header = TRY(protocol::decode_request_header(sent()));
    EXPECT_EQ(header.api_key, Response::kApiKey);
    EXPECT_EQ(header.version, version);
    protocol::Encoder encoder(Response::form(version));
    encoder.i32(header.correlation_id - id_error);
    if (Response::form(version) == protocol::Form::flexible) encoder.uvarint(0);
    encode(response, encoder, version);
    return receive(encoder.take_bytes());
  }

  void negotiate(std::int16_t handshake_max, std::optional<std::int16_t> authenticate_max) {
    frame_ = handshake_.start().value();
    protocol::ApiVersionsResponse versions;
    versions.api_keys.push_back({17, 0, handshake_max});
    if (authenticate_max) versions.api_keys.push_back({36, 0, *authenticate_max});
    ASSERT_TRUE(respond(versions, 0));
  }

  void accept(std::int16_t authenticate_version, std::int64_t lifetime_ms) {
    ASSERT_TRUE(respond(SaslHandshakeResponse{}, 1));
    ASSERT_TRUE(respond(SaslAuthenticateResponse{.session_lifetime_ms = lifetime_ms}, authenticate_version));
    EXPECT_TRUE(frame_.empty());
  }

  const std::string password_ = random_scram_text();
  ManualClock clock_;
  ClientHandshake handshake_{make_plain_login("u", password_), "client", clock_, MayBlock::no};
  ByteVector frame_;
};

TEST_F(ClientHandshakeTest, RenewsBeforeTheSessionEndsWithoutAskingForVersionsAgain) {
  negotiate(9, 9);
  for (int session = 0; session < 10; ++session) {
    accept(2, 10'000);
    clock_.advance(DurationMs{8'499});
    EXPECT_FALSE(handshake_.is_renewal_due());
    clock_.advance(DurationMs{1'001});
    EXPECT_TRUE(handshake_.is_renewal_due());
    frame_ = handshake_.start().value();
  }
  accept(2, 100);
  clock_.advance(DurationMs{999});
  EXPECT_FALSE(handshake_.is_renewal_due()) << "the server would reject a second renewal within a second";
}

TEST_F(ClientHandshakeTest, SessionWithoutALifetimeIsNeverRenewed) {
  negotiate(1, 0);
  accept(0, 0);
  clock_.advance(DurationMs{1'000'000'000});
  EXPECT_FALSE(handshake_.is_renewal_due());
}

TEST_F(ClientHandshakeTest, OldServerGetsTokensWithoutHeaders) {
  negotiate(0, std::nullopt);
  ASSERT_TRUE(respond(SaslHandshakeResponse{}, 0));
  EXPECT_EQ(as_text(sent()), std::string("\0u\0", 3) + password_);
  ASSERT_TRUE(receive({}));
  EXPECT_TRUE(frame_.empty());
}

TEST_F(ClientHandshakeTest, ReportsTheEnabledMechanisms) {
  negotiate(1, 2);
  const auto result = respond(SaslHandshakeResponse{ErrorCode::UNSUPPORTED_SASL_MECHANISM, {"A", "B"}}, 1);
  EXPECT_EQ(result.error().what,
            "Client SASL mechanism 'PLAIN' not enabled in the server, enabled mechanisms are [A, B]");
  EXPECT_EQ(handshake_.rejection(), ErrorCode::UNSUPPORTED_SASL_MECHANISM);
}

TEST_F(ClientHandshakeTest, ReportsRejectedCredentialsAsText) {
  negotiate(1, 1);
  ASSERT_TRUE(respond(SaslHandshakeResponse{}, 1));
  const auto result = respond(SaslAuthenticateResponse{ErrorCode::SASL_AUTHENTICATION_FAILED, "no\x1b[2J"}, 1);
  EXPECT_EQ(result.error().code, Errc::invalid);
  EXPECT_FALSE(result.error().what.contains('\x1b'));
  EXPECT_EQ(handshake_.rejection(), ErrorCode::SASL_AUTHENTICATION_FAILED);
}

TEST_F(ClientHandshakeTest, MalformedResponsesAreNoRejection) {
  negotiate(1, 2);
  EXPECT_EQ(respond(SaslHandshakeResponse{}, 1, 1).error().code, Errc::corrupt);
  frame_ = handshake_.start().value();
  EXPECT_EQ(receive(as_bytes("HTTP/")).error().code, Errc::corrupt);
  EXPECT_EQ(handshake_.rejection(), ErrorCode::NONE);
}

}  // namespace
}  // namespace cordwood::security::client_handshake_test
