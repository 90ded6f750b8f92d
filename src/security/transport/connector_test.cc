// Connector through its blocking driver, on loopback. net/client/socket_network_test.cc covers the other driver.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <stop_token>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "security/tls/keys_testing.h"
#include "security/transport/blocking_stream.h"

namespace cordwood::net::connector_test {
namespace {

using testing::HasSubstr;

// A port that refuses connections until it listens.
class Port {
 public:
  Port() {
    const SocketAddress any_port = resolve("127.0.0.1", 0).value();
    CHECK(::bind(socket_.get(), any_port.raw(), any_port.length) == 0, "bind");
  }
  SocketAddress address() const { return local_address(socket_.get()); }
  SocketAddress listen(int backlog = 4) const {
    CHECK(::listen(socket_.get(), backlog) == 0, "listen");
    return address();
  }
  // The kernel ignores attempts to connect while the backlog is full.
  SocketAddress fill_backlog() {
    queued_.push_back(BlockingStream::open({listen(0)}, "server", {}).value());
    pollfd queued{socket_.get(), POLLIN, 0};
    CHECK(TEMP_FAILURE_RETRY(::poll(&queued, 1, -1)) == 1, "poll");
    return address();
  }
  UniqueFd accept() const { return UniqueFd(::accept(socket_.get(), nullptr, nullptr)); }

 private:
  UniqueFd socket_{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  std::vector<BlockingStream> queued_;
};

// Runs the handshake of one connection, and responds with the name that the client has sent with SNI.
std::jthread serve_tls(const Port& port, const security::TestKeys& keys) {
  std::ignore = std::signal(SIGPIPE, SIG_IGN);
  return std::jthread([&port, context = keys.server_context()] {
    const UniqueFd socket = port.accept();
    const security::SslSession session = context->accept().value();
    SSL_set_fd(session.get(), socket.get());
    if (SSL_accept(session.get()) != 1) return;
    const char* const sent = SSL_get_servername(session.get(), TLSEXT_NAMETYPE_host_name);
    const std::string name = sent != nullptr ? sent : "none";
    SSL_write(session.get(), name.data(), static_cast<int>(name.size()));
  });
}

std::string read_to_end(BlockingStream& stream) {
  std::string text;
  std::array<std::byte, 64> piece{};
  while (const std::size_t count = stream.read_some(piece).value()) text += as_text(BytesView(piece).first(count));
  return text;
}

TEST(Connector, ReportsTheErrorOfTheFirstAddress) {
  const Port refusing;
  Port silent;
  const auto refused = BlockingStream::open({refusing.address(), silent.fill_backlog()}, "server", {.timeout = {200}});
  EXPECT_EQ(refused.error().message(), "cannot connect to server: Connection refused (111)");
  const auto late = BlockingStream::open({silent.address(), refusing.address()}, "server", {.timeout = {20}});
  EXPECT_EQ(late.error().sys_errno, ETIMEDOUT);
}

TEST(Connector, SkipsAddressesThatRefuseOrStaySilent) {
  const Port refusing;
  Port silent;
  const Port working;
  const std::vector addresses{refusing.address(), silent.fill_backlog(), working.listen()};
  BlockingStream stream = BlockingStream::open(addresses, "server", {.timeout = {200}}).value();
  ASSERT_EQ(::send(working.accept().get(), "hello", 5, MSG_NOSIGNAL), 5);
  stream.set_limits({});
  EXPECT_EQ(read_to_end(stream), "hello");
}

TEST(Connector, SendsAndVerifiesTheHostName) {
  security::TestKeys keys;
  keys.server = keys.authority.issue({.alternative_names = "DNS:broker.test"});
  const Port port;
  BlockingStream stream = BlockingStream::open({port.listen()}, "server", {}).value();
  const std::jthread server = serve_tls(port, keys);
  ASSERT_TRUE(stream.start_tls({keys.client_context(), "broker.test"}));
  while (!stream.wait_readable({60'000}).value()) {
  }
  EXPECT_EQ(read_to_end(stream), "broker.test");
}

TEST(Connector, RejectsTheCertificateOfAnotherHostAndThenSendsNothing) {
  const security::TestKeys keys;
  const Port port;
  BlockingStream stream = BlockingStream::open({port.listen()}, "server", {}).value();
  const std::jthread server = serve_tls(port, keys);
  const Result<void> started = stream.start_tls({keys.client_context(), "elsewhere.test"});
  EXPECT_EQ(started.error().code, Errc::invalid);
  EXPECT_THAT(started.error().what, HasSubstr("does not match the host"));
  BytesView secret = as_bytes("secret");
  EXPECT_EQ(stream.write(secret).error().sys_errno, EBADF);
}

TEST(Connector, AHandshakeEndsAtTheTimeoutOrTheDeadline) {
  const Port port;
  const SystemClock clock;
  const WaitLimits with_deadline{.clock = &clock, .deadline = clock.monotonic() + to_ns({100})};
  for (const WaitLimits& limits : {with_deadline, WaitLimits{.timeout = {20}}}) {
    BlockingStream stream = BlockingStream::open({port.listen()}, "server", {}).value();
    stream.set_limits(limits);
    EXPECT_EQ(stream.start_tls({security::TestKeys().client_context(), "localhost"}).error().message(),
              "TLS handshake with server: Connection timed out (110)");
  }
}

TEST(Connector, AStopRequestCancelsTheHandshakeAndLaterAttempts) {
  const Port port;
  std::stop_source stop;
  const WaitLimits limits{.stop = stop.get_token()};
  BlockingStream stream = BlockingStream::open({port.listen()}, "server", limits).value();
  const UniqueFd accepted = port.accept();
  const std::jthread server([&] {
    char first_of_hello = 0;
    EXPECT_EQ(::recv(accepted.get(), &first_of_hello, 1, 0), 1);
    stop.request_stop();
  });
  EXPECT_EQ(stream.start_tls({security::TestKeys().client_context(), "localhost"}).error().sys_errno, ECANCELED);
  EXPECT_EQ(BlockingStream::open({port.address()}, "server", limits).error().sys_errno, ECANCELED);
}

}  // namespace
}  // namespace cordwood::net::connector_test
