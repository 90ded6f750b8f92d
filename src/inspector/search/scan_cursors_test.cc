// Searches and followers on a broker in memory, and on directories that Apache Kafka wrote.
#include "inspector/search/scan_cursors.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "broker/broker_testing.h"
#include "broker/maintenance.h"
#include "datadir/datadir_testing.h"
#include "inspector/reading/local_reader.h"
#include "inspector/search/record_page.h"
#include "inspector/sources/directory_source.h"
#include "inspector/sources/live_source.h"
#include "protocol/messages/delete_topics.h"
#include "storage/log_testing.h"

namespace cordwood::inspector::scan_cursors_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

std::vector<std::string> values_of(const std::vector<api::Match>& matches) {
  std::vector<std::string> values;
  for (const api::Match& match : matches) values.push_back(match.record.value->text.value_or("(binary)"));
  return values;
}

// Runs a search to its end and adds up its steps.
api::MatchPage search_all(ScanCursors& scans, api::SearchQuery query) {
  api::MatchPage all;
  do {
    const api::MatchPage page = scans.search(query).value();
    EXPECT_LE(std::ssize(page.rows), query.limit.value_or(50));
    all.rows.insert(all.rows.end(), page.rows.begin(), page.rows.end());
    all.warnings.insert(all.warnings.end(), page.warnings.begin(), page.warnings.end());
    all.deleted_offsets += page.deleted_offsets;
    all.scanned_bytes += page.scanned_bytes;
    all.scanned_offsets = page.scanned_offsets;
    all.total_offsets = page.total_offsets;
    query.cursor = page.cursor;
  } while (query.cursor);
  return all;
}

class LiveScanTest : public testing::Test {
 protected:
  LiveScanTest() { broker_.create_topic("t", 2); }

  storage::PartitionLog& log(int partition) {
    return *broker_->partitions().find({"t", PartitionId{partition}})->log();
  }
  void write(int partition, std::int64_t time, const std::string& key, const std::string& value,
             record::Codec codec = record::Codec::none) {
    record::BatchOptions options;
    options.compression.codec = codec;
    record::BatchBuilder builder(options);
    builder.add(TimestampMs{time}, as_bytes(key), as_bytes(value));
    ByteVector batch = builder.build();
    log(partition).append_as_leader(batch, LeaderEpoch{0}, storage::AppendOrigin::client);
    log(partition).set_high_watermark(log(partition).log_end_offset());
  }
  void write_in_transaction(std::int64_t producer_id) {
    storage::testing_support::append(log(0), {.producer_id = producer_id, .transactional = true});
  }
  void end_transaction(std::int64_t producer_id, bool aborts) {
    storage::testing_support::append_marker(log(0), producer_id, aborts);
  }
  void delete_topic() {
    protocol::DeleteTopicsRequest request;
    request.topic_names = {"t"};
    request.timeout_ms = 10'000;
    broker_.call<protocol::DeleteTopicsResponse>(request, 4);
  }
  std::vector<std::string> find(api::SearchQuery query) {
    query.topic = "t";
    return values_of(search_all(scans_, query).rows);
  }

  broker::TestBroker broker_;
  broker::View view_{*broker_};
  LiveSource source_{view_, broker_.clock(), TimestampMs{0}};
  ScanCursors scans_{source_, broker_.clock()};
};

TEST_F(LiveScanTest, FindsByKeyTextAndTimeAcrossPartitions) {
  write(0, 1000, "anna", "Grüße a.c", record::Codec::zstd);
  write(1, 2000, "annabel", "abc", record::Codec::gzip);
  write(0, 3000, "bob", std::string("\xff\xfe\0needle", 9));
  write(1, 4000, "anna", "last");
  EXPECT_THAT(find({.key = "anna"}), ElementsAre("Grüße a.c", "last"));
  EXPECT_THAT(find({.text = "GRÜ"}), ElementsAre("Grüße a.c"));
  EXPECT_THAT(find({.text = "a.c"}), ElementsAre("Grüße a.c"));
  EXPECT_THAT(find({.text = "a.c", .regex = true}), ElementsAre("Grüße a.c", "abc"));
  EXPECT_THAT(find({.text = "NEEDLE"}), ElementsAre("(binary)"));
  EXPECT_THAT(find({.text = "nabe"}), ElementsAre("abc"));
  EXPECT_THAT(find({.from_ms = 2000, .end_ms = 4000}), ElementsAre("abc", "(binary)"));
  EXPECT_THAT(find({.from_ms = 5000}), IsEmpty());
  EXPECT_THAT(find({.key = "anna", .partition = 1}), ElementsAre("last"));
}

TEST_F(LiveScanTest, ShowsTextThatIsFoundBeyondTheBeginningOfAValue) {
  std::string filler;
  for (int i = 0; i < 3000; ++i) filler += "€";
  write(0, 1000, "k", "early" + filler + "Needle" + filler + "end");
  const auto excerpt = [&](const char* text, bool regex) {
    return search_all(scans_, {.topic = "t", .text = text, .regex = regex}).rows.at(0).excerpt;
  };
  EXPECT_FALSE(excerpt("early", false));
  const api::Excerpt found = excerpt("needle", false).value();
  EXPECT_EQ(found.part, "value");
  EXPECT_EQ(found.position + static_cast<std::int64_t>(found.bytes.text.value().find("Needle")), 9005);
  EXPECT_THAT(excerpt("e.d$", true).value().bytes.text.value(), testing::EndsWith("€end"));
}

