#include "datadir/schemas/stored_schemas.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "datadir/datadir_testing.h"
#include "record/builder.h"

namespace cordwood::offline::stored_schemas_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

constexpr const char* kSegment = "/data/_schemas-0/00000000000000000000.log";

struct Values final : decoding::SchemaRecordSink {
  void add(std::optional<BytesView>, std::optional<BytesView> value) override { seen.emplace_back(as_text(*value)); }
  void clear() override { seen.clear(); }
  std::vector<std::string> seen;
};

std::string batch_at(std::int64_t offset, std::string_view value) {
  record::BatchBuilder builder({.base_offset = Offset{offset}});
  builder.add(TimestampMs{1}, std::nullopt, as_bytes(value));
  return std::string(as_text(builder.build()));
}

struct StoredSchemas : testing::Test {
  decoding::SchemaFeed feed_of(std::string_view directory) {
    put_file(fs, "/data/t-0/00000000000000000000.log", "");
    return stored_schemas_feed(fs, open_data_directory(fs, directory).value(), "_schemas");
  }
  io::MemFileSystem fs;
  Values values;
};

TEST_F(StoredSchemas, FindsATopicThatAppearsLaterAndDeliversEachRecordOnce) {
  const decoding::SchemaFeed feed = feed_of("/data/t-0");
  EXPECT_EQ(feed(values).error().code, Errc::not_found);
  put_file(fs, kSegment, batch_at(0, "a"));
  EXPECT_TRUE(feed(values));
  put_file(fs, kSegment, batch_at(0, "a") + batch_at(1, "b"));
  EXPECT_TRUE(feed(values));
  EXPECT_THAT(values.seen, ElementsAre("a", "b"));
}

TEST_F(StoredSchemas, ReadsPastCorruptionAndReportsItEveryTime) {
  std::string corrupt = batch_at(1, "b");
  corrupt.back() ^= 1;
  put_file(fs, kSegment, batch_at(0, "a") + corrupt + batch_at(2, "c"));
  const decoding::SchemaFeed feed = feed_of("/data");
  EXPECT_THAT(feed(values).error().what, HasSubstr(std::string(kSegment) + " is corrupt at position"));
  EXPECT_THAT(values.seen, ElementsAre("a", "c"));
  EXPECT_EQ(feed(values).error().code, Errc::corrupt);
}

TEST_F(StoredSchemas, StartsAgainWhenTheTopicIsReplaced) {
  put_file(fs, kSegment, batch_at(0, "old"));
  const decoding::SchemaFeed feed = feed_of("/data");
  EXPECT_TRUE(feed(values));
  put_file(fs, kSegment, batch_at(0, "new"));
  put_file(fs, "/data/_schemas-0/partition.metadata", "version: 0\ntopic_id: Q29yZHdvb2RUZXN0MDAwMQ");
  EXPECT_TRUE(feed(values));
  EXPECT_THAT(values.seen, ElementsAre("new"));
}

}  // namespace
}  // namespace cordwood::offline::stored_schemas_test
