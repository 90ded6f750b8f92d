#include "broker/share_state/records.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "base/source_path_testing.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::broker::share_state::records_test {
namespace {

Record record_of(Change change) {
  const Key key{"g-share", *Uuid::parse("iHTAF8SITeeEYAaTyijTZg"), PartitionId{0}};
  return {"g-share:iHTAF8SITeeEYAaTyijTZg:0", key, std::move(change)};
}

PartitionState busy_state(std::int32_t state_epoch) {
  return {state_epoch, 4, Offset{10}, 3, {{Offset{11}, Offset{13}, DeliveryState::acknowledged, 1}}};
}

TEST(ShareStateRecords, KafkasSnapshotDecodesAndEncodesToTheSameBytes) {
  std::stringstream file;
  file << std::ifstream(source_path("tests/golden/kafka-4.4.0/share-group-state/data/__share_group_state-0/"
                                    "00000000000000000000.log"))
              .rdbuf();
  const std::string bytes = file.str();
  const TimestampMs time{1'795'991'652'014};
  const Record expected = record_of(Snapshot{0, {.state_epoch = 2, .leader_epoch = 0}, time, time});
  int count = 0;
  const auto check = [&](const record::RecordView& stored) {
    ++count;
    EXPECT_EQ(decode_record(*stored.key, stored.value).value(), expected);
    const EncodedRecord encoded = encode_record(expected);
    EXPECT_EQ(as_text(encoded.key), as_text(*stored.key));
    EXPECT_EQ(as_text(*encoded.value), as_text(*stored.value));
    return record::Walk::go_on;
  };
  EXPECT_TRUE(record::for_each_record(record::BatchView::parse(as_bytes(bytes)).value(), check));
  EXPECT_EQ(count, 1);
}

TEST(ShareStateRecords, EveryTypeSurvivesEncodingAndNoTruncationDecodes) {
  for (const Change& change : {Change(Snapshot{7, busy_state(2), TimestampMs{5}, TimestampMs{6}}),
                               Change(Update{7, busy_state(0)}), Change(Tombstone{})}) {
    const EncodedRecord encoded = encode_record(record_of(change));
    EXPECT_EQ(decode_record(encoded.key, encoded.value).value(), record_of(change));
    for (std::size_t size = 0; size < encoded.key.size(); ++size) {
      EXPECT_FALSE(decode_record(BytesView(encoded.key).first(size), encoded.value)) << size;
    }
    for (std::size_t size = 0; encoded.value && size < encoded.value->size(); ++size) {
      EXPECT_FALSE(decode_record(encoded.key, BytesView(*encoded.value).first(size))) << size;
    }
  }
}

TEST(ShareStateRecords, UnknownTypesAndVersionsAreReported) {
  const EncodedRecord update = encode_record(record_of(Update{}));
  EXPECT_EQ(decode_record(update.key, std::nullopt).error().code, Errc::corrupt);
  EncodedRecord newer = update;
  newer.key[0] = newer.value->front() = ByteVector::value_type{1};
  EXPECT_EQ(decode_record(newer.key, update.value).error().code, Errc::unsupported);
  EXPECT_EQ(decode_record(update.key, newer.value).error().code, Errc::unsupported);
}

}  // namespace
}  // namespace cordwood::broker::share_state::records_test