TEST_F(LiveScanTest, NamesTheParameterThatIsInvalid) {
  const auto error_of = [&](const api::SearchQuery& query) { return scans_.search(query).error().message(); };
  EXPECT_THAT(error_of({.topic = "t", .text = "(", .regex = true}), HasSubstr("text: "));
  EXPECT_THAT(error_of({.topic = "t", .text = std::string(1001, 'x')}), HasSubstr("text: "));
  EXPECT_THAT(error_of({.topic = "t", .from_ms = 5, .end_ms = 5}), HasSubstr("end_ms: "));
  EXPECT_THAT(error_of({.topic = "t", .limit = 0}), HasSubstr("limit: "));
  EXPECT_THAT(error_of({.topic = "t", .partition = 2}), HasSubstr("no partition 2"));
  EXPECT_THAT(error_of({.topic = "t", .cursor = ""}), HasSubstr("expired"));
}

TEST_F(LiveScanTest, ReturnsEveryRecordOnceWhenAStepEndsInsideABatch) {
  broker_.produce("t", 0, {"a", "b", "c", "d", "e"});
  broker_.produce("t", 1, {"f", "g"});
  const api::MatchPage all = search_all(scans_, {.topic = "t", .limit = 2});
  EXPECT_THAT(values_of(all.rows), UnorderedElementsAre("a", "b", "c", "d", "e", "f", "g"));
  EXPECT_EQ(all.scanned_offsets, 7);
  EXPECT_EQ(all.total_offsets, 7);
}

