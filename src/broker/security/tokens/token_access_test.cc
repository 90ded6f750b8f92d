#include "broker/security/tokens/token_access.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

#include "broker/authorizer.h"
#include "protocol/header.h"

namespace cordwood::broker::token_access_test {
namespace {

class ProtectsAdmin final : public Authorizer {
 public:
  Verdict authorize(const Exchange&, Operation, Resource, std::string_view name) const override {
    return name == "User:admin" ? Verdict::denied : Verdict::allowed;
  }
};

bool alice_may_create_for(const std::string& type, const std::string& name) {
  const ProtectsAdmin authorizer;
  const auto peer = std::make_shared<protocol::Peer>();
  peer->principal = "User:alice";
  const Exchange exchange({.peer = peer}, protocol::RequestHeader{}, {.authorizer = &authorizer});
  return may_create_token(exchange, {.owner_principal_type = type, .owner_principal_name = name});
}

TEST(TokenAccess, AnotherOwnerTypeDoesNotEvadeTheAclsOfAUser) {
  EXPECT_TRUE(alice_may_create_for("User", "bob"));
  EXPECT_TRUE(alice_may_create_for("Other", "bob"));
  EXPECT_FALSE(alice_may_create_for("User", "admin"));
  EXPECT_FALSE(alice_may_create_for("Other", "admin"));
  EXPECT_FALSE(alice_may_create_for("", "admin"));
}

}  // namespace
}  // namespace cordwood::broker::token_access_test
