#include <filesystem>
#include <fstream>
#include <ranges>

#include "cordwood/store_testing.h"
#include "record/batch.h"

namespace cordwood::embedding::log_test {
namespace {

static_assert(std::ranges::input_range<Reader>);

using LogTest = StoreFixture;
constexpr std::string_view kFirstSegment = "/notes-0/00000000000000000000.log";

std::vector<Record> records_of(Reader reader) {
  std::vector<Record> records;
  for (const Result<Record>& record : reader) records.push_back(record.value());
  return records;
}

TEST_F(LogTest, ReturnsEveryFieldUnchangedWithEveryCodec) {
  const Store store = open_store();
  const std::string binary("\0\xff\n", 3);
  const std::vector<RecordHeader> headers{{"h", binary}, {"h", std::nullopt}, {"", ""}};
  for (const Compression codec :
       {Compression::none, Compression::gzip, Compression::snappy, Compression::lz4, Compression::zstd}) {
    const std::string topic = fmt::format("codec{}", std::to_underlying(codec));
    const Log log = store.open_log(topic).value();
    ASSERT_TRUE(log.append_batch({{.key = binary, .value = "", .headers = headers, .timestamp = TimestampMs{20}},
                                  {.key = "", .timestamp = TimestampMs{10}},
                                  {.value = binary, .timestamp = kNoTimestamp}},
                                 codec));
    EXPECT_EQ(records_of(log.read()), (std::vector<Record>{{Offset{0}, TimestampMs{20}, binary, "", headers},
                                                           {Offset{1}, TimestampMs{10}, "", std::nullopt, {}},
                                                           {Offset{2}, kNoTimestamp, std::nullopt, binary, {}}}));
    std::ifstream segment(fmt::format("{}/{}-0/00000000000000000000.log", directory_, topic));
    EXPECT_EQ(segment.seekg(record::kAttributes + 1).get(), std::to_underlying(codec));
  }
}

TEST_F(LogTest, AppliesTheTopicsCompressionAndTimestampType) {
  const Log log = open_store()
                      .open_log("notes", {{"compression.type", "zstd"}, {"message.timestamp.type", "LogAppendTime"}})
                      .value();
  const std::string large(100'000, 'x');
  const TimestampMs before = SystemClock().now();
  ASSERT_TRUE(log.append({.value = large, .timestamp = TimestampMs{5}}));
  EXPECT_LT(std::filesystem::file_size(directory_ + std::string(kFirstSegment)), 1000U);
  const Record record = records_of(log.read()).at(0);
  EXPECT_EQ(record.value, large);
  EXPECT_GE(record.timestamp, before);
}

TEST_F(LogTest, RejectsAWholeBatchForOneBadRecord) {
  const Log log = open_store().open_log("notes").value();
  EXPECT_TRUE(
      fails_with(log.append_batch({{.value = "a"}, {.timestamp = TimestampMs{-2}}}), Errc::invalid, "record 1"));
  EXPECT_TRUE(
      fails_with(log.append_batch({{.value = "a"}, {.timestamp = TimestampMs{INT64_MAX}}}), Errc::invalid, "record 1"));
  EXPECT_EQ(log.append_batch({}).value(), Offset{0});
  EXPECT_EQ(log.end_offset(), Offset{0});
}

TEST_F(LogTest, StartsAtAnOffsetOrATime) {
  const Log log = open_store().open_log("notes").value();
  ASSERT_TRUE(log.append_batch({{.value = "a", .timestamp = TimestampMs{10}},
                                {.value = "b", .timestamp = TimestampMs{30}},
                                {.value = "c", .timestamp = TimestampMs{20}}},
                               Compression::lz4));
  EXPECT_EQ(lines_of(log.read_from(Offset{2})), Lines{"2 c"});
  EXPECT_EQ(lines_of(log.read_from(Offset{3})), Lines{});
  EXPECT_EQ(lines_of(log.read_from(Offset{4})), Lines{to_string(Errc::out_of_range)});
  EXPECT_EQ(lines_of(log.read_from(Offset{-1})), Lines{to_string(Errc::out_of_range)});
  EXPECT_EQ(lines_of(log.read_since(TimestampMs{-5})), (Lines{"0 a", "1 b", "2 c"}));
  EXPECT_EQ(lines_of(log.read_since(TimestampMs{11})), (Lines{"1 b", "2 c"}));
  EXPECT_EQ(log.read_since(TimestampMs{31}).position(), Offset{3});
}

TEST_F(LogTest, ALoopEndsWhereTheLogDidAndTheNextOneContinues) {
  const Log log = open_store().open_log("notes").value();
  Reader reader = log.read();
  EXPECT_EQ(lines_of(reader), Lines{});
  ASSERT_TRUE(log.append_batch({{.value = "a"}, {.value = "b"}}));
  for (const Result<Record>& record : reader) ASSERT_TRUE(log.append({.value = *record->value + "2"}));
  EXPECT_EQ(reader.position(), Offset{2});
  EXPECT_EQ(lines_of(reader), (Lines{"2 a2", "3 b2"}));

  Reader interrupted = log.read();
  EXPECT_EQ((*interrupted.begin())->value, "a");
  EXPECT_EQ(interrupted.position(), Offset{1});
  EXPECT_EQ(lines_of(interrupted), (Lines{"1 b", "2 a2", "3 b2"}));
}

TEST_F(LogTest, ReadsAcrossChunksAndSegments) {
  const Log log =
      open_store().open_log("notes", {{"segment.bytes", "2500000"}, {"max.message.bytes", "3000000"}}).value();
  const std::vector<std::size_t> sizes{600'000, 600'000, 1, 1'200'000, 2'000'000, 1};
  for (const std::size_t size : sizes) ASSERT_TRUE(log.append({.value = std::string(size, 'x')}));
  EXPECT_TRUE(fails_with(log.append({.value = std::string(2'600'000, 'x')}), Errc::limit, "segment.bytes"));
  std::vector<std::size_t> found;
  for (const Result<Record>& record : log.read()) found.push_back(record->value->size());
  EXPECT_EQ(found, sizes);
}

// Each case is a byte of the second of three batches, and the value that it is given.
class CorruptLogTest : public StoreFixture, public ::testing::WithParamInterface<std::pair<std::size_t, char>> {};

TEST_P(CorruptLogTest, ReportsTheBatchInsteadOfSkippingIt) {
  const Log log = open_store().open_log("notes").value();
  for (const char* value : {"a", "b", "c"}) ASSERT_TRUE(log.append({.value = value}));
  const std::string path = directory_ + std::string(kFirstSegment);
  const auto position = static_cast<std::streamoff>(std::filesystem::file_size(path) / 3 + GetParam().first);
  std::fstream(path).seekp(position).put(GetParam().second);

  Reader reader = log.read();
  EXPECT_EQ(lines_of(reader), (Lines{"0 a", "corrupt"}));
  EXPECT_TRUE(fails_with(*reader.begin(), Errc::corrupt, "notes-0 is corrupt at offset 1"));
  EXPECT_EQ(reader.position(), Offset{1});
}

INSTANTIATE_TEST_SUITE_P(Fields, CorruptLogTest,
                         ::testing::Values(std::pair(record::kHeaderSize + 6, 'X'),
                                           std::pair(record::kBatchLength + 1, '\1'),
                                           std::pair(record::kBaseOffset + 1, '\1'),
                                           std::pair(record::kBaseOffset + 7, '\0')));

}  // namespace
}  // namespace cordwood::embedding::log_test
