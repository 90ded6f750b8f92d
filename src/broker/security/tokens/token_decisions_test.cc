#include "broker/security/tokens/token_decisions.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random.h"

namespace cordwood::broker::token_decisions_test {
namespace {

using protocol::ErrorCode;

class TokenDecisions : public testing::Test {
 protected:
  TokenDecisions() { image.features["metadata.version"] = 14; }

  auto create(const protocol::CreateDelegationTokenRequest& request) {
    return decide_token_creation({settings, image, "User:alice", {1000}}, request, Uuid{1, 2});
  }

  void add_token(const std::string& id, std::int64_t expires) {
    image.tokens[id] = {.owner = "User:alice", .token_id = id, .max_timestamp = 9000, .expiration_timestamp = expires};
  }

  TokenSettings settings{.secret_key = std::to_string(SystemRandom().next())};
  metadata::Image image;
};

TEST_F(TokenDecisions, TimesDoNotOverflow) {
  settings.max_lifetime = settings.expiry_time = DurationMs{INT64_MAX};
  EXPECT_EQ(create({}).response.expiry_timestamp_ms, INT64_MAX);
  add_token("a", 2000);
  const auto renewed = decide_token_renewal({settings, image, "User:alice", {1000}}, {.hmac = settings.hmac_of("a")});
  EXPECT_EQ(renewed.response.expiry_timestamp_ms, 9000);
}

TEST_F(TokenDecisions, AnOldMetadataVersionHasNoTokens) {
  image.features["metadata.version"] = 13;
  const auto decision = create({});
  EXPECT_EQ(decision.response.error_code, ErrorCode::UNSUPPORTED_VERSION);
  EXPECT_TRUE(decision.records.empty());
}

TEST_F(TokenDecisions, WritesNoRecordThatKafkaCannotRead) {
  EXPECT_EQ(create({.renewers = {{"User", std::string(32'762, 'x')}}}).records.size(), 1);
  const auto decision = create({.renewers = {{"User", std::string(32'763, 'x')}}});
  EXPECT_EQ(decision.response.error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_TRUE(decision.records.empty());
  EXPECT_EQ(create({.owner_principal_name = "bob"}).response.error_code, ErrorCode::INVALID_PRINCIPAL_TYPE);
}

TEST_F(TokenDecisions, RemovesExpiredTokensInBoundedBatches) {
  add_token("a", 999);
  add_token("b", 1000);
  const auto records = decide_token_removals(image, {1000});
  ASSERT_EQ(records.size(), 1);
  EXPECT_EQ(std::get<metadata::RemoveDelegationTokenRecord>(records[0].body).token_id, "a");
  for (std::size_t number = 0; number < kMaxTokenRemovals; ++number) add_token(std::to_string(number), 0);
  EXPECT_EQ(decide_token_removals(image, {1000}).size(), kMaxTokenRemovals);
}

}  // namespace
}  // namespace cordwood::broker::token_decisions_test
