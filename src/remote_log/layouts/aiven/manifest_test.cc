#include "remote_log/layouts/aiven/manifest.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/text/base64.h"
#include "remote_log/layouts/aiven/chunk_codec.h"
#include "remote_log/layouts/aiven/chunk_sizes.h"
#include "remote_log/layouts/aiven/custom_metadata.h"

namespace cordwood::remote_log::aiven::manifest_test {

using namespace std::string_view_literals;
using testing::ElementsAre;
using testing::HasSubstr;

// Aiven's plugin 1.0.0 wrote these two.
constexpr std::string_view kPluginManifest =
    R"({"version":"1","chunkIndex":{"type":"fixed","originalChunkSize":262144,"originalFileSize":1003459,)"
    R"("transformedChunkSize":262144,"finalTransformedChunkSize":217027},)"
    R"("segmentIndexes":{"offset":{"position":0,"size":152},"timestamp":{"position":152,"size":228},)"
    R"("producerSnapshot":{"position":380,"size":102},"leaderEpoch":{"position":482,"size":8},"transaction":null},)"
    R"("compression":false,"remoteLogSegmentMetadata":{"remoteLogSegmentId":{"topicIdPartition":{)"
    R"("topicId":"yNJQ98ZtSvGSa0d9dPjW4A","topicPartition":{"topic":"a","partition":0}},)"
    R"("id":"W3wFjIgGQ8Cx7ZOtDBeoUQ"},"startOffset":401,"endOffset":600,"maxTimestampMs":1798585417027,"brokerId":1,)"
    R"("eventTimestampMs":1798621456047,"segmentLeaderEpochs":{"0":401},"txnIdxEmpty":true}})";
constexpr std::string_view kPluginChunkSizes = "KLUv/SAQgQAAAAAABAAEACsBAAAAAANPyw==";

std::string replaced(std::string_view original, std::string_view part, std::string_view replacement) {
  std::string text(original);
  return text.replace(text.find(part), part.size(), replacement);
}

std::string framed(std::string_view content) {
  ByteVector frame;
  ChunkCodec(Compressed::yes, nullptr).encode(as_bytes(content), frame).value();
  return to_base64(frame);
}

TEST(Manifest, IsWrittenByteForByteAsThePluginWritesIt) {
  const Manifest manifest = parse_manifest(kPluginManifest).value();
  EXPECT_EQ(manifest.chunk_count(), 4);
  EXPECT_EQ(manifest.indexes.at(Companion::producer_snapshot), (IndexRange{{380}, {102}}));
  const RemoteSegment segment{.partition = {*Uuid::parse("yNJQ98ZtSvGSa0d9dPjW4A"), {"a", {0}}},
                              .id = *Uuid::parse("W3wFjIgGQ8Cx7ZOtDBeoUQ"),
                              .base_offset = {401},
                              .last_offset = {600},
                              .max_timestamp = {1798585417027},
                              .epochs = {{{0}, {401}}},
                              .txn_index_empty = true,
                              .broker = {1},
                              .event_time = {1798621456047}};
  EXPECT_EQ(write_manifest(manifest, segment).value(), kPluginManifest);
}

TEST(Manifest, ACorruptMemberIsNamed) {
  const struct {
    std::string_view part, replacement, message;
  } cases[] = {
      {R"("version":"1")", R"("version":"2")", "version must be"},
      {R"("compression":false)", R"("compression":false,"new":1)", "\"new\" is unknown"},
      {R"("compression":false)", R"("compression":"no")", "compression must be true or false"},
      {R"("compression":false)", R"("compression":true)", "chunkIndex.type must be \"variable\""},
      {R"("originalChunkSize":262144)", R"("originalChunkSize":0)", "chunkIndex.originalChunkSize"},
      {"1003459", "-1", "chunkIndex.originalFileSize"},
      {"1003459", "99999999999999999999", "chunkIndex.originalFileSize"},
      {"217027", "217028", "chunkIndex.finalTransformedChunkSize must be 217027"},
      {R"("size":228)", R"("size":2000000000)", "segmentIndexes.timestamp.size"},
      {R"({"position":482,"size":8})", "null", "segmentIndexes.leaderEpoch.position"},
      {R"(,"transaction":null)", "", "segmentIndexes.transaction"},
      {R"("compression")", R"("encryption":{"dataKey":"AAAA","aad":"AAAA"},"compression")", "encryption.dataKey"},
      {R"("compression")", R"("encryption":{"dataKey":"k:AAAA","aad":"AAAA"},"compression")", "must be 262172"},
      {"true}}", "true}", "not a JSON object"},
  };
  for (const auto& each : cases) {
    const Result<Manifest> manifest = parse_manifest(replaced(kPluginManifest, each.part, each.replacement));
    ASSERT_FALSE(manifest) << each.replacement;
    EXPECT_EQ(manifest.error().code, Errc::corrupt);
    EXPECT_THAT(manifest.error().what, HasSubstr(std::string(each.message)));
  }
  EXPECT_FALSE(parse_manifest(std::string(1'000'000, '[')));
}

TEST(Manifest, ACompressedChunkCannotClaimAnySize) {
  Manifest manifest = parse_manifest(kPluginManifest).value();
  manifest.compressed_sizes = {100, 200, 300, 400};
  EXPECT_EQ(parse_manifest(write_manifest(manifest, {}).value()).value(), manifest);
  for (const std::int32_t size : {0, INT32_MAX}) {
    manifest.compressed_sizes[1] = size;
    EXPECT_THAT(parse_manifest(write_manifest(manifest, {}).value()).error().what, HasSubstr("size for chunk 1"));
  }
}

TEST(ChunkSizes, AreEncodedAsThePluginEncodesThem) {
  const std::vector<std::int32_t> sizes = decode_chunk_sizes(kPluginChunkSizes, 4).value();
  EXPECT_THAT(sizes, ElementsAre(262187, 262187, 262187, 217035));
  EXPECT_EQ(encode_chunk_sizes(sizes).value(), kPluginChunkSizes);
  EXPECT_EQ(encode_chunk_sizes(std::vector{7}).value(), framed("\0\0\0\1\0\0\0\7"sv));
  for (const std::int32_t spread : {255, 256, 65'536, 16'777'216}) {
    const std::vector<std::int32_t> wide = {9 + spread, 9, 1};
    EXPECT_EQ(decode_chunk_sizes(encode_chunk_sizes(wide).value(), 3).value(), wide);
  }
}

TEST(ChunkSizes, ACorruptOrOversizedListSizesNoBuffer) {
  EXPECT_FALSE(decode_chunk_sizes(kPluginChunkSizes, 5));
  EXPECT_FALSE(decode_chunk_sizes("not Base64", 1));
  EXPECT_FALSE(decode_chunk_sizes("AAAA", 1));
  EXPECT_FALSE(decode_chunk_sizes(framed("\0\0\0\0"sv), 0));
  EXPECT_FALSE(decode_chunk_sizes(framed("\x7f\xff\xff\xff\0\0\0\1\0\0\0\0\1"sv), INT32_MAX));
  EXPECT_FALSE(decode_chunk_sizes(framed("\0\0\0\2\x7f\xff\xff\xff\1\1\0\0\0\1"sv), 2));
  // The frame's header claims a terabyte.
  EXPECT_THAT(decode_chunk_sizes(to_base64(as_bytes("\x28\xb5\x2f\xfd\xe0\0\0\0\0\0\1\0\0\1\0\0"sv)), 1).error().what,
              HasSubstr("at most"));
}

TEST(CustomMetadata, IsASectionOfTaggedFields) {
  constexpr std::string_view kBytes = "\3\0\2\xd8\4\1\3\3p/\2\2\2k"sv;
  const CustomMetadata metadata{300, "p/", "k"};
  EXPECT_EQ(encode_custom_metadata(metadata), to_vector(as_bytes(kBytes)));
  EXPECT_EQ(decode_custom_metadata(as_bytes(kBytes)).value(), metadata);
  EXPECT_EQ(encode_custom_metadata({}), std::nullopt);
  EXPECT_EQ(decode_custom_metadata(as_bytes("\1\x09\1x"sv)).value(), CustomMetadata{});
  for (std::size_t size = 1; size < kBytes.size(); ++size) {
    EXPECT_FALSE(decode_custom_metadata(as_bytes(kBytes.substr(0, size)))) << size;
  }
}

}  // namespace cordwood::remote_log::aiven::manifest_test
