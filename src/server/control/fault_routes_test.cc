#include "server/control/fault_routes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace cordwood::server::fault_routes_test {
namespace {

using testing::HasSubstr;

class FaultRoutesTest : public testing::Test {
 protected:
  Result<std::string> post(const std::vector<std::string>& path, std::string_view body) {
    return handle_fault_request({true, path, body}, &rules_, brokers_);
  }
  Result<std::string> get(const std::vector<std::string>& path) {
    return handle_fault_request({false, path, {}}, &rules_, brokers_);
  }

  broker::FaultRules rules_;
  const std::vector<NodeId> brokers_{NodeId{1}, NodeId{2}};
};

TEST_F(FaultRoutesTest, ARuleStaysReadableAfterItsRemoval) {
  const std::string fields = R"({"id":1,"action":"error","error":"NOT_COORDINATOR","delay_ms":null,)"
                             R"("api":"OffsetCommit","topic":"t","partition":0,"client_id":"a\"\n","broker":2,)"
                             R"("count":null,)";
  const char* const body = R"({"action":"error","error":"NOT_COORDINATOR","api":"OFFSET_COMMIT","topic":"t",)"
                           R"("partition":0,"client_id":"a\"\n","broker":2,"count":null})";
  EXPECT_EQ(post({"faults"}, body).value(), fields + R"("hits":0,"active":true})");
  rules_.find(1)->try_hit();
  const std::string removed = fields + R"("hits":1,"active":false})";
  EXPECT_EQ(post({"faults", "1", "remove"}, "{}").value(), removed);
  EXPECT_EQ(get({"faults", "1"}).value(), removed);
  EXPECT_EQ(get({"faults"}).value(), "[" + removed + "]");
}

TEST_F(FaultRoutesTest, ClearAlsoRemovesARuleThatIsUsedUp) {
  EXPECT_THAT(post({"faults"}, R"({"action":"delay","delay_ms":5})").value(), HasSubstr(R"("count":1,)"));
  rules_.find(1)->try_hit();
  EXPECT_EQ(post({"faults", "clear"}, "{}").value(), "{}");
  EXPECT_TRUE(rules_.find(1)->state().is_removed);
}

TEST_F(FaultRoutesTest, RejectsABadRuleWithTheReason) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"{}", "action: is missing"},
      {R"({"action":"explode"})", "use one of error, delay, disconnect, drop_response"},
      {R"({"action":"error"})", "error: the action error needs this field"},
      {R"({"action":"delay"})", "delay_ms: the action delay needs this field"},
      {R"({"action":"disconnect","delay_ms":1})", "delay_ms: only the action delay"},
      {R"({"action":"delay","delay_ms":1,"error":"NOT_COORDINATOR"})", "error: only the action error"},
      {R"({"action":"error","error":"NONE"})", "error: NONE"},
      {R"({"action":"error","error":"NOT_CORDINATOR"})", "did you mean NOT_COORDINATOR"},
      {R"({"action":"disconnect","api":"Prodcue"})", "api: unknown name 'Prodcue'; did you mean Produce?"},
      {R"({"action":"disconnect","api":"BrokerRegistration"})", "api: unknown name"},
      {R"({"action":"disconnect","api":"SaslHandshake"})", "after authentication"},
      {R"({"action":"disconnect","api":"Heartbeat","topic":"t"})", "topic: Heartbeat requests"},
      {R"({"action":"disconnect","api":"CreateTopics","partition":0})", "partition: CreateTopics requests"},
      {R"({"action":"disconnect","topic":"orders*"})", "topic: "},
      {R"({"action":"disconnect","topic":""})", "topic: "},
      {R"({"action":"disconnect","partition":-1})", "partition: must be"},
      {R"({"action":"disconnect","count":0})", "count: must be"},
      {R"({"action":"delay","delay_ms":3600001})", "delay_ms: must be"},
      {R"({"action":"disconnect","group":"g"})", "group: unknown field"},
      {R"({"action":"disconnect","api":")" + std::string(101, 'x') + "\"}", "api: must be at most"},
  };
  for (const auto& [body, reason] : cases) {
    const Result<std::string> response = post({"faults"}, body);
    ASSERT_FALSE(response) << body;
    EXPECT_EQ(response.error().code, Errc::invalid) << body;
    EXPECT_THAT(response.error().message(), HasSubstr(reason));
  }
  EXPECT_EQ(get({"faults"}).value(), "[]");
}

TEST_F(FaultRoutesTest, ReportsWhatDoesNotExist) {
  EXPECT_EQ(post({"faults"}, R"({"action":"disconnect","broker":3})").error().code, Errc::not_found);
  EXPECT_EQ(get({"faults", "1"}).error().code, Errc::not_found);
  EXPECT_EQ(get({"faults", "clear"}).error().code, Errc::not_found);
  EXPECT_EQ(post({"faults", "x", "remove"}, "{}").error().code, Errc::not_found);
  const std::vector<std::string> path{"faults"};
  EXPECT_EQ(handle_fault_request({false, path, {}}, nullptr, brokers_).error().code, Errc::unsupported);
}

}  // namespace
}  // namespace cordwood::server::fault_routes_test
