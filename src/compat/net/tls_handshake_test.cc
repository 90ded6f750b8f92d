// The product uses TlsHandshake only for servers. Released programs may use it for clients too.
#include "net/tls/tls_handshake.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "security/tls/keys_testing.h"

namespace cordwood::net::tls_handshake_test {
namespace {

TEST(ReleasedTlsHandshake, RunsTheSideOfAClient) {
  const security::TestKeys keys;
  const ManualClock clock;
  const std::unique_ptr<EventLoop> loop = EventLoop::open(clock).value();
  std::array<int, 2> ends{};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()), 0);
  std::vector<Result<TlsHandshake::Established>> outcomes;
  const auto start = [&](int fd, const TlsHandshake::Options& options) {
    const auto done = [&](Result<TlsHandshake::Established> outcome) { outcomes.push_back(std::move(outcome)); };
    return TlsHandshake::start(*loop, make_plain_transport(UniqueFd(fd)), options, done).value();
  };
  const auto server = start(ends[0], {.context = keys.server_context()});
  const auto client = start(ends[1], {.context = keys.client_context(), .server_host = "localhost"});
  while (outcomes.size() < 2) loop->step({100});
  for (const auto& outcome : outcomes) EXPECT_TRUE(outcome) << outcome.error().message();
}

}  // namespace
}  // namespace cordwood::net::tls_handshake_test
