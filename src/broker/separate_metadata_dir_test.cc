// Faults of a metadata.log.dir outside log.dirs. tests/scenarios/test_metadata_log_dir.py covers its normal use.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <stdexcept>

#include "broker/broker_testing.h"

namespace cordwood::broker::separate_metadata_dir_test {
namespace {

Config with_separate_metadata() {
  Config config = TestBroker::test_config();
  config.metadata_log_dir = "/meta";
  return config;
}

class SeparateMetadataDir : public ::testing::Test {
 protected:
  void expect_fatal_failure() {
    std::future<std::string> why = fatal_.get_future();
    ASSERT_EQ(why.wait_for(std::chrono::seconds(60)), std::future_status::ready);
    EXPECT_EQ(why.get(), "the metadata log directory /meta has failed");
  }
  void watch() {
    broker_->on_fatal([this](const std::string& why) { fatal_.set_value(why); });
  }

  std::promise<std::string> fatal_;
  TestBroker broker_{with_separate_metadata()};
};

TEST_F(SeparateMetadataDir, SurvivesAPowerCutAfterTheFirstStart) {
  broker_.create_topic("orders", 2);
  const Uuid id = broker_.topic_id("orders");
  broker_.crash();
  EXPECT_EQ(broker_.topic_id("orders"), id);
}

TEST_F(SeparateMetadataDir, AFailedSyncEndsTheBroker) {
  watch();
  broker_.faults().arm({.counted = io::FileCall::sync, .fail_at = 1});
  EXPECT_THROW(broker_.create_topic("orders"), std::runtime_error);
  expect_fatal_failure();
}

TEST_F(SeparateMetadataDir, ItsRemovalEndsTheBroker) {
  watch();
  ASSERT_TRUE(broker_.files().remove_directory_tree("/meta"));
  broker_.advance({1000});
  // A request wakes the controller's thread, which then sees the new time.
  broker_->controller().keep_house();
  expect_fatal_failure();
}

}  // namespace
}  // namespace cordwood::broker::separate_metadata_dir_test
