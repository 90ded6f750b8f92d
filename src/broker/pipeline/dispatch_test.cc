// Which thread handles a request, and that docs/reference/limits.md states the limits of the code.
// tests/scenarios/test_request_limits.py tests every API at and beyond its limits.
#include <gtest/gtest.h>

#include <fstream>
#include <future>
#include <sstream>

#include "base/source_path_testing.h"
#include "broker/api/request_worker.h"
#include "broker/api/served_apis.h"
#include "broker/broker_testing.h"
#include "broker/fetch/request_lease.h"
#include "broker/replication/fetch_session.h"
#include "protocol/messages/describe_configs.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"
#include "record/validation.h"

namespace cordwood::broker::dispatch_test {
namespace {

using protocol::ErrorCode;

std::string with_commas(std::int64_t number) {
  std::string text = std::to_string(number);
  for (auto at = std::ssize(text) - 3; at > 0; at -= 3) text.insert(static_cast<std::size_t>(at), ",");
  return text;
}

std::string limits_page() {
  std::stringstream page;
  page << std::ifstream(source_path("docs/reference/limits.md")).rdbuf();
  return page.str();
}

TEST(LimitsPage, HasTheLimitsOfEveryServedApi) {
  const std::string page = limits_page();
  for (const ApiEntry& api : api_table()) {
    std::string on_loop = with_commas(api.limits.max_loop_entries);
    if (api.limits.max_loop_entries == RequestLimits::kNeverOnLoop) on_loop = "none";
    if (api.limits.max_loop_entries == RequestLimits::kAlwaysOnLoop) on_loop = "all";
    // Each row has one pair of limits, followed by the APIs that have them.
    const std::string limits = fmt::format("\n| {} | {} |", with_commas(api.limits.max_entries), on_loop);
    const std::size_t start = page.find(limits);
    ASSERT_NE(start, std::string::npos) << "docs/reference/limits.md lacks" << limits;
    const std::string row = page.substr(start, page.find('\n', start + 1) - start);
    EXPECT_TRUE(row.contains(fmt::format(" {},", api.name)) || row.ends_with(fmt::format(" {} |", api.name)))
        << "docs/reference/limits.md lacks " << api.name << " in" << row;
  }
}

TEST(LimitsPage, HasTheOtherLimits) {
  const auto mib = [](std::int64_t bytes) { return fmt::format("{} MiB", bytes / MiB); };
  const std::pair<const char*, std::string> limits[] = {
      {"Elements of one array", with_commas(protocol::kLargestArray)},
      {"Text of a request", mib(kMaxRequestTextBytes)},
      {"Text on the event loop", mib(kMaxLoopTextBytes)},
      {"Response that lists stored data", mib(kMaxResponseBytes)},
      {"Partitions of a Metadata response on the event loop", with_commas(kMaxLoopMetadataPartitions)},
      {"Topics that one Metadata request creates", with_commas(kMaxAutoCreatedTopics)},
      {"Produce data decompressed or recompressed on the event loop", mib(kMaxLoopCodecBytes)},
      {"Decompressed size of a batch that is held in one piece", mib(kMaxWholeBatchBytes)},
      {"Decompressed size of one batch", mib(kMaxDecompressedBytes)},
      {"Decompressed size of one Produce request", mib(kMaxDecompressedBytes)},
      {"Uncompressed size of a batch that the broker recompresses", mib(kMaxRecompressedBytes)},
      {"Headers of one record", with_commas(record::kMaxHeadersPerRecord)},
      {"Invalid records listed in a Produce response", with_commas(kMaxRecordErrors)},
      {"Partitions of a fetch session", with_commas(FetchSessionCache::kMaxSessionPartitions)},
      {"Memory of all fetch sessions", mib(FetchSessionCache::kMaxCacheBytes)},
  };
  const std::string page = limits_page();
  for (const auto& [subject, limit] : limits) {
    const std::string row = fmt::format("\n| {} | {} |", subject, limit);
    EXPECT_TRUE(page.contains(row)) << "docs/reference/limits.md lacks" << row;
  }
}

// Keeps the request worker busy until release(), so that a request that is done has been handled by the loop.
class BusyWorkerTest : public ::testing::Test {
 protected:
  BusyWorkerTest() {
    broker_.create_topic("t", 2);
    broker_->request_worker().post([released = released_->get_future().share()] { released.wait(); });
  }
  void release() { released_.reset(); }

