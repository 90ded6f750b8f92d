// Decoding, searching and exporting the records of a broker in memory.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/broker_testing.h"
#include "inspector/contents/downloads.h"
#include "inspector/contents/quiet_logger.h"
#include "inspector/contents/search_export.h"
#include "inspector/contents/topic_schemas.h"
#include "inspector/search/scan_cursors.h"
#include "inspector/sources/live_source.h"
#include "record/builder.h"

namespace cordwood::inspector::contents_test {
namespace {

using testing::HasSubstr;
using testing::Not;

std::string framed(char id, const std::string& payload) {
  return std::string(4, '\0') + id + payload;
}

class ContentsTest : public testing::Test {
 protected:
  ContentsTest() { broker_.create_topic("t", 2); }

  // Writes one batch.
  void write(const TopicPartition& partition, const std::vector<std::string>& values, const std::string& key = "k") {
    record::BatchBuilder builder(record::BatchOptions{});
    for (const std::string& value : values) builder.add(TimestampMs{++time_}, as_bytes(key), as_bytes(value));
    ByteVector batch = builder.build();
    storage::PartitionLog& log = *broker_->partitions().find(partition)->log();
    log.append_as_leader(batch, LeaderEpoch{0}, storage::AppendOrigin::client);
    log.set_high_watermark(log.log_end_offset());
  }
  void register_string_schema(int id) {
    write({"_schemas", PartitionId{0}},
          {fmt::format(R"({{"subject":"t-value","version":{0},"id":{0},"schema":"\"string\""}})", id)},
          fmt::format(R"({{"keytype":"SCHEMA","subject":"t-value","version":{}}})", id));
  }

  // Returns the last page, with the rows of all pages.
  api::MatchPage search(api::SearchQuery query) {
    query.topic = "t";
    std::vector<api::Match> rows;
    api::MatchPage page;
    do {
      page = scans_.search(query).value();
      rows.insert(rows.end(), page.rows.begin(), page.rows.end());
      query.cursor = page.cursor;
    } while (query.cursor);
    page.rows = rows;
    return page;
  }
  std::vector<std::string> export_pieces(api::ExportSearchQuery query) {
    query.topic = "t";
    const auto body = open_search_export(source_, broker_.clock(), decoder_, query).value();
    std::vector<std::string> pieces;
    while (const std::optional<std::string> piece = body->next()) pieces.push_back(*piece);
    return pieces;
  }

  const TopicPartition first_{"t", PartitionId{0}};
  const TopicPartition second_{"t", PartitionId{1}};
  std::int64_t time_ = 1000;
  broker::TestBroker broker_;
  broker::View view_{*broker_};
  LiveSource source_{view_, broker_.clock(), TimestampMs{0}};
  QuietLogger logger_;
  decoding::Decoder decoder_{decoding::DecodingSettings(),
                             {view_.files(), broker_.clock(), logger_},
                             topic_schemas_feed(source_, broker_.clock(), "_schemas")};
  ScanCursors scans_{source_, broker_.clock(), &decoder_};
};

TEST_F(ContentsTest, FindsSchemasThatAreRegisteredLater) {
  write(first_, {framed(1, "\x04hi"), framed(2, "\x04ho")});
  const api::Bytes unknown = *search({}).rows[0].record.value;
  EXPECT_EQ(unknown.decoding, api::DecodingStatus::failed);
  EXPECT_EQ(unknown.schema_id, 1);
  EXPECT_THAT(unknown.decoding_problem.value_or(""), HasSubstr("there is no topic _schemas"));

  broker_.create_topic("_schemas", 1);
  register_string_schema(1);
  EXPECT_EQ(search({}).rows[0].record.value->decoded, "\"hi\"");
  register_string_schema(2);
  EXPECT_EQ(search({}).rows[1].record.value->decoded, "\"ho\"");
}

TEST_F(ContentsTest, CutsDecodedJsonBetweenCharacters) {
  std::string json = "\"";
  for (int i = 0; i < 10'000; ++i) json += "ü";
  write(first_, {json + '"'});
  const api::Bytes shown = *search({}).rows[0].record.value;
  EXPECT_TRUE(shown.decoded_truncated);
  EXPECT_EQ(shown.decoded, json.substr(0, kMaxShownJsonBytes - 1));
  Downloads downloads(source_, broker_.clock(), decoder_);
  EXPECT_EQ(downloads.record_value({.topic = "t", .decoded = true}).value().body, json + '"');
}

TEST_F(ContentsTest, CountsEachUndecodedRecordOnceInBothOrders) {
  for (int batch = 0; batch < 6; ++batch) {
    std::vector<std::string> values;
    for (int i = 0; i < 20; ++i) values.insert(values.end(), {R"({"id":17})", "\xff\xff", R"({"id":18})"});
    write(batch % 2 == 0 ? first_ : second_, values);
  }
  for (const api::SearchOrder order : {api::SearchOrder::oldest, api::SearchOrder::newest}) {
    for (const std::int64_t limit : {1, 7, 200}) {
      const api::MatchPage page = search({.limit = limit, .order = order, .field = {"id=17"}});
      EXPECT_EQ(page.rows.size(), 120U) << limit;
      EXPECT_EQ(page.undecoded_total, 120) << limit;
      EXPECT_EQ(page.undecoded.size(), 1U);
    }
  }
}

TEST_F(ContentsTest, AnExportOfLargeRecordsHasSmallPiecesInBothOrders) {
  for (int batch = 0; batch < 24; ++batch) {
    write(batch % 2 == 0 ? first_ : second_, std::vector(3, std::string(300'000, 'x')));
  }
  for (const api::SearchOrder order : {api::SearchOrder::oldest, api::SearchOrder::newest}) {
    std::int64_t lines = 0;
    for (const std::string& piece : export_pieces({.order = order})) {
      EXPECT_LT(piece.size(), 9'000'000U);
      lines += std::ranges::count(piece, '\n');
    }
    EXPECT_EQ(lines, 72);
  }
}

TEST_F(ContentsTest, AnExportSaysThatItIsIncompleteOnlyIfTheLimitCutsIt) {
  write(first_, {"a", "b"});
  EXPECT_THAT(export_pieces({.limit = 2}).back(), Not(HasSubstr("incomplete")));
  EXPECT_THAT(export_pieces({.limit = 1}).back(),
              testing::EndsWith(R"({"incomplete":true,"error":"more records match than the limit of 1"})"
                                "\n"));
}

}  // namespace
}  // namespace cordwood::inspector::contents_test
