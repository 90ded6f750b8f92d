#include "cli/support/metadata_log.h"

#include <gtest/gtest.h>

#include "command/session_testing.h"

namespace cordwood::cli::metadata_log_test {
namespace {

using protocol::ErrorCode;

const std::vector<client::TopicMistake> kUnknown{{"t", ErrorCode::UNKNOWN_TOPIC_OR_PARTITION}};

TEST(MetadataLog, IsQuietAboutATopicThatAppears) {
  TestSession test;
  {
    MetadataLog log(test.session, "Producer clientId=p");
    test.clock.advance(DurationMs{60'000});  // the user takes a while to type the first line
    log.on_response(1, kUnknown);
    test.clock.advance(DurationMs{kNewTopicGracePeriod.value - 1});
    log.on_response(2, {{"t", ErrorCode::LEADER_NOT_AVAILABLE}});
    log.on_response(3, {});
  }
  EXPECT_EQ(test.err.text(), "");
}

TEST(MetadataLog, WarnsAboutATopicThatStaysUnknown) {
  TestSession test;
  MetadataLog log(test.session, "Producer clientId=p");
  log.on_response(1, kUnknown);
  test.clock.advance(kNewTopicGracePeriod);
  log.on_response(2, kUnknown);
  EXPECT_EQ(test.err.text(), "[" + log_time(test.clock.now()) +
                                 "] WARN [Producer clientId=p] The metadata response from the cluster reported a "
                                 "recoverable issue with correlation id 2 : {t=UNKNOWN_TOPIC_OR_PARTITION}\n");
}

TEST(MetadataLog, WarnsIfTheCommandEndsBeforeTheTopicAppears) {
  TestSession test;
  {
    MetadataLog log(test.session, "Producer clientId=p");
    log.on_response(1, kUnknown);
    EXPECT_EQ(test.err.text(), "");
  }
  EXPECT_TRUE(test.err.text().ends_with("{t=UNKNOWN_TOPIC_OR_PARTITION}\n")) << test.err.text();
}

TEST(MetadataLog, LogsOtherErrorsAtOnce) {
  TestSession test;
  MetadataLog log(test.session, "Producer clientId=p");
  log.on_response(1, {{"t", ErrorCode::UNKNOWN_TOPIC_OR_PARTITION}, {"u", ErrorCode::TOPIC_AUTHORIZATION_FAILED}});
  EXPECT_TRUE(test.err.text().contains("t=UNKNOWN_TOPIC_OR_PARTITION")) << test.err.text();
  EXPECT_TRUE(test.err.text().ends_with("ERROR [Producer clientId=p] Topic authorization failed for topics [u]\n"))
      << test.err.text();
}

TEST(MetadataLog, ExpectsLeaderErrorsOnlyWhileATopicIsNew) {
  TestSession test;
  MetadataLog log(test.session, "Producer clientId=p");
  EXPECT_TRUE(log.is_expected_of_new_topic(ErrorCode::NOT_LEADER_OR_FOLLOWER));
  EXPECT_FALSE(log.is_expected_of_new_topic(ErrorCode::NOT_ENOUGH_REPLICAS));
  test.clock.advance(kNewTopicGracePeriod);
  log.on_response(1, {});
  EXPECT_FALSE(log.is_expected_of_new_topic(ErrorCode::NOT_LEADER_OR_FOLLOWER));
  log.on_response(2, kUnknown);
  log.on_response(3, {});
  EXPECT_TRUE(log.is_expected_of_new_topic(ErrorCode::NOT_LEADER_OR_FOLLOWER));
}

}  // namespace
}  // namespace cordwood::cli::metadata_log_test
