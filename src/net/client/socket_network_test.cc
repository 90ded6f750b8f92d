#include "net/client/socket_network.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>

#include <chrono>
#include <future>

#include "net/client/socket_connection.h"
#include "net/net_testing.h"
#include "protocol/header.h"
#include "security/tls/keys_testing.h"

namespace cordwood::net::socket_network_test {
namespace {

using protocol::NodeAddress;
using protocol::ResponseBody;
using testing::HasSubstr;
using Response = std::future<Result<ResponseBody>>;

constexpr std::int16_t kFetch = 1;
constexpr std::int16_t kMetadata = 3;
constexpr std::int16_t kClassicVersion = 4;
constexpr std::int16_t kFlexibleVersion = 12;
constexpr DurationMs kLong{120'000};

// The other end, which the test drives with blocking calls.
class Peer {
 public:
  explicit Peer(std::string host = "127.0.0.1") : host_(std::move(host)) {
    const SocketAddress address = *resolve(host_, 0);
    listener_ = UniqueFd(::socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
    is_bound_ = ::bind(listener_.get(), address.raw(), address.length) == 0;
  }
  bool is_bound() const { return is_bound_; }
  NodeAddress address() const { return {host_, local_address(listener_.get()).port()}; }
  NodeAddress listen() {
    EXPECT_EQ(::listen(listener_.get(), 4), 0);
    return address();
  }
  void accept() {
    socket_ = UniqueFd(static_cast<int>(TEMP_FAILURE_RETRY(::accept(listener_.get(), nullptr, nullptr))));
  }
  void close() { socket_.reset(); }

  // Fewer bytes at the end of the stream.
  ByteVector read(std::size_t count) {
    ByteVector bytes(count);
    std::size_t filled = 0;
    while (filled < count) {
      const ssize_t got = TEMP_FAILURE_RETRY(::recv(socket_.get(), bytes.data() + filled, count - filled, 0));
      if (got <= 0) break;
      filled += static_cast<std::size_t>(got);
    }
    bytes.resize(filled);
    return bytes;
  }
  std::pair<protocol::RequestHeader, std::string> read_request() {
    const ByteVector frame = read(static_cast<std::size_t>(load_be<std::int32_t>(read(4), 0)));
    const protocol::RequestHeader header = *protocol::decode_request_header(frame);
    return {header, std::string(as_text(BytesView(frame).subspan(header.body_at)))};
  }
  std::int32_t read_id() { return read_request().first.correlation_id; }
  void write(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t sent = TEMP_FAILURE_RETRY(::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL));
      ASSERT_GT(sent, 0);
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
  }

 private:
  std::string host_;
  bool is_bound_ = false;
  UniqueFd listener_;
  UniqueFd socket_;
};

std::string prefix(std::int64_t size, std::int32_t correlation_id) {
  ByteWriter writer;
  writer.i32(static_cast<std::int32_t>(size));
  writer.i32(correlation_id);
  return std::string(as_text(writer.take()));
}

std::string response(std::int32_t correlation_id, const std::string& rest) {
  return prefix(std::ssize(rest) + 4, correlation_id) + rest;
}

std::string patterned(std::size_t size) {
  std::string text;
  for (int i = 0; text.size() < size; ++i) text += std::to_string(i) + std::string(1000, '.');
  text.resize(size);
  return text;
}

// The body, or the error message after "error: ".
std::string outcome(Response& pending) {
  const Result<ResponseBody> body = pending.get();
  return body ? std::string(as_text(body->bytes)) : "error: " + body.error().message();
}

class SocketNetworkTest : public testing::Test {
 protected:
  ~SocketNetworkTest() override { loop_->stop(); }

  void on_loop(const std::function<void()>& function) {
    std::promise<void> done;
    loop_->post([&] {
      function();
      done.set_value();
    });
    done.get_future().wait();
  }
  void connect(const NodeAddress& address) {
    on_loop([&] { connection_ = loop_->connect(address, "tester"); });
  }
  Response send(std::string_view body, std::int16_t api_key = kMetadata, std::int16_t version = kClassicVersion,
                DurationMs timeout = kLong) {
    const auto promise = std::make_shared<std::promise<Result<ResponseBody>>>();
    Response future = promise->get_future();
    on_loop([&] {
      connection_->send(api_key, version, payload_of(body), timeout,
                        [promise](Result<ResponseBody> result) { promise->set_value(std::move(result)); });
      EXPECT_NE(future.wait_for(std::chrono::seconds(0)), std::future_status::ready);
    });
    return future;
  }
  void expect_round_trip(Peer& peer) {
    Response pending = send("ping");
    peer.accept();
    peer.write(response(peer.read_id(), "pong"));
    EXPECT_EQ(outcome(pending), "pong");
  }

  ManualClock clock_;
  MemoryLogger logger_;
  SocketNetwork network_{clock_, logger_};
  std::unique_ptr<protocol::ClientLoop> loop_ = *network_.start_loop("a-name-longer-than-a-thread-name");
  std::unique_ptr<protocol::ClientConnection> connection_;
  Peer peer_;
};

TEST_F(SocketNetworkTest, PipelinedResponsesArriveInOrderWithoutTheirHeaders) {
  connect(peer_.listen());
  Response first = send("one");
  Response second = send("two", kMetadata, kFlexibleVersion);
  Response third = send("");
  peer_.accept();
  const auto [header, body] = peer_.read_request();
  EXPECT_EQ(header.api_key, kMetadata);
  EXPECT_EQ(header.version, kClassicVersion);
  EXPECT_EQ(header.client_id, "tester");
  EXPECT_EQ(body, "one");
  const std::int32_t second_id = peer_.read_id();
  const std::string tagged_field("\x01\x07\x02xx");
  peer_.write(response(header.correlation_id, "1") + response(second_id, tagged_field + "2") +
              response(peer_.read_id(), ""));
  EXPECT_EQ(outcome(first), "1");
  EXPECT_EQ(outcome(second), "2");
  EXPECT_EQ(outcome(third), "");
}

TEST_F(SocketNetworkTest, AResponseMayArriveByteByByte) {
  connect(peer_.listen());
  Response pending = send("");
  peer_.accept();
  for (const char byte : response(peer_.read_id(), "slow")) {
    peer_.write({&byte, 1});
    on_loop([] {});
  }
  EXPECT_EQ(outcome(pending), "slow");
}

TEST_F(SocketNetworkTest, MovesLargeMessagesAndReusesTheResponseBuffer) {
  connect(peer_.listen());
  const std::string large = patterned(9 * MiB + 1);
  const std::byte* previous = nullptr;
  for (int round = 0; round < 2; ++round) {
    Response pending = send(large, kFetch);
    if (round == 0) peer_.accept();
    const auto [header, body] = peer_.read_request();
    EXPECT_TRUE(body == large);
    peer_.write(response(header.correlation_id, large));
    const Result<ResponseBody> received = pending.get();
    ASSERT_TRUE(received);
    EXPECT_TRUE(as_text(received->bytes) == large);
    EXPECT_TRUE(round == 0 || previous == received->bytes.data());
    previous = received->bytes.data();
    on_loop([] {});
  }
  Response small = send("");
  peer_.write(response(peer_.read_id(), "small"));
  EXPECT_EQ(outcome(small), "small");
}

TEST_F(SocketNetworkTest, OnlyAFetchResponseMayExceedTheLimit) {
  connect(peer_.listen());
  Response metadata = send("");
  peer_.accept();
  peer_.write(prefix(SocketConnection::kMaxResponseBytes.value + 1, peer_.read_id()));
  EXPECT_THAT(outcome(metadata), HasSubstr("the limit is"));
  Response fetch = send("", kFetch);
  peer_.accept();
  peer_.write(prefix(INT32_MAX, peer_.read_id()));
  peer_.close();
  EXPECT_THAT(outcome(fetch), HasSubstr("closed the connection"));
}

TEST_F(SocketNetworkTest, AnotherProtocolFailsEveryOutstandingRequest) {
  connect(peer_.listen());
  Response first = send("");
  Response second = send("");
  peer_.accept();
  peer_.write("HTTP/1.1 400 Bad Request\r\n\r\n");
  EXPECT_THAT(outcome(first), HasSubstr("plaintext Kafka listener"));
  EXPECT_THAT(outcome(second), HasSubstr(peer_.address().to_string()));
  expect_round_trip(peer_);
}

TEST_F(SocketNetworkTest, ConnectsAgainAfterARefusal) {
  connect(peer_.address());
  Response refused = send("");
  EXPECT_THAT(outcome(refused), HasSubstr("cannot connect: Connection refused"));
  peer_.listen();
  expect_round_trip(peer_);
}

TEST_F(SocketNetworkTest, ATimeoutClosesTheConnection) {
  connect(peer_.listen());
  Response pending = send("", kMetadata, kClassicVersion, DurationMs{1'000});
  peer_.accept();
  peer_.read_id();
  clock_.advance(DurationMs{1'000});
  on_loop([] {});
  EXPECT_THAT(outcome(pending), HasSubstr("no response within 1000 ms"));
  EXPECT_TRUE(peer_.read(1).empty());
}

TEST_F(SocketNetworkTest, ATimeoutCancelsTheHandshake) {
  network_.set_tls(protocol::NodeRole::broker, security::TestKeys().client_context());
  connect(peer_.listen());
  Response pending = send("", kMetadata, kClassicVersion, DurationMs{1'000});
  peer_.accept();
  peer_.read(1);
  clock_.advance(DurationMs{1'000});
  on_loop([] {});
  EXPECT_THAT(outcome(pending), HasSubstr("cannot complete the TLS handshake within 1000 ms"));
  EXPECT_LT(peer_.read(1 * MiB).size(), 1 * MiB) << "the socket is closed";
}

TEST_F(SocketNetworkTest, ACallbackMayDestroyItsConnection) {
  connect(peer_.listen());
  int calls = 0;
  const auto destroy = [&](const Result<ResponseBody>&) {
    ++calls;
    connection_.reset();
  };
  on_loop([&] {
    connection_->send(kMetadata, kClassicVersion, payload_of("a"), kLong, destroy);
    connection_->send(kMetadata, kClassicVersion, payload_of("b"), kLong, destroy);
  });
  peer_.accept();
  const std::int32_t first_id = peer_.read_id();
  peer_.write(response(first_id, "1") + response(peer_.read_id(), "2"));
  EXPECT_TRUE(peer_.read(1).empty());
  clock_.advance(kLong);
  on_loop([] {});
  EXPECT_EQ(calls, 1);
}

TEST_F(SocketNetworkTest, ReachesEveryAddressOfAName) {
  for (const SocketAddress& address : *resolve_all("localhost", 0)) {
    Peer peer(address.host());
    if (!peer.is_bound()) continue;
    connect({"localhost", peer.listen().port});
    expect_round_trip(peer);
  }
}

TEST_F(SocketNetworkTest, ConnectsOverIpv6) {
  Peer peer("::1");
  if (!peer.is_bound()) GTEST_SKIP() << "this machine has no IPv6 loopback address";
  connect(peer.listen());
  expect_round_trip(peer);
}

}  // namespace
}  // namespace cordwood::net::socket_network_test
