#include "broker/security/acl/standard_authorizer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/metrics/registry.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/security/acl/denial_log.h"

namespace cordwood::broker {
namespace {

class StandardAuthorizerTest : public testing::Test {
 protected:
  using Acl = metadata::AccessControlEntry;

  Result<std::shared_ptr<StandardAuthorizer>> open(std::map<std::string, std::string> settings = {}) {
    Config config;
    config.given = std::move(settings);
    config.given.emplace("authorizer.class.name", kStandardAuthorizerClass);
    config.origins["super.users"] = "server.properties line 7";
    return StandardAuthorizer::open(config, clock_, logger_, *registries_.emplace_back(new metrics::Registry));
  }

  static Acl allow(std::string topic, std::string principal, Operation operation = Operation::read) {
    return {2, std::move(topic), 3, std::move(principal), "*", static_cast<std::int8_t>(operation), 3};
  }

  static std::shared_ptr<const metadata::Image> image_with(const std::vector<Acl>& acls) {
    auto image = std::make_shared<metadata::Image>();
    for (const Acl& acl : acls) image->acls[Uuid{1, image->acls.size()}] = acl;
    return image;
  }

  static Exchange fetch_by(std::string principal, const Authorizer* authorizer = nullptr) {
    auto peer = std::make_shared<protocol::Peer>();
    peer->principal = std::move(principal);
    peer->remote_host = "::1";
    protocol::Request request;
    request.peer = std::move(peer);
    protocol::RequestHeader header;
    header.api_key = 1;
    return {std::move(request), std::move(header), {.authorizer = authorizer}};
  }

  static bool may_read(const Authorizer& authorizer, std::string principal, std::string_view topic) {
    return authorizer.authorize(fetch_by(std::move(principal)), Operation::read, Resource::topic, topic) ==
           Verdict::allowed;
  }

  static bool may_read_any(const Authorizer& authorizer, std::string principal) {
    return authorizer.authorize_any(fetch_by(std::move(principal)), Operation::read, Resource::topic) ==
           Verdict::allowed;
  }

