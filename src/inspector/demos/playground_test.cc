#include "inspector/demos/playground.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "inspector/demos/demos.h"

namespace cordwood::inspector::playground_test {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::Field;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

api::Playground play(std::string steps, api::PlaygroundQuery query = {}) {
  query.steps = std::move(steps);
  Result<api::Playground> playground = replay_playground(query);
  EXPECT_TRUE(playground.has_value()) << playground.error().message();
  return playground ? *std::move(playground) : api::Playground();
}

std::string rejection_of(std::string steps, api::PlaygroundQuery query = {}) {
  query.steps = std::move(steps);
  const Result<api::Playground> playground = replay_playground(query);
  if (playground) return "accepted";
  EXPECT_EQ(playground.error().code, Errc::invalid);
  return playground.error().what;
}

std::vector<api::DemoSegment> segments_of(const api::Playground& playground) {
  return playground.current.logs.at(0).segments;
}

std::vector<std::int64_t> bases_of(const api::Playground& playground) {
  std::vector<std::int64_t> bases;
  for (const api::DemoSegment& segment : segments_of(playground)) bases.push_back(segment.base);
  return bases;
}

std::string repeated(const std::string& step, int times) {
  std::string steps;
  for (int i = 0; i < times; ++i) steps += step + "\n";
  return steps;
}

void expect_cells_fill_file(const api::DemoSegment& segment) {
  std::int64_t position = 0;
  for (const api::DemoBatch& batch : segment.batches) {
    EXPECT_EQ(batch.position, position);
    position += batch.header_bytes;
    for (const api::DemoRecord& record : batch.records) {
      EXPECT_EQ(record.position, position);
      position += record.size_bytes.value_or(0);
    }
  }
  EXPECT_EQ(position + segment.torn_bytes, segment.size_bytes);
}

TEST(RecordCells, AddUpToTheFilesOfEveryDemo) {
  Demos demos;
  const api::DemoList list = *demos.list();
  for (const api::DemoRow& row : list.rows) {
    const api::Demo demo = *demos.run(row.name);
    for (const api::DemoStep& step : demo.steps) {
      SCOPED_TRACE(row.name + ": " + step.title);
      for (const api::DemoLog& log : step.logs) {
        for (const api::DemoSegment& segment : log.segments) expect_cells_fill_file(segment);
      }
    }
  }
}

TEST(RecordCells, HaveTheSizesOfTheRecordFormat) {
  // Seven bytes frame a short value. From 64 bytes on, the two length fields take two bytes each.
  const api::DemoSegment segment = segments_of(play("append count=2 batch=2 text=a b=c\nappend size=100")).at(0);
  expect_cells_fill_file(segment);
  const api::DemoRecord& second = segment.batches.at(0).records.at(1);
  EXPECT_EQ(second.value, "a b=c");
  EXPECT_EQ(second.position, 61 + 12);
  EXPECT_EQ(second.size_bytes, 12);
  EXPECT_EQ(segment.batches.at(1).records.at(0).size_bytes, 109);
}

TEST(RecordCells, HaveNoPositionInACompressedBatch) {
  for (const std::string codec : {"gzip", "snappy", "lz4", "zstd"}) {
    const api::DemoBatch batch = segments_of(play("append count=5 batch=5 codec=" + codec)).at(0).batches.at(0);
    EXPECT_EQ(batch.codec, codec);
    EXPECT_LT(batch.size_bytes, 500);
    EXPECT_EQ(batch.records.at(4).position, std::nullopt);
    EXPECT_EQ(batch.records.at(4).size_bytes, std::nullopt);
  }
}

TEST(Playground, StartsWithAnEmptyLog) {
  const api::Playground playground = play("");
  EXPECT_THAT(bases_of(playground), ElementsAre(0));
  EXPECT_THAT(playground.history, IsEmpty());
  EXPECT_FALSE(playground.previous);
}

TEST(Playground, ShowsTheStatesBeforeAndAfterTheLastStep) {
  const api::Playground playground = play("wait ms=1500\r\n\r\n  append count=5  batch=2 \r\n");
  EXPECT_THAT(playground.history, ElementsAre("advance the clock by 1.5 s", HasSubstr("append 5 records")));
  EXPECT_EQ(playground.previous->logs.at(0).log_end, 0);
  EXPECT_EQ(playground.current.logs.at(0).log_end, 5);
  EXPECT_EQ(playground.current.clock_ms - playground.starts_ms, 1500 + 3 * 1000);
}

// In the tests below, a batch with the default value of 100 bytes takes 170 bytes.
TEST(Playground, RollsBySizeByTimeAndByAFullIndex) {
  const api::Playground by_size = play("append count=7", {.segment_bytes = 510});
  EXPECT_THAT(bases_of(by_size), ElementsAre(0, 3, 6));
  EXPECT_THAT(by_size.engine_log, ElementsAre(HasSubstr("segment.bytes=510"), HasSubstr("segment.bytes=510")));
  EXPECT_THAT(bases_of(play("append count=7", {.segment_ms = 3000})), ElementsAre(0, 4));
  const api::Playground by_index = play("append count=7", {.index_interval_bytes = 0, .segment_index_bytes = 36});
  EXPECT_THAT(by_index.engine_log, Contains(HasSubstr("segment.index.bytes=36")));
}

TEST(Playground, ReportsABatchThatIsLargerThanASegment) {
  const api::Playground playground = play("append count=3", {.segment_bytes = 169});
  EXPECT_THAT(playground.current.says, HasSubstr("170 bytes was rejected with RECORD_LIST_TOO_LARGE"));
  EXPECT_EQ(playground.current.logs.at(0).log_end, 0);
}

TEST(Playground, DeletesAtTheFirstCheckAfterASegmentExpires) {
  // Offset 0 is written at 1 s. It expires after 21 s, the next check is at 30 s, and its files stay until 35 s.
  const api::PlaygroundQuery query{.retention_ms = 20'000, .file_delete_delay_ms = 5000};
  EXPECT_EQ(segments_of(play("append\nwait ms=28999", query)).at(0).state, api::SegmentState::going);
  EXPECT_EQ(segments_of(play("append\nwait ms=29000", query)).at(0).state, api::SegmentState::deleted);
  EXPECT_THAT(bases_of(play("append\nwait ms=33999", query)), ElementsAre(0, 1));
  EXPECT_THAT(bases_of(play("append\nwait ms=34000", query)), ElementsAre(1));
}

TEST(Playground, DeletesBySizeWhileRecordsAreAppended) {
  const api::Playground playground = play("append count=10", {.segment_bytes = 510, .retention_bytes = 1000});
  EXPECT_EQ(playground.current.logs.at(0).log_start, 3);
  EXPECT_THAT(playground.current.says, HasSubstr("Retention deleted 1 segment"));
}

TEST(Playground, FindsAnOffsetThroughTheIndexInSmallAndLargeSegments) {
  for (const std::int64_t count : {10, 200}) {
    const std::string steps = fmt::format("append count={} every=0\nlookup offset={}", count, count - 1);
    const api::Lookup lookup = play(steps, {.segment_bytes = 1 << 20}).current.lookup.value();
    EXPECT_EQ(lookup.position, (count - 1) * 170);
    EXPECT_THAT(lookup.steps, Contains(Field(&api::LookupStep::kind, api::LookupStepKind::offset_probe)));
    EXPECT_EQ(lookup.says.contains("realistic size"), count == 10);
  }
}

TEST(Playground, FindsTheFirstRecordAtOrAfterATime) {
  EXPECT_EQ(play("append count=20\nlookup time=14001").current.lookup.value().found_offset, 14);
}

TEST(Playground, ReportsLookupsThatFindNothing) {
  for (const char* steps : {"lookup offset=0", "lookup time=0", "append\nlookup offset=1", "append\nlookup time=1001",
                            "append\nlookup offset=9223372036854775807", "append\nwait ms=900000\nlookup offset=0"}) {
    const api::Lookup lookup = play(steps).current.lookup.value();
    EXPECT_FALSE(lookup.found) << steps;
    EXPECT_THAT(lookup.says, Not(IsEmpty())) << steps;
  }
}

TEST(Playground, RunsAtItsLimits) {
  const std::string steps = "append count=500 size=1000 every=86400000\n" + repeated("wait ms=31536000000", 99);
  const api::PlaygroundQuery smallest{.segment_ms = 1,
                                      .index_interval_bytes = 0,
                                      .segment_index_bytes = 12,
                                      .retention_ms = 0,
                                      .retention_bytes = 0,
                                      .log_retention_check_interval_ms = 1,
                                      .file_delete_delay_ms = 0};
  EXPECT_THAT(bases_of(play(steps, smallest)), ElementsAre(500));
  const api::PlaygroundQuery largest{.segment_bytes = INT32_MAX,
                                     .segment_ms = INT64_MAX,
                                     .index_interval_bytes = INT32_MAX,
                                     .segment_index_bytes = INT32_MAX,
                                     .retention_ms = INT64_MAX,
                                     .retention_bytes = INT64_MAX};
  EXPECT_THAT(bases_of(play(steps, largest)), ElementsAre(0));
}

TEST(Playground, NamesTheSettingThatIsOutOfRange) {
  EXPECT_EQ(rejection_of("", {.segment_bytes = 0}), "segment_bytes: must be 1 to 2147483647");
  EXPECT_EQ(rejection_of("", {.segment_index_bytes = 11}), "segment_index_bytes: must be 12 to 2147483647");
  EXPECT_THAT(rejection_of("", {.log_retention_check_interval_ms = 0}), HasSubstr("log_retention_check_interval_ms: "));
}

TEST(Playground, NamesTheStepAndTheArgumentThatAreWrong) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"append\nfly", "steps: step 2: \"fly\" is not append, wait or lookup"},
      {"append 3", "\"3\" is not NAME=VALUE"},
      {"append cuont=3", "no argument \"cuont\""},
      {"append count=1 count=2", "\"count\" is given twice"},
      {"append count=0", "count must be a whole number from 1 to 500"},
      {"append batch=0", "batch must be"},
      {"append size=1.5", "size must be"},
      {"append size=1 text=a", "size or text"},
      {"append text=" + std::string(10'001, 'a'), "text must be at most 10000 bytes"},
      {"append codec=zip", "codec must be"},
      {"wait", "ms must be"},
      {"wait ms=31536000001", "ms must be"},
      {"lookup", "offset or time"},
      {"lookup offset=-1", "offset must be"},
      {"lookup time=9223372036854775807", "time must be"},
      {"append count=500\nappend", "step 2: the playground takes at most 500 records"},
      {"append count=51 size=10000", "at most 500000 bytes"},
      {repeated("wait ms=1", 101), "step 101: the playground takes at most 100 steps"},
  };
  for (const auto& [steps, expected] : cases) EXPECT_THAT(rejection_of(steps), HasSubstr(expected));
}

}  // namespace
}  // namespace cordwood::inspector::playground_test
