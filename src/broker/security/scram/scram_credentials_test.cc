// tests/scenarios/test_security_sasl.py compares the responses to invalid changes with Kafka's.
#include "broker/security/scram/scram_credentials.h"

#include <gtest/gtest.h>

#include <variant>

#include "broker/authorizer.h"
#include "broker/exchange.h"
#include "broker/metadata/features.h"
#include "security/sasl/scram.h"

namespace cordwood::broker::scram_credentials_test {
namespace {

using protocol::ErrorCode;

metadata::Image image_at(std::int16_t metadata_version) {
  metadata::Image image;
  image.features[std::string(metadata::kMetadataVersion)] = metadata_version;
  return image;
}

protocol::AlterUserScramCredentialsRequest upsert_alice_and_delete_bob() {
  const ByteVector salted = to_vector(as_bytes(security::random_scram_text()));
  return {.deletions = {{"bob", 1}}, .upsertions = {{"alice", 2, 8192, to_vector(as_bytes("salt")), salted}}};
}

class OnlyDescribe final : public Authorizer {
 public:
  Verdict authorize(const Exchange&, Operation operation, Resource resource, std::string_view) const override {
    return operation == Operation::describe && resource == Resource::cluster ? Verdict::allowed : Verdict::denied;
  }
};

TEST(ScramCredentials, OneUsersErrorLeavesTheOthersChange) {
  const auto request = upsert_alice_and_delete_bob();
  const ScramAlteration alteration = decide_scram_alteration(image_at(metadata::kDefaultMetadataVersion), request);
  EXPECT_EQ(alteration.response.results.at(0).error_code, ErrorCode::NONE);
  EXPECT_EQ(alteration.response.results.at(1).error_code, ErrorCode::RESOURCE_NOT_FOUND);
  ASSERT_EQ(alteration.records.size(), 1U);
  const auto& record = std::get<metadata::UserScramCredentialRecord>(alteration.records[0].body);
  EXPECT_EQ(record.name, "alice");
  EXPECT_EQ(record.iterations, 8192);
  EXPECT_EQ(record.stored_key.size(), 64U);
}

TEST(ScramCredentials, OldMetadataVersionHasNoRecordForThem) {
  const ScramAlteration alteration = decide_scram_alteration(image_at(10), upsert_alice_and_delete_bob());
  EXPECT_TRUE(alteration.records.empty());
  EXPECT_EQ(alteration.response.results.at(0).error_code, ErrorCode::UNSUPPORTED_VERSION);
}

TEST(ScramCredentials, AHugeSaltIsNotWritten) {
  const metadata::Image image = image_at(metadata::kDefaultMetadataVersion);
  auto request = upsert_alice_and_delete_bob();
  request.upsertions.at(0).salt.resize(64 * KiB);
  EXPECT_EQ(decide_scram_alteration(image, request).records.size(), 1U);
  request.upsertions.at(0).salt.emplace_back();
  const ScramAlteration alteration = decide_scram_alteration(image, request);
  EXPECT_TRUE(alteration.records.empty());
  EXPECT_EQ(alteration.response.results.at(0).error_code, ErrorCode::UNACCEPTABLE_CREDENTIAL);
}

TEST(ScramCredentials, DescribePermissionDoesNotAllowChanges) {
  const OnlyDescribe authorizer;
  const Exchange exchange({}, protocol::RequestHeader{}, {.authorizer = &authorizer});
  EXPECT_FALSE(deny_unless_authorized(exchange, protocol::DescribeUserScramCredentialsRequest{}));
  const auto denial = deny_unless_authorized(exchange, upsert_alice_and_delete_bob());
  ASSERT_EQ(denial.value().results.size(), 2U);
  for (const auto& result : denial.value().results) {
    EXPECT_EQ(result.error_code, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
  }
}

}  // namespace
}  // namespace cordwood::broker::scram_credentials_test
