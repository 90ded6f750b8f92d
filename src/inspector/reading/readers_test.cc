// Pages, searches and followers on one broker in memory, read both from its files and over Kafka's protocol.
#include "inspector/reading/readers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker_testing.h"
#include "broker/maintenance.h"
#include "inspector/handlers.h"
#include "inspector/reading/broker_requests.h"
#include "inspector/sources/live_source.h"
#include "storage/log_testing.h"

namespace cordwood::inspector::readers_test {
namespace {

using protocol::ErrorCode;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Offsets = std::vector<std::int64_t>;

class RequestsInMemory final : public BrokerRequests {
 public:
  explicit RequestsInMemory(broker::TestBroker& broker) : broker_(broker) {}

  Result<client::Answer<protocol::FetchResponse>> fetch(NodeId /*broker*/, protocol::FetchRequest request) override {
    if (is_down) return Error{Errc::closed, "the leader is down"};
    auto answer = broker_.call<protocol::FetchResponse>(request, kFetchVersion);
    protocol::FetchResponse::Partition& partition = answer->responses.at(0).partitions.at(0);
    if (fetch_errors.contains(partition.partition_index))
      partition.error_code = fetch_errors[partition.partition_index];
    if (returns_nothing) partition.records.emplace();
    return client::Answer<protocol::FetchResponse>{std::move(*answer.bytes), std::move(answer.message)};
  }
  Result<protocol::ListOffsetsResponse> list_offsets(NodeId /*broker*/, protocol::ListOffsetsRequest request) override {
    if (is_down) return Error{Errc::closed, "the leader is down"};
    return broker_.call<protocol::ListOffsetsResponse>(request, kListOffsetsVersion).message;
  }
  bool back_off() override {
    broker_.clock().advance({1'000});
    return true;
  }

  bool is_down = false;
  bool returns_nothing = false;
  std::map<std::int32_t, ErrorCode> fetch_errors;  // by partition

 private:
  broker::TestBroker& broker_;
};

// Plays a broker that is not the leader.
class PlacedSource final : public LiveSource {
 public:
  using LiveSource::LiveSource;
  ReplicaStanding standing(const TopicPartition& /*partition*/) override { return own_standing; }
  std::shared_ptr<const storage::PartitionLog> log(const TopicPartition& partition) override {
    return has_replica ? LiveSource::log(partition) : nullptr;
  }
  PartitionBounds bounds(const TopicPartition& partition) override {
    PartitionBounds own = LiveSource::bounds(partition);
    if (own.log_end) own.log_end = *own.log_end - lag;
    return own;
  }

  ReplicaStanding own_standing = ReplicaStanding::behind;
  bool has_replica = false;
  OffsetDelta lag{0};
};

Offsets offsets_of(const api::RecordPage& page) {
  Offsets offsets;
  for (const api::LogRecord& record : page.rows) offsets.push_back(record.offset);
  return offsets;
}

Offsets times_of(const api::MatchPage& page) {
  Offsets times;
  for (const api::Match& match : page.rows) times.push_back(match.record.timestamp_ms);
  return times;
}

class ClusterReading : public testing::Test {
 protected:
  ClusterReading() { broker_.create_topic("t", 2, {{"cleanup.policy", "compact"}}); }

  storage::PartitionLog& log(int partition) {
    return *broker_->partitions().find({"t", PartitionId{partition}})->log();
  }
  // Writes one batch. A record's key is its timestamp, unless `is_kept` rejects that.
  void write(int partition, const Offsets& times, bool (*is_kept)(std::int64_t) = nullptr, std::size_t size = 1) {
    record::BatchOptions options;
    options.compression.codec = size == 1 ? record::Codec::lz4 : record::Codec::none;
    record::BatchBuilder builder(options);
    for (const std::int64_t time : times) {
      const std::string key = is_kept == nullptr || is_kept(time) ? std::to_string(time) : "hot";
      builder.add(TimestampMs{time}, as_bytes(key), as_bytes(std::string(size, 'v')));
    }
    ByteVector batch = builder.build();
    ASSERT_EQ(log(partition).append_as_leader(batch, LeaderEpoch{0}, storage::AppendOrigin::client).fault,
              storage::AppendFault::none);
    log(partition).set_high_watermark(log(partition).log_end_offset());
  }
  api::RecordPage page(api::RecordsQuery query) {
    query.topic = "t";
    return handlers_.records(query).value();
  }
  // Returns the last page, with the rows of all pages.
  api::MatchPage search(api::SearchQuery query) {
    query.topic = "t";
    std::vector<api::Match> rows;
    while (true) {
      api::MatchPage step = handlers_.search(query).value();
      rows.insert(rows.end(), step.rows.begin(), step.rows.end());
      query.cursor = step.cursor;
      step.rows = rows;
      if (!query.cursor) return step;
    }
  }

  broker::TestBroker broker_;
  broker::View view_{*broker_};
  RequestsInMemory requests_{broker_};
  PlacedSource source_{view_, broker_.clock(), TimestampMs{0}, nullptr, &requests_};
  SourceHandlers handlers_{source_, nullptr, broker_.clock(), "1"};
};

class BothReaders : public ClusterReading, public testing::WithParamInterface<bool> {
 protected:
  BothReaders() {
    source_.has_replica = !is_remote();
    if (!is_remote()) source_.own_standing = ReplicaStanding::authoritative;
  }
  static bool is_remote() { return GetParam(); }
};
INSTANTIATE_TEST_SUITE_P(IsRemote, BothReaders, testing::Bool());

TEST_P(BothReaders, PagesCountRecordsInACompactedLog) {
  for (std::int64_t base = 0; base < 3000; base += 250) {
    Offsets times;
    for (std::int64_t i = 0; i < 250; ++i) times.push_back(base + i);
    write(0, times, [](std::int64_t time) { return time % 100 == 0; });
  }
  const broker::Maintenance maintenance(*broker_);
  maintenance.roll({"t", PartitionId{0}}).value();
  maintenance.compact({"t", PartitionId{0}}).value();

  const api::RecordPage last = page({.limit = 3, .before = INT64_MAX});
  EXPECT_THAT(offsets_of(last), ElementsAre(2800, 2900, 2999));
  EXPECT_EQ(last.next, std::nullopt);
  EXPECT_EQ(last.read_from.has_value(), is_remote());
  EXPECT_EQ(last.rows[0].remote, is_remote());
  EXPECT_EQ(last.rows[0].position < 0, is_remote());
  const api::RecordPage previous = page({.limit = 3, .before = last.previous});
  EXPECT_THAT(offsets_of(previous), ElementsAre(2500, 2600, 2700));
  EXPECT_EQ(offsets_of(page({.offset = previous.next, .limit = 3})), offsets_of(last));
  EXPECT_EQ(page({.limit = 2, .before = 200}).previous, std::nullopt);
  EXPECT_THAT(offsets_of(page({.offset = 150, .before = 400})), ElementsAre(200, 300));
  EXPECT_THAT(page({.before = 0}).rows, IsEmpty());

  const api::MatchPage followed = handlers_.follow({.topic = "t"}).value();
  ASSERT_EQ(followed.rows.size(), 20U);
  EXPECT_EQ(followed.rows.front().record.offset, 1100);
  EXPECT_THAT(handlers_.follow({.topic = "t", .cursor = followed.cursor})->rows, IsEmpty());
}

TEST_P(BothReaders, NewestFirstMergesThePartitionsByTime) {
  Offsets expected;
  for (std::int64_t time = 0; time < 90; time += 3) {
    write(time % 5 == 0 ? 1 : 0, {time, time + 1, time + 2});
    expected.insert(expected.begin(), {time + 2, time + 1, time});
  }
  for (const std::int64_t limit : {1, 7, 200}) {
    const api::MatchPage all = search({.limit = limit, .order = api::SearchOrder::newest});
    EXPECT_EQ(times_of(all), expected) << limit;
    EXPECT_TRUE(all.caught_up);
    EXPECT_EQ(std::pair(all.scanned_offsets, all.total_offsets), (std::pair<std::int64_t, std::int64_t>(90, 90)));
  }
  EXPECT_THAT(times_of(search({.from_ms = 44, .end_ms = 47, .order = api::SearchOrder::newest})),
              ElementsAre(46, 45, 44));
  EXPECT_EQ(times_of(handlers_.follow({.topic = "t"}).value()), Offsets(expected.rend() - 20, expected.rend()));
}

TEST_P(BothReaders, ReadsBatchesThatExceedAFetch) {
  for (const std::int64_t time : {1, 2, 3, 4}) write(0, {time}, nullptr, 900'000);
  EXPECT_THAT(times_of(search({})), ElementsAre(1, 2, 3, 4));
  EXPECT_THAT(offsets_of(page({.before = 4})), ElementsAre(0, 1, 2, 3));
}

TEST_P(BothReaders, MarksTransactionsOnBothSidesOfTheLastStableOffset) {
  const auto begin = [&](std::int64_t producer_id, std::int32_t sequence = 0) {
    storage::testing_support::append(log(0), {.producer_id = producer_id, .sequence = sequence, .transactional = true});
  };
  const auto end = [&](std::int64_t producer_id, bool aborts) {
    storage::testing_support::append_marker(log(0), producer_id, aborts);
  };
  begin(1);
  end(1, true);
  begin(1, 1);
  end(1, false);
  for (const std::int64_t producer_id : {2, 3, 4}) begin(producer_id);
  end(3, true);
  end(4, false);
  const auto marks_of = [](const api::MatchPage& found) {
    std::string marks;
    for (const api::Match& match : found.rows)
      marks += match.record.aborted ? 'a' : match.in_open_transaction ? 'o' : 'c';
    return marks;
  };
  EXPECT_EQ(marks_of(search({})), "acoac");
  EXPECT_EQ(marks_of(search({.order = api::SearchOrder::newest})), "caoca");
  EXPECT_EQ(marks_of(handlers_.follow({.topic = "t"}).value()), "ac");
  const api::RecordPage markers = page({.limit = 2, .before = 9});
  EXPECT_EQ(markers.rows.at(0).kind, api::RecordKind::abort);
  EXPECT_EQ(markers.rows.at(1).kind, api::RecordKind::commit);
}

TEST_F(ClusterReading, NamesTheParameterThatIsInvalid) {
  EXPECT_THAT(handlers_.records({.topic = "t"}).error().message(), HasSubstr("offset: "));
  EXPECT_THAT(handlers_.records({.topic = "t", .before = -1}).error().message(), HasSubstr("before: "));
  EXPECT_EQ(handlers_.records({.topic = "t", .offset = 1}).error().code, Errc::out_of_range);
}

TEST_F(ClusterReading, EveryPageAfterADenialSaysThatTheSearchIsIncomplete) {
  write(0, {1});
  write(1, {2, 3, 4});
  requests_.fetch_errors[0] = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
  api::SearchQuery query{.topic = "t", .limit = 1};
  int pages = 0;
  do {
    const api::MatchPage step = handlers_.search(query).value();
    EXPECT_TRUE(step.incomplete);
    EXPECT_FALSE(step.caught_up);
    EXPECT_LT(step.scanned_offsets, step.total_offsets);
    EXPECT_THAT(step.unread.at(0).reason, HasSubstr("TOPIC_AUTHORIZATION_FAILED"));
    query.cursor = step.cursor;
    ++pages;
  } while (query.cursor);
  EXPECT_EQ(pages, 3);
}

TEST_F(ClusterReading, ASearchSurvivesALeaderChange) {
  write(0, {1, 2});
  requests_.fetch_errors[0] = ErrorCode::NOT_LEADER_OR_FOLLOWER;
  const api::MatchPage first = handlers_.search({.topic = "t"}).value();
  EXPECT_EQ(first.retrying.size(), 1U);
  requests_.fetch_errors.clear();
  const api::MatchPage rest = search({.cursor = first.cursor});
  EXPECT_THAT(times_of(rest), ElementsAre(1, 2));
  EXPECT_FALSE(rest.incomplete);
}

TEST_F(ClusterReading, ASearchGivesUpOnALeaderThatReturnsNothingOrIsDown) {
  write(0, {1});
  requests_.returns_nothing = true;
  EXPECT_THAT(search({}).unread.at(0).reason, HasSubstr("returned no records"));
  requests_.is_down = true;
  const api::MatchPage last = search({});
  EXPECT_EQ(last.unread_total, 2);
  EXPECT_LT(last.scanned_offsets, last.total_offsets);
}

TEST_F(ClusterReading, AFollowerCatchesUpWhenTheLeaderIsBack) {
  write(0, {1});
  requests_.is_down = true;
  const api::MatchPage first = handlers_.follow({.topic = "t"}).value();
  EXPECT_TRUE(first.incomplete);
  const std::int64_t later = broker_.clock().now().value + 1;
  write(0, {later});
  requests_.is_down = false;
  const api::MatchPage second = handlers_.follow({.topic = "t", .cursor = first.cursor}).value();
  EXPECT_THAT(times_of(second), ElementsAre(later));
  EXPECT_FALSE(second.incomplete);
}

TEST_F(ClusterReading, AnInSyncReplicaIsReadOnlyIfItReachesTheLeadersEnd) {
  write(0, {1, 2});
  source_.has_replica = true;
  source_.own_standing = ReplicaStanding::in_sync;
  EXPECT_FALSE(search({}).rows.at(1).record.remote);
  source_.lag = OffsetDelta{1};
  EXPECT_TRUE(search({}).rows.at(1).record.remote);
}

TEST_F(ClusterReading, AStaleReplicaStandsInForADeadLeaderButIsNeverComplete) {
  write(0, {1, 2});
  source_.has_replica = true;
  requests_.is_down = true;
  const api::MatchPage found = search({.partition = 0});
  EXPECT_THAT(times_of(found), ElementsAre(1, 2));
  EXPECT_THAT(found.unread.at(0).reason, HasSubstr("only this broker's replica"));
  EXPECT_TRUE(page({.offset = 0}).incomplete);
}

}  // namespace
}  // namespace cordwood::inspector::readers_test
