#include "protocol/response_summary.h"

#include <gtest/gtest.h>

#include <map>

#include "protocol/message_bytes_testing.h"
#include "protocol/messages/random_messages_testing.h"

namespace cordwood::protocol::response_summary_test {
namespace {

using Counts = std::map<ErrorCode, std::uint64_t>;

template <class Response>
Counts counts_of(const Response& response, std::int16_t version) {
  ErrorCounts counts;
  count_errors(response, version, counts);
  Counts all;
  if (counts.none() > 0) all[ErrorCode::NONE] = counts.none();
  for (const auto& [code, count] : counts.errors()) all.emplace(code, count);
  return all;
}

// `before` and `after` encode responses that differ only in their throttle time, which is 0x01020304 in `after`.
void expect_position(std::optional<std::size_t> position, ByteVector before, const ByteVector& after) {
  if (position) {
    ASSERT_LE(*position + 4, before.size());
    store_be<std::int32_t>(before, *position, 0x01020304);
  }
  EXPECT_TRUE(before == after);
}

TEST(ResponseSummary, FindsTheThrottleTimeOfEveryResponseInEveryVersion) {
  constexpr std::uint64_t kSeed = 18;
  SeededRandom random(kSeed);
  for_each_response([&]<class Response>() {
    for (std::int16_t version = Response::kMinVersion; version <= Response::kMaxVersion; ++version) {
      SCOPED_TRACE(fmt::format("{} v{}, seed {}", Response::kName, version, kSeed));
      for (int round = 0; round < 8; ++round) {
        Response response;
        randomize(response, random, version);
        const std::optional<std::size_t> position = throttle_time_position(response, version);
        ByteVector before = bytes_of(response, version);
        if constexpr (requires { response.throttle_time_ms; }) response.throttle_time_ms = 0x01020304;
        expect_position(position, std::move(before), bytes_of(response, version));
      }
    }
  });
}

TEST(ResponseSummary, CountsErrorCodesAtEveryDepth) {
  FetchResponse response;
  response.responses.resize(2);
  response.responses[0].partitions.resize(2);
  response.responses[1].partitions.resize(2);
  response.responses[0].partitions[1].error_code = ErrorCode::OFFSET_OUT_OF_RANGE;
  response.responses[1].partitions[0].error_code = ErrorCode::KAFKA_STORAGE_ERROR;
  response.responses[1].partitions[1].error_code = ErrorCode::OFFSET_OUT_OF_RANGE;
  EXPECT_EQ(counts_of(response, 12),
            (Counts{{ErrorCode::NONE, 2}, {ErrorCode::OFFSET_OUT_OF_RANGE, 2}, {ErrorCode::KAFKA_STORAGE_ERROR, 1}}));
}

TEST(ResponseSummary, CountsOnlyTheFieldsOfTheVersion) {
  FindCoordinatorResponse response;
  response.error_code = ErrorCode::COORDINATOR_NOT_AVAILABLE;
  response.coordinators.emplace_back().error_code = ErrorCode::INVALID_REQUEST;
  EXPECT_EQ(counts_of(response, 3), (Counts{{ErrorCode::COORDINATOR_NOT_AVAILABLE, 1}}));
  EXPECT_EQ(counts_of(response, 4), (Counts{{ErrorCode::INVALID_REQUEST, 1}}));
}

}  // namespace
}  // namespace cordwood::protocol::response_summary_test
