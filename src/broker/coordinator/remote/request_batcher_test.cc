// RequestBatcher and BrokerClient on one thread, with connections whose requests the test responds to.
#include "broker/coordinator/remote/request_batcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <string>

#include "protocol/messages/write_txn_markers.h"

namespace cordwood::broker::coordinator::request_batcher_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

struct SentRequest {
  const void* connection = nullptr;
  std::int16_t api_key = 0;
  std::int16_t version = 0;
  protocol::ClientConnection::Done done;
};

struct RecordingConnection final : protocol::ClientConnection {
  explicit RecordingConnection(std::deque<SentRequest>& requests) : sent(requests) {}
  ~RecordingConnection() override {
    std::erase_if(sent, [this](const SentRequest& request) { return request.connection == this; });
  }
  void send(std::int16_t api_key, std::int16_t version, protocol::Payload, DurationMs, Done done) override {
    sent.push_back({this, api_key, version, std::move(done)});
  }
  std::deque<SentRequest>& sent;
};

struct RecordingLoop final : protocol::ClientLoop {
  explicit RecordingLoop(const Clock& clock) : executor(clock) {}
  void post(std::function<void()> function) override { executor.post(std::move(function)); }
  TimerId schedule(MonotonicNs at, std::function<void()> function) override {
    return executor.schedule(at, std::move(function));
  }
  void cancel(TimerId id) override { executor.cancel(id); }
  void stop() override {}
  std::unique_ptr<protocol::ClientConnection> connect(protocol::NodeAddress, std::string) override {
    ++connections_opened;
    return std::make_unique<RecordingConnection>(sent);
  }

  ManualExecutor executor;
  std::deque<SentRequest> sent;
  int connections_opened = 0;
};

// Each finished request adds one line to `log`: the keys of its items, and "ok" or "failed".
struct KeyItem {
  using Request = protocol::WriteTxnMarkersRequest;
  using Response = protocol::WriteTxnMarkersResponse;
  static constexpr metadata::VersionRange kVersions{1, 2};

  std::int64_t key() const { return id; }
  void add_to(Request& request) const { request.markers.emplace_back().producer_id = id; }
  static void complete(std::vector<KeyItem>& items, const Response* response) {
    if (items.empty()) return;
    std::string line;
    for (const KeyItem& item : items) line += std::to_string(item.id) + " ";
    items.front().log->push_back(line + (response != nullptr ? "ok" : "failed"));
  }

  std::int64_t id = 0;
  std::vector<std::string>* log = nullptr;
};

class RequestBatcherTest : public testing::Test {
 public:
  static constexpr NodeId kPeer{2};

  RequestBatcherTest() {
    image->brokers[kPeer] = {.id = kPeer, .epoch = 1, .endpoints = {{"INTERNAL", "peer", 9092}}, .fenced = false};
  }

  // Runs the loop, and responds to ApiVersions.
  void run() {
    loop.executor.run_ready();
    const auto asks_for_versions = [](const SentRequest& request) {
      return request.api_key == protocol::ApiVersionsRequest::kApiKey;
    };
    for (auto at = loop.sent.begin(); (at = std::ranges::find_if(loop.sent, asks_for_versions)) != loop.sent.end();) {
      respond_with(at, protocol::ApiVersionsResponse{.api_keys = {{KeyItem::Request::kApiKey, 1, peer_max_version}}});
    }
  }
  void add(std::initializer_list<std::int64_t> ids) {
    for (const std::int64_t id : ids) batcher.add(kPeer, {id, &finished});
    run();
  }
  void respond(std::ptrdiff_t index) {
    respond_with(loop.sent.begin() + index, KeyItem::Response{});
    run();
  }

  template <class Response>
  void respond_with(const std::deque<SentRequest>::iterator& at, const Response& response) {
    const SentRequest request = std::move(*at);
    loop.sent.erase(at);
    protocol::Encoder encoder(Response::form(request.version));
    encode(response, encoder, request.version);
    const ByteVector bytes = encoder.take_bytes();
    request.done(protocol::ResponseBody{nullptr, bytes});
  }

