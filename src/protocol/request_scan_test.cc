#include "protocol/request_scan.h"

#include <gtest/gtest.h>

#include "protocol/message_bytes_testing.h"
#include "protocol/messages/random_messages_testing.h"

namespace cordwood::protocol::request_scan_test {
namespace {

constexpr RequestSize kUnlimited{INT64_MAX, INT64_MAX};

// A scan that lost its place would let an oversized request through to the decoder.
TEST(RequestScan, EndsWhereTheDecoderEndsForEveryRequestAndVersion) {
  SeededRandom random(17);
  for_each_request([&]<class Request>() {
    for (std::int16_t version = Request::kMinVersion; version <= Request::kMaxVersion; ++version) {
      SCOPED_TRACE(fmt::format("{} v{}", Request::kName, version));
      for (int round = 0; round < 10; ++round) {
        Request request;
        randomize(request, random, version);
        const ByteVector bytes = bytes_of(request, version);
        ASSERT_TRUE(scan_request(Request::kApiKey, version, bytes, kUnlimited).is_well_formed);
        if (bytes.empty()) continue;
        const BytesView shortened = BytesView(bytes).first(bytes.size() - 1);
        ASSERT_FALSE(scan_request(Request::kApiKey, version, shortened, kUnlimited).is_well_formed);

        ByteVector altered = bytes;
        altered[random.below(altered.size())] = static_cast<std::byte>(random.next());
        if (!read_whole(request, altered, version)) continue;
        ASSERT_TRUE(scan_request(Request::kApiKey, version, altered, kUnlimited).is_well_formed) << hex_of(altered);
      }
    }
  });
}

ByteVector two_topics() {
  ElectLeadersRequest request;
  request.topic_partitions.emplace().push_back({"orders", {7, 8, 9}});
  request.topic_partitions->push_back({"ab", {1}});
  return bytes_of(request, 2);
}

TEST(RequestScan, CountsNestedEntriesAndRepeatsTheirNames) {
  const ByteVector bytes = two_topics();
  const RequestScan scan = scan_request(ElectLeadersRequest::kApiKey, 2, bytes, kUnlimited);
  EXPECT_EQ(scan.size, (RequestSize{.entries = 6, .text_bytes = 4 * 6 + 2 * 2}));
  EXPECT_EQ(scan.first_entries[1].name, "orders");
  EXPECT_EQ(scan.first_entries[2].number, 7);
}

TEST(RequestScan, StopsAtTheFirstEntryBeyondTheLimit) {
  const ByteVector bytes = two_topics();
  EXPECT_TRUE(scan_request(ElectLeadersRequest::kApiKey, 2, bytes, {6, 28}).is_well_formed);
  EXPECT_FALSE(scan_request(ElectLeadersRequest::kApiKey, 2, bytes, {6, 27}).is_well_formed);
  EXPECT_EQ(scan_request(ElectLeadersRequest::kApiKey, 2, bytes, {2, 28}).size.entries, 3);
}

}  // namespace
}  // namespace cordwood::protocol::request_scan_test
