#include "broker/security/acl/acl_requests.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/metadata/apply.h"

namespace cordwood::broker {
namespace {

class AclRequestsTest : public testing::Test {
 protected:
  using Creation = decltype(protocol::CreateAclsRequest::creations)::value_type;
  using Filter = decltype(protocol::DeleteAclsRequest::filters)::value_type;
  using Code = protocol::ErrorCode;

  AclRequestsTest() { image_.features["metadata.version"] = 31; }

  static Creation on_topic(std::string name, std::int8_t pattern_type = 3, std::string host = "*") {
    return {2, std::move(name), pattern_type, "User:a", std::move(host), 3, 3};
  }
  static Filter topic_filter(std::optional<std::string> name, std::int8_t pattern_type = 1) {
    return {2, std::move(name), pattern_type, std::nullopt, std::nullopt, 1, 1};
  }

  std::vector<Code> create(std::vector<Creation> creations) {
    const auto change = decide_acl_change(image_, protocol::CreateAclsRequest{std::move(creations)}, random_);
    image_ = *metadata::apply(image_, change.records, 1);
    std::vector<Code> codes;
    for (const auto& result : change.response.results) codes.push_back(result.error_code);
    return codes;
  }
  AclChange<protocol::DeleteAclsResponse> decide_removal(std::vector<Filter> filters) const {
    return decide_acl_change(image_, protocol::DeleteAclsRequest{std::move(filters)});
  }
  // Each as its name, followed by a '+' if it is a prefix.
  std::vector<std::string> patterns(const std::string& name, std::int8_t pattern_type) const {
    std::vector<std::string> found;
    for (const auto& resource : describe_acls(image_, {2, name, pattern_type, {}, {}, 1, 1}).resources) {
      found.push_back(resource.resource_name + (resource.pattern_type == 4 ? "+" : ""));
    }
    return found;
  }

  metadata::Image image_;
  SeededRandom random_{1};
};

TEST_F(AclRequestsTest, CreatesEachValidAclOnce) {
  EXPECT_THAT(create({on_topic("t"), on_topic(""), on_topic("t"), on_topic("t", 9)}),
              testing::ElementsAre(Code::NONE, Code::INVALID_REQUEST, Code::NONE, Code::INVALID_REQUEST));
  EXPECT_THAT(create({on_topic("t")}), testing::ElementsAre(Code::NONE));
  EXPECT_THAT(create({on_topic("u"), on_topic("v", 2)}), testing::Each(Code::UNKNOWN_SERVER_ERROR));
  EXPECT_EQ(image_.acls.size(), 1U);
}

TEST_F(AclRequestsTest, AcceptsNetworksOnlyIfEveryKafkaOfThisMetadataVersionEnforcesThem) {
  EXPECT_THAT(create({on_topic("t", 3, "10.0.0.0/8")}), testing::ElementsAre(Code::UNSUPPORTED_VERSION));
  image_.features["metadata.version"] = 32;
  EXPECT_THAT(create({on_topic("t", 3, "10.0.0.0/8"), on_topic("t", 3, "10.0.0.0/33")}),
              testing::ElementsAre(Code::NONE, Code::INVALID_REQUEST));
}

TEST_F(AclRequestsTest, FiltersByPatternType) {
  create({on_topic("ab"), on_topic("ab", 4), on_topic("a"), on_topic("a", 4), on_topic("abc", 4), on_topic("*"),
          on_topic("*", 4)});
  EXPECT_THAT(patterns("ab", 1), testing::ElementsAre("ab", "ab+"));
  EXPECT_THAT(patterns("ab", 2), testing::ElementsAre("*", "a+", "ab", "ab+"));
  EXPECT_THAT(patterns("ab", 3), testing::ElementsAre("ab"));
  EXPECT_THAT(patterns("ab", 4), testing::ElementsAre("ab+"));
  EXPECT_THAT(patterns("ab", 9), testing::IsEmpty());
}

TEST_F(AclRequestsTest, DeletesAnAclOnceHoweverManyFiltersMatchIt) {
  create({on_topic("t"), on_topic("u"), on_topic("v")});
  const auto change = decide_removal({topic_filter("t"), topic_filter("t", 2), topic_filter("u", 9)});
  EXPECT_EQ(change.records.size(), 1U);
  EXPECT_EQ(change.response.filter_results.at(1).matching_acls.size(), 1U);
  EXPECT_EQ(change.response.filter_results.at(2).error_code, Code::INVALID_REQUEST);
}

TEST_F(AclRequestsTest, ChangesNothingBeyondTheLimit) {
  std::vector<Creation> many;
  for (std::size_t i = 0; i <= kMaxAclChanges; ++i) many.push_back(on_topic(std::to_string(i)));
  EXPECT_EQ(create(many).front(), Code::POLICY_VIOLATION);
  EXPECT_TRUE(image_.acls.empty());
  create({many.front()});
  EXPECT_EQ(create(many).back(), Code::NONE);
  const auto change = decide_removal({topic_filter(std::nullopt)});
  EXPECT_TRUE(change.records.empty());
  EXPECT_EQ(change.response.filter_results.at(0).error_code, Code::INVALID_REQUEST);
}

TEST_F(AclRequestsTest, DeletesNothingIfTheResponseWouldBeTooLarge) {
  create({on_topic(std::string(30'000, 'x'))});
  const auto change = decide_removal(std::vector<Filter>(4'000, topic_filter(std::nullopt)));
  EXPECT_TRUE(change.records.empty());
  EXPECT_EQ(change.response.filter_results.back().error_code, Code::INVALID_REQUEST);
}

}  // namespace
}  // namespace cordwood::broker