  std::int16_t peer_max_version = 2;
  std::vector<std::string> finished;
  ManualClock clock;
  MemoryLogger logger;
  RecordingLoop loop{clock};
  const std::shared_ptr<metadata::Image> image = std::make_shared<metadata::Image>();
  BrokerClient client{loop, logger, {"test", "INTERNAL", DurationMs{30'000}, [this] { return image; }}};
  RequestBatcher<KeyItem> batcher{loop, clock, client};
};

TEST_F(RequestBatcherTest, CombinesItemsButNeverTwoWithTheSameKey) {
  add({1, 2, 1, 3});
  ASSERT_EQ(loop.sent.size(), 2U);
  respond(0);
  respond(0);
  EXPECT_THAT(finished, ElementsAre("1 2 3 ok", "1 ok"));
}

TEST_F(RequestBatcherTest, ReusesAnIdleConnection) {
  add({1});
  respond(0);
  add({2});
  respond(0);
  EXPECT_THAT(finished, ElementsAre("1 ok", "2 ok"));
  EXPECT_EQ(loop.connections_opened, 1);
}

TEST_F(RequestBatcherTest, ItemsJoinTheNextRequestWhileManyAreInFlight) {
  for (const std::int64_t id : {1, 2, 3, 4, 5, 6}) add({id});
  ASSERT_EQ(loop.sent.size(), 4U);
  respond(3);
  respond(3);
  EXPECT_THAT(finished, ElementsAre("4 ok", "5 6 ok"));
}

TEST_F(RequestBatcherTest, StalledRequestsDoNotHoldUpLaterOnes) {
  for (const std::int64_t id : {1, 2, 3, 4, 5}) add({id});
  clock.advance(RequestBatcher<KeyItem>::kSlowRequestAge);
  run();
  ASSERT_EQ(loop.sent.size(), 5U);
  respond(4);
  EXPECT_THAT(finished, ElementsAre("5 ok"));
}

TEST_F(RequestBatcherTest, ADelayedItemDoesNotHoldUpOthers) {
  batcher.add(kPeer, {1, &finished}, clock.monotonic() + to_ns(DurationMs{20}));
  add({2});
  respond(0);
  EXPECT_THAT(loop.sent, IsEmpty());
  clock.advance(DurationMs{20});
  run();
  respond(0);
  EXPECT_THAT(finished, ElementsAre("2 ok", "1 ok"));
}

TEST_F(RequestBatcherTest, NegotiatesVersionsAgainWhenABrokerIsReplaced) {
  add({1});
  EXPECT_EQ(loop.sent.at(0).version, 2);
  respond(0);
  peer_max_version = 1;
  image->brokers[kPeer].epoch = 2;
  add({2});
  EXPECT_EQ(loop.sent.at(0).version, 1);
}

TEST_F(RequestBatcherTest, FailsWithoutACommonVersion) {
  peer_max_version = 0;
  add({1});
  EXPECT_THAT(finished, ElementsAre("1 failed"));
}

TEST_F(RequestBatcherTest, RequestsToAFencedBrokerFailAtOnce) {
  add({1});
  client.drop_departed_brokers();
  EXPECT_THAT(finished, IsEmpty());
  image->brokers[kPeer].fenced = true;
  client.drop_departed_brokers();
  add({2});
  EXPECT_THAT(finished, ElementsAre("1 failed", "2 failed"));
  EXPECT_THAT(loop.sent, IsEmpty());
}

TEST_F(RequestBatcherTest, StoppingFailsEveryItemOnce) {
  add({1});
  batcher.add(kPeer, {2, &finished});
  client.close();
  batcher.stop();
  batcher.add(kPeer, {3, &finished});
  EXPECT_THAT(finished, ElementsAre("1 failed", "2 failed", "3 failed"));
}

}  // namespace
}  // namespace cordwood::broker::coordinator::request_batcher_test
