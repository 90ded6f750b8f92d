#include "broker/share_state/retrying_persister.h"

#include <gtest/gtest.h>

#include <vector>

namespace cordwood::broker::share_state::retrying_persister_test {
namespace {

using protocol::ErrorCode;

class ShareStateRetries : public testing::Test {
 protected:
  void write() {
    persister_->write({"g", Uuid{1, 1}, PartitionId{0}}, {},
                      [this](const Status& status) { results_.push_back(status.error); });
  }
  void pass(DurationMs time) {
    clock_.advance(time);
    timers_.run_ready();
  }

  ManualClock clock_;
  ManualExecutor timers_{clock_};
  MemoryLogger logger_;
  ErrorCode error_ = ErrorCode::NOT_COORDINATOR;
  bool partition_exists_ = true;
  int attempts_ = 0;
  std::vector<ErrorCode> results_;
  std::shared_ptr<RetryingPersister> persister_ = std::make_shared<RetryingPersister>(
      RetryingPersister::Environment{clock_, timers_, logger_,
                                     [this](const Command& /*command*/, const ReplyCallback& done) {
                                       ++attempts_;
                                       done({.status = {error_}});
                                     },
                                     [this](const Key& /*key*/) { return partition_exists_; }});
};

TEST_F(ShareStateRetries, TransientErrorsAreRetried) {
  write();
  for (const ErrorCode error : {ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, ErrorCode::COORDINATOR_NOT_AVAILABLE,
                                ErrorCode::NETWORK_EXCEPTION, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::NONE}) {
    EXPECT_TRUE(results_.empty());
    error_ = error;
    pass(RetryingPersister::kMaxBackoff);
  }
  EXPECT_EQ(results_, std::vector{ErrorCode::NONE});
  EXPECT_EQ(attempts_, 6);
}

TEST_F(ShareStateRetries, OtherErrorsAreFinal) {
  partition_exists_ = false;
  const std::vector errors{ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::FENCED_STATE_EPOCH,
                           ErrorCode::CLUSTER_AUTHORIZATION_FAILED};
  for (const ErrorCode error : errors) {
    error_ = error;
    write();
  }
  EXPECT_EQ(results_, errors);
  EXPECT_TRUE(logger_.contains("Allow ClusterAction"));
}

TEST_F(ShareStateRetries, ItBacksOffAndGivesUp) {
  write();
  for (int i = 0; i < 199; ++i) pass(DurationMs{100});
  EXPECT_TRUE(results_.empty());
  EXPECT_LT(attempts_, 50);
  pass(RetryingPersister::kMaxBackoff);
  EXPECT_EQ(results_, std::vector{ErrorCode::NOT_COORDINATOR});
  EXPECT_TRUE(logger_.contains("Cannot write state of share partition"));
}

TEST_F(ShareStateRetries, AWakeUpEndsTheBackoffAndAStopEndsTheCall) {
  write();
  persister_->retry_now();
  EXPECT_EQ(attempts_, 2);
  persister_->stop();
  write();
  pass(RetryingPersister::kRetryTimeout);
  EXPECT_EQ(results_, (std::vector{ErrorCode::COORDINATOR_NOT_AVAILABLE, ErrorCode::NOT_COORDINATOR}));
  EXPECT_EQ(attempts_, 3);
}

}  // namespace
}  // namespace cordwood::broker::share_state::retrying_persister_test