  Waiting<protocol::ListOffsetsResponse> list_offsets(std::int32_t partitions, std::int64_t timestamp) {
    protocol::ListOffsetsRequest request;
    request.topics.emplace_back().name = "t";
    for (std::int32_t i = 0; i < partitions; ++i) request.topics[0].partitions.push_back({i, -1, timestamp});
    return broker_.send<protocol::ListOffsetsResponse>(request, 7, broker_.connect());
  }

  static ByteVector batch(std::size_t value_size) {
    record::BatchOptions options;
    options.compression.codec = record::Codec::zstd;
    record::BatchBuilder builder(options);
    const ByteVector value(value_size);
    builder.add(TimestampMs{1'700'000'000'000}, {}, BytesView(value));
    return builder.build();
  }

  // Sends the batches to partitions 0, 1 and so on.
  Waiting<protocol::ProduceResponse> produce(const std::vector<ByteVector>& batches) {
    protocol::ProduceRequest request;
    request.acks = 1;
    request.topic_data.emplace_back().name = "t";
    std::int32_t index = 0;
    for (const ByteVector& bytes : batches) {
      request.topic_data[0].partition_data.push_back({index++, protocol::Records{bytes, {}}});
    }
    return broker_.send<protocol::ProduceResponse>(request, 12);
  }

  TestBroker broker_;
  std::optional<std::promise<void>> released_{std::in_place};  // destroyed before the broker
};

TEST_F(BusyWorkerTest, TheLoopHandlesOnlySmallRequests) {
  auto large = list_offsets(1000, -1);
  auto search = list_offsets(1, 0);
  EXPECT_TRUE(list_offsets(999, -1).done());
  EXPECT_FALSE(large.done());
  EXPECT_FALSE(search.done());
  release();
  EXPECT_EQ(large.get()->topics.at(0).partitions.size(), 1000U);
  EXPECT_EQ(search.get()->topics.at(0).partitions.at(0).error_code, ErrorCode::NONE);
}

TEST_F(BusyWorkerTest, ARejectionDoesNotWaitForTheWorker) {
  auto rejected = list_offsets(250'000, -1);
  ASSERT_TRUE(rejected.done());
  EXPECT_EQ(rejected.get()->topics.at(0).partitions.at(0).error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_TRUE(
      broker_.logger().contains("The ListOffsets request was rejected because it has more than 250000 entries"));
}

TEST_F(BusyWorkerTest, AProduceThatMovesToTheWorkerKeepsItsPlaceInTheOrder) {
  auto earlier = produce({batch(10), batch(10)});
  auto large = produce({batch(10), batch(kMaxLoopCodecBytes)});
  EXPECT_TRUE(earlier.done());
  EXPECT_FALSE(large.done());
  release();
  const auto response = large.get();
  ASSERT_EQ(response->responses.at(0).partition_responses.size(), 2U);
  for (const auto& partition : response->responses[0].partition_responses) {
    EXPECT_EQ(partition.error_code, ErrorCode::NONE);
    EXPECT_EQ(partition.base_offset, 1);
    EXPECT_EQ(broker_->partitions().find("t", PartitionId{partition.index})->log()->high_watermark(), Offset{2});
  }
}

TEST(RequestWorker, ARequestAfterTheStopClosesItsConnection) {
  TestBroker broker;
  broker->request_worker().stop();
  auto waiting = broker.send<protocol::DescribeConfigsResponse>(protocol::DescribeConfigsRequest{}, 4);
  EXPECT_EQ(waiting.outcome().kind, TestOutcome::Kind::closed);
}

TEST(FetchRequestLease, KeepsTheVectorsOfUsualRequestsOnly) {
  take_fetch_request()->topics.assign(1, {.partitions = std::vector<protocol::FetchRequest::Partition>(1000)});
  ASSERT_EQ(take_fetch_request()->topics.size(), 1U);
  take_fetch_request()->topics[0].partitions.reserve(100'000);
  EXPECT_EQ(take_fetch_request()->topics.capacity(), 0U);
}

}  // namespace
}  // namespace cordwood::broker::dispatch_test