  ManualClock clock_;
  MemoryLogger logger_;
  std::vector<std::unique_ptr<metrics::Registry>> registries_;
};

TEST_F(StandardAuthorizerTest, RejectsSettingsThatItCannotHonor) {
  EXPECT_EQ(*open({{"authorizer.class.name", ""}}), nullptr);
  EXPECT_EQ(open({{"authorizer.class.name", "com.example.Authorizer"}}).error().code, Errc::unsupported);
  EXPECT_THAT(open({{"super.users", "User:a;b"}}).error().what,
              testing::StartsWith("Entry 2 of super.users (server.properties line 7)"));
}

TEST_F(StandardAuthorizerTest, AllowsOnlySuperUsersUntilTheFirstImage) {
  const auto authorizer =
      *open({{"super.users", " User:CN=a,O=b ;;User:c"}, {"allow.everyone.if.no.acl.found", "TRUE"}});
  EXPECT_TRUE(may_read(*authorizer, "User:CN=a,O=b", "t"));
  EXPECT_TRUE(may_read_any(*authorizer, "User:c"));
  EXPECT_FALSE(may_read(*authorizer, "User:d", "t"));
  EXPECT_FALSE(may_read_any(*authorizer, "User:d"));
  authorizer->update(image_with({}));
  EXPECT_TRUE(may_read(*authorizer, "User:d", "t"));
  EXPECT_TRUE(may_read_any(*authorizer, "User:d"));
}

TEST_F(StandardAuthorizerTest, ClosesAnOpenResourceWithItsFirstAcl) {
  const auto authorizer = *open({{"super.users", "User:root"}, {"allow.everyone.if.no.acl.found", "true"}});
  authorizer->update(image_with({{2, "t", 4, "User:root", "*", 2, 2}}));
  EXPECT_FALSE(may_read(*authorizer, "User:a", "t1"));
  EXPECT_TRUE(may_read(*authorizer, "User:a", "u"));
  EXPECT_TRUE(may_read(*authorizer, "User:root", "t1"));
}

TEST_F(StandardAuthorizerTest, ListsImpliedOperationsWithoutLogging) {
  const auto authorizer = *open();
  authorizer->update(image_with({allow("t", "User:a")}));
  const Exchange request = fetch_by("User:a", authorizer.get());
  EXPECT_EQ(authorized_operations(request, Resource::topic, "t", 3576), 264);
  EXPECT_EQ(authorized_operations(request, Resource::topic, "u", 3576), 0);
  EXPECT_THAT(logger_.lines(), testing::IsEmpty());
}

TEST_F(StandardAuthorizerTest, KeepsTwoAuthorizersOnOneThreadApart) {
  const auto first = *open();
  const auto second = *open();
  first->update(image_with({allow("t", "User:a")}));
  EXPECT_TRUE(may_read(*first, "User:a", "t"));
  EXPECT_FALSE(may_read(*second, "User:a", "t"));
  second->update(image_with({allow("t", "User:b")}));
  EXPECT_TRUE(may_read(*first, "User:a", "t"));
  EXPECT_FALSE(may_read(*second, "User:a", "t"));
}

TEST_F(StandardAuthorizerTest, ShowsOtherThreadsEachUpdateOnceItHasReturned) {
  constexpr int kUpdates = 200;
  const auto authorizer = *open();
  std::atomic<int> updated = 0;
  std::thread reader([&] {
    for (int seen = 0; seen < kUpdates; std::this_thread::yield()) {
      seen = updated;
      EXPECT_EQ(may_read(*authorizer, "User:a", std::to_string(seen - 1)), seen > 0);
    }
  });
  std::vector<Acl> acls;
  for (int i = 0; i < kUpdates; ++i) {
    acls.push_back(allow(std::to_string(i), "User:a"));
    authorizer->update(image_with(acls));
    ++updated;
  }
  reader.join();
}

TEST_F(StandardAuthorizerTest, LogsDenialsWithEscapedAndShortenedText) {
  const auto authorizer = *open();
  authorizer->update(image_with({{2, "se", 4, "User:*", "::/0", 2, 2}}));
  EXPECT_FALSE(may_read(*authorizer, "User:a\nb", "secret"));
  EXPECT_FALSE(may_read(*authorizer, "User:a", std::string(30'000, 'x')));
  EXPECT_THAT(logger_.lines(),
              testing::ElementsAre(
                  "INFO Principal = User:a\\nb is Denied operation = READ from host = 0:0:0:0:0:0:0:1 on resource = "
                  "Topic:LITERAL:secret for request = Fetch with resourceRefCount = 1 based on rule "
                  "MatchingAcl(acl=StandardAcl[resourceType=TOPIC, resourceName=se, patternType=PREFIXED, "
                  "principal=User:*, host=::/0, operation=ALL, permissionType=DENY])",
                  testing::EndsWith(":" + std::string(DenialLog::kMaxTextBytes, 'x') +
                                    "... for request = Fetch with resourceRefCount = 1 based on rule DefaultDeny")));
}

TEST_F(StandardAuthorizerTest, LimitsTheLogWithoutLettingOneClientHideAnother) {
  const auto authorizer = *open();
  authorizer->update(image_with({}));
  for (int i = 0; i < 100; ++i) may_read(*authorizer, "User:a", "t");
  EXPECT_EQ(logger_.lines().size(), 1U);
  for (int i = 0; i < 200; ++i) may_read(*authorizer, "User:a", std::to_string(i));
  EXPECT_EQ(logger_.lines().size(), DenialLog::kMaxLinesPerClient);
  for (int i = 0; i < 200; ++i) may_read(*authorizer, "User:" + std::to_string(i), "t");
  EXPECT_EQ(logger_.lines().size(), DenialLog::kMaxLines);
  clock_.advance(DenialLog::kWindow);
  may_read(*authorizer, "User:a", "t");
  EXPECT_TRUE(logger_.contains("400 earlier denials were not logged"));
  EXPECT_EQ(logger_.lines().size(), DenialLog::kMaxLines + 2);
}

}  // namespace
}  // namespace cordwood::broker
