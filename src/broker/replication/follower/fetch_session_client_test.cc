#include "broker/replication/follower/fetch_session_client.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace cordwood::broker::fetch_session_client_test {
namespace {

FollowerKey key(int partition) {
  return {Uuid{1, 1}, PartitionId{partition}};
}

class FetchSessionClientTest : public testing::Test {
 protected:
  FetchSessionClientTest() {
    for (int partition = 0; partition < 3; ++partition) set(partition, 0);
  }
  void set(int partition, std::int64_t offset, std::uint64_t rank = 0) {
    session.set(key(partition), {.fetch_offset = Offset{offset}}, rank);
  }
  // "id/epoch", then "partition@offset" for each named partition and "-partition" for each forgotten one.
  std::string next_request() {
    protocol::FetchRequest request;
    session.fill(request);
    std::string text = fmt::format("{}/{}", request.session_id, request.session_epoch);
    for (const auto& topic : request.topics) {
      for (const auto& one : topic.partitions) text += fmt::format(" {}@{}", one.partition, one.fetch_offset);
    }
    for (const auto& topic : request.forgotten_topics_data) {
      for (const std::int32_t partition : topic.partitions) text += fmt::format(" -{}", partition);
    }
    return text;
  }

  FetchSessionClient session{1000};
};

TEST_F(FetchSessionClientTest, AnIncrementalRequestNamesOnlyWhatChanged) {
  EXPECT_EQ(next_request(), "0/0 0@0 1@0 2@0");
  session.on_response({.session_id = 9});
  set(0, 0);
  set(1, 5);
  session.remove(key(2));
  EXPECT_EQ(next_request(), "9/1 1@5 -2");
  session.on_response({.session_id = 9});
  EXPECT_EQ(next_request(), "9/2");
  session.on_response({.session_id = 9});
  session.remove(key(0));
  set(0, 0);
  set(7, 0);
  session.remove(key(7));
  EXPECT_EQ(next_request(), "9/3 0@0");
}

TEST_F(FetchSessionClientTest, WithoutASessionEveryRequestIsFullAndOrderedByRank) {
  next_request();
  session.on_response({});
  set(0, 4, 2);
  set(1, 4, 1);
  EXPECT_EQ(next_request(), "0/0 2@0 1@4 0@4");
}

TEST_F(FetchSessionClientTest, ANewSessionClosesTheOldOneUnlessTheLeaderHasForgottenIt) {
  next_request();
  session.reset();
  session.on_response({.session_id = 9});
  EXPECT_EQ(next_request(), "9/0 0@0 1@0 2@0");
  session.on_response({.session_id = 10});
  next_request();
  session.on_response({.error_code = protocol::ErrorCode::INVALID_FETCH_SESSION_EPOCH});
  EXPECT_EQ(next_request(), "10/0 0@0 1@0 2@0");
  session.on_response({.session_id = 11});
  next_request();
  session.on_response({.error_code = protocol::ErrorCode::FETCH_SESSION_ID_NOT_FOUND});
  EXPECT_EQ(next_request(), "0/0 0@0 1@0 2@0");
}

TEST_F(FetchSessionClientTest, AResponseIsStaleForPartitionsThatChangedMeanwhile) {
  next_request();
  session.set(key(1), {.leader_epoch = LeaderEpoch{1}}, 0);
  session.remove(key(2));
  set(3, 0);
  EXPECT_TRUE(session.is_current(key(0)));
  for (const int partition : {1, 2, 3, 4}) EXPECT_FALSE(session.is_current(key(partition))) << partition;
}

}  // namespace
}  // namespace cordwood::broker::fetch_session_client_test
