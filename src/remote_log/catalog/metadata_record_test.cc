#include "remote_log/catalog/metadata_record.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "protocol/message_bytes_testing.h"
#include "remote_log/catalog/catalog.h"

namespace cordwood::remote_log::metadata_record_test {
namespace {

// Kafka 4.4.0 wrote these two values for offsets 601 to 800 of a-0.
constexpr std::string_view kStarted =
    "010000 0261 c8d250f7c66d4af1926b477d74f8d6e0 00000000 00 ef9b9c2de11f45cd8991930128efd8c5 00"
    "0000000000000259 0000000000000320 00000001 000001a2c40bcab7 000001a2c6317565"
    "02 00000000 0000000000000259 00 000f4f9f 00 00 01000101";
constexpr std::string_view kFinished =
    "010100 0261 c8d250f7c66d4af1926b477d74f8d6e0 00000000 00 ef9b9c2de11f45cd8991930128efd8c5 00"
    "00000001 000001a2c6318443 00 01 00";

ByteVector bytes_of(std::string_view hex) {
  return *protocol::from_hex(hex);
}

RemoteSegment kafka_segment() {
  return {.partition = {*Uuid::parse("yNJQ98ZtSvGSa0d9dPjW4A"), {"a", {0}}},
          .id = {0xef9b9c2de11f45cd, 0x8991930128efd8c5},
          .base_offset = {601},
          .last_offset = {800},
          .size = {1'003'423},
          .max_timestamp = {0x1a2c40bcab7},
          .epochs = {{{0}, {601}}},
          .txn_index_empty = true,
          .broker = {1},
          .event_time = {0x1a2c6317565}};
}

TEST(RemoteMetadataRecord, HasKafkasBytes) {
  const SegmentUpdate update = update_of(kafka_segment(), SegmentState::copy_finished, {1}, {0x1a2c6318443});
  EXPECT_EQ(encode_record(kafka_segment()), bytes_of(kStarted));
  EXPECT_EQ(encode_record(update), bytes_of(kFinished));
  EXPECT_TRUE(*decode_record(bytes_of(kStarted)) == MetadataRecord(kafka_segment()));
  EXPECT_TRUE(*decode_record(bytes_of(kFinished)) == MetadataRecord(update));
}

TEST(RemoteMetadataRecord, TheTransactionIndexChecksumIsOneTaggedFieldThatARewrittenCatalogKeeps) {
  RemoteSegment segment = kafka_segment();
  segment.txn_index_empty = false;
  segment.txn_index_crc = txn_index_crc_of(to_vector(as_bytes("123456789")));
  const std::string untagged(kStarted.substr(0, kStarted.rfind(' ')));
  const ByteVector value = bytes_of(untagged + "01 904e 08 00000000e3069283");
  EXPECT_EQ(encode_record(segment), value);
  Catalog catalog;
  catalog.apply(*decode_record(value));
  EXPECT_EQ(encode_record(catalog.find(segment.partition)->segments().at(0)), value);
}

TEST(RemoteMetadataRecord, EveryTypeSurvivesARoundTrip) {
  RemoteSegment segment = kafka_segment();
  segment.epochs.push_back({{3}, {700}});
  segment.custom_metadata = bytes_of("0102");
  segment.txn_index_empty = false;
  segment.txn_index_crc = 0;
  SegmentSnapshot snapshot{segment};
  snapshot.segment.partition = {};
  const std::vector<MetadataRecord> records{
      segment, update_of(segment, SegmentState::delete_started, {2}, {5}),
      PartitionDeletion{segment.partition, PartitionDeletion::State::started, {2}, {6}}, snapshot};
  for (std::size_t type = 0; type < records.size(); ++type) {
    const ByteVector value = encode_record(records[type]);
    EXPECT_EQ(value.at(1), static_cast<std::byte>(type));
    EXPECT_TRUE(*decode_record(value) == records[type]) << type;
  }
}

TEST(RemoteMetadataRecord, RejectsWhatItCannotRead) {
  const ByteVector value = bytes_of(kStarted);
  for (std::size_t size = 0; size < value.size(); ++size) {
    EXPECT_EQ(decode_record(BytesView(value).first(size)).error().code, Errc::corrupt) << size;
  }
  EXPECT_EQ(decode_record(as_bytes("hello")).error().code, Errc::corrupt);
  EXPECT_EQ(decode_record(bytes_of("010400")).error().code, Errc::unsupported);
  EXPECT_EQ(decode_record(bytes_of("010001")).error().code, Errc::unsupported);
  RemoteSegment backwards = kafka_segment();
  backwards.last_offset = {600};
  EXPECT_EQ(decode_record(encode_record(backwards)).error().code, Errc::corrupt);
  EXPECT_EQ(decode_record(encode_record(update_of(backwards, SegmentState{4}, {1}, {1}))).error().code, Errc::corrupt);
}

TEST(RemoteMetadataRecord, GoesToKafkasPartition) {
  EXPECT_EQ(metadata_partition_of(kafka_segment().partition, 5), PartitionId{4});
}

TEST(RemoteCatalog, SkipsUpdatesWhoseSegmentWasLostToRetention) {
  Catalog catalog;
  EXPECT_FALSE(catalog.apply(*decode_record(bytes_of(kFinished))));
  EXPECT_TRUE(catalog.partitions().empty());
}

TEST(RemoteCatalog, ForgetsAPartitionWhoseDeletionHasFinished) {
  Catalog catalog;
  const TopicIdPartition partition = kafka_segment().partition;
  catalog.apply(kafka_segment());
  catalog.apply(PartitionDeletion{partition, PartitionDeletion::State::started});
  ASSERT_NE(catalog.find(partition), nullptr);
  catalog.apply(PartitionDeletion{partition, PartitionDeletion::State::finished});
  EXPECT_EQ(catalog.find(partition), nullptr);
}

}  // namespace
}  // namespace cordwood::remote_log::metadata_record_test