TEST_F(LiveScanTest, SearchesAllOfAHugeRecordAndReturnsItsBeginning) {
  for (int i = 0; i < 3; ++i) write(0, 1000, "k", std::string(900'000, 'x') + (i == 2 ? "needle" : ""));
  const api::MatchPage all = search_all(scans_, {.topic = "t", .text = "needle", .regex = true});
  ASSERT_EQ(all.rows.size(), 1U);
  EXPECT_EQ(all.rows[0].record.offset, 2);
  EXPECT_TRUE(all.rows[0].record.value->truncated);
}

TEST_F(LiveScanTest, UsesTheTimeIndexToSkipOlderRecords) {
  for (int i = 0; i < 100; ++i) write(0, 1000 + i, "k", std::string(1000, 'x'));
  const api::MatchPage all = search_all(scans_, {.topic = "t", .from_ms = 1099});
  EXPECT_EQ(all.rows.size(), 1U);
  EXPECT_LT(all.scanned_bytes, 2000);
}

TEST_F(LiveScanTest, MarksAbortedAndOpenTransactions) {
  for (const std::int64_t producer_id : {1, 2, 3}) write_in_transaction(producer_id);
  end_transaction(1, true);
  end_transaction(3, false);
  const std::vector<api::Match> rows = search_all(scans_, {.topic = "t"}).rows;
  std::vector<std::pair<bool, bool>> marks;
  for (const api::Match& match : rows) marks.emplace_back(match.record.aborted, match.in_open_transaction);
  EXPECT_THAT(marks, ElementsAre(std::pair(true, false), std::pair(false, true), std::pair(false, false)));
}

TEST_F(LiveScanTest, ReportsWhatRetentionDeletedBetweenSteps) {
  for (const char* value : {"a", "b", "c"}) write(0, 1000, "k", value);
  const broker::Maintenance maintenance(*broker_);
  maintenance.roll({"t", PartitionId{0}}).value();
  write(0, broker_.clock().now().value, "k", "kept");
  const api::MatchPage first = scans_.search({.topic = "t", .limit = 1}).value();
  ASSERT_EQ(maintenance.apply_retention({"t", PartitionId{0}})->log_start_offset, Offset{3});
  const api::MatchPage rest = search_all(scans_, {.topic = "t", .cursor = first.cursor});
  EXPECT_THAT(values_of(rest.rows), ElementsAre("kept"));
  EXPECT_EQ(rest.deleted_offsets, 2);
}

TEST_F(LiveScanTest, EndsWhenTheTopicIsDeletedEvenIfItIsCreatedAgain) {
  broker_.produce("t", 0, {"a", "b"});
  const api::SearchQuery next{.topic = "t", .cursor = scans_.search({.topic = "t", .limit = 1})->cursor};
  delete_topic();
  EXPECT_THAT(scans_.search(next).error().message(), HasSubstr("has been deleted"));
  broker_.create_topic("t", 2);
  EXPECT_THAT(scans_.search(next).error().message(), HasSubstr("has been deleted"));
}

TEST_F(LiveScanTest, RepeatsTheLastStepAndForgetsTheOldestScan) {
  broker_.produce("t", 0, {"a", "b", "c"});
  const api::SearchQuery first{.topic = "t", .limit = 1};
  const api::SearchQuery second{.topic = "t", .cursor = scans_.search(first)->cursor, .limit = 1};
  EXPECT_THAT(values_of(scans_.search(second)->rows), ElementsAre("b"));
  EXPECT_THAT(values_of(scans_.search(second)->rows), ElementsAre("b"));
  EXPECT_EQ(scans_.follow({.topic = "t", .cursor = second.cursor}).error().code, Errc::invalid);
  for (std::size_t i = 0; i < ScanCursors::kMaxScans; ++i) scans_.search(first).value();
  EXPECT_EQ(scans_.search(second).error().code, Errc::closed);
}

TEST_F(LiveScanTest, FollowsFromTheNewestRecordsAndSkipsABacklog) {
  broker_.produce("t", 0, std::vector<std::string>(100, "old"));
  api::MatchPage page = scans_.follow({.topic = "t"}).value();
  EXPECT_EQ(page.rows.size(), 20U);
  EXPECT_EQ(page.rows.back().record.offset, 99);
  EXPECT_EQ(page.skipped_offsets, 0);
  page = scans_.follow({.topic = "t", .cursor = page.cursor}).value();
  EXPECT_THAT(page.rows, IsEmpty());
  broker_.produce("t", 0, {"1", "2", "3", "4", "5"});
  broker_.produce("t", 1, {"quiet"});
  page = scans_.follow({.topic = "t", .cursor = page.cursor, .limit = 3}).value();
  EXPECT_THAT(values_of(page.rows), UnorderedElementsAre("4", "5", "quiet"));
  EXPECT_EQ(page.skipped_offsets, 3);
}

TEST_F(LiveScanTest, AFollowerWithAFilterSkipsNothing) {
  const api::MatchPage first = scans_.follow({.topic = "t", .text = "rare"}).value();
  broker_.produce("t", 1, {"rare"});
  broker_.produce("t", 1, std::vector<std::string>(500, "common"));
  EXPECT_THAT(values_of(scans_.follow({.topic = "t", .cursor = first.cursor})->rows), ElementsAre("rare"));
}

TEST_F(LiveScanTest, AFollowerWaitsForTheOutcomeOfATransaction) {
  write_in_transaction(1);
  api::MatchPage page = scans_.follow({.topic = "t"}).value();
  EXPECT_THAT(page.rows, IsEmpty());
  EXPECT_EQ(page.waiting_offsets, 1);
  end_transaction(1, true);
  page = scans_.follow({.topic = "t", .cursor = page.cursor}).value();
  ASSERT_EQ(page.rows.size(), 1U);
  EXPECT_TRUE(page.rows[0].record.aborted);
}

TEST(DirectoryScan, ReadsOlderMessageFormatsBackwards) {
  ManualClock clock;
  SeededRandom random(1);
  io::MemFileSystem files;
  offline::load_golden(files, "legacy-before");
  const auto source = DirectorySource::open(files, clock, random, "/data", {}).value();
  ScanCursors scans(*source, clock);
  const auto offsets_in = [&](api::SearchOrder order) {
    std::vector<std::int64_t> offsets;
    const api::MatchPage all = search_all(scans, {.topic = "g-legacy", .partition = 0, .limit = 2, .order = order});
    for (const api::Match& match : all.rows) offsets.push_back(match.record.offset);
    return offsets;
  };
  std::vector<std::int64_t> expected = offsets_in(api::SearchOrder::oldest);
  ASSERT_GT(expected.size(), 2U);
  std::ranges::sort(expected, std::greater());
  EXPECT_EQ(offsets_in(api::SearchOrder::newest), expected);
}

TEST(DirectoryScan, FindsTheRecordsThatTheRecordsViewShows) {
  ManualClock clock;
  SeededRandom random(1);
  io::MemFileSystem files;
  offline::load_golden(files, "transactions");
  const auto source = DirectorySource::open(files, clock, random, "/data", {}).value();
  const PartitionAt at = source->partition({"g-txn", PartitionId{0}}).value();
  const api::RecordPage page =
      view_records(*open_local_reader(at, nullptr).value(), {.offset = 0, .limit = 200}, clock).value();
  std::set<std::pair<std::int64_t, bool>> expected;
  for (const api::LogRecord& record : page.rows) {
    if (record.kind == api::RecordKind::data) expected.emplace(record.offset, record.aborted);
  }
  ScanCursors scans(*source, clock);
  const api::MatchPage all = search_all(scans, {.topic = "g-txn", .partition = 0, .limit = 3});
  std::set<std::pair<std::int64_t, bool>> found;
  for (const api::Match& match : all.rows) found.emplace(match.record.offset, match.record.aborted);
  EXPECT_EQ(found, expected);
  EXPECT_TRUE(std::ranges::any_of(all.rows, [](const api::Match& match) { return match.record.aborted; }));
  EXPECT_TRUE(std::ranges::any_of(all.rows, &api::Match::in_open_transaction));
  EXPECT_THAT(all.warnings, IsEmpty());
}

}  // namespace
}  // namespace cordwood::inspector::scan_cursors_test
