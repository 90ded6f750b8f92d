#include "net/frames/shared_reads.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <utility>

#include "net/connection_set.h"
#include "net/net_testing.h"

namespace cordwood::net::shared_reads_test {
namespace {

struct CountingFile final : ByteSource {
  explicit CountingFile(std::string text) : content(std::move(text)) {}
  int native_fd() const override { return -1; }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    ++reads;
    const std::string part = content.substr(static_cast<std::size_t>(position.value), into.size());
    std::ranges::copy(as_bytes(part), into.begin());
    return part.size();
  }

  std::string content;
  mutable std::size_t reads = 0;
};

using Texts = std::vector<std::string>;

class SharedReadsTest : public testing::Test {
 public:
  // Sends each range to a client of its own, all in one loop iteration. Returns the bodies that the clients receive.
  Texts respond_together(const std::vector<FileRange>& ranges) {
    std::vector<UniqueFd> clients(ranges.size());
    std::ranges::generate(clients, [this] { return connect_and_request(); });
    loop->post([&] {
      for (const FileRange& range : ranges) held.take().responder.send({.pieces = {range}});
    });
    loop->step({0});
    Texts bodies(ranges.size());
    std::ranges::transform(clients, bodies.begin(), receive_body);
    return bodies;
  }

  UniqueFd connect_and_request() {
    std::array<int, 2> fds{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds.data()), 0);
    auto peer = std::make_shared<protocol::Peer>();
    peer->connection_id = ++last_id;
    peer->remote_host = "test";
    peer->loop = loop.get();
    EXPECT_TRUE(limits.admit("test"));
    set.add(make_plain_transport(UniqueFd(fds[0])), peer);
    const ByteVector request = framed("fetch");
    EXPECT_EQ(::send(fds[1], request.data(), request.size(), 0), std::ssize(request));
    loop->step({0});
    return UniqueFd(fds[1]);
  }

  static std::string receive_body(const UniqueFd& client) {
    std::string frame(64 * KiB, '\0');
    const ssize_t size = ::recv(client.get(), frame.data(), frame.size(), 0);
    return size < 4 ? "no response" : frame.substr(4, static_cast<std::size_t>(size) - 4);
  }

  FileRange range(std::size_t position, std::size_t size) const {
    return {file, FilePosition{static_cast<std::int64_t>(position)}, ByteCount{static_cast<std::int64_t>(size)}};
  }

  std::shared_ptr<CountingFile> file = std::make_shared<CountingFile>("0123456789");
  ManualClock clock;
  MemoryLogger logger;
  std::unique_ptr<EventLoop> loop = EventLoop::open(clock).value();
  HeldRequests held;
  TestSink sink{[this](protocol::Request request) { held.hold(std::move(request)); }};
  ConnectionLimits limits{1000, 1000};
  ConnectionSet set{*loop, sink, clock, logger, {}, std::make_shared<ByteBudget>(ByteCount{1 * MiB}), limits};
  std::uint64_t last_id = 0;
};

TEST_F(SharedReadsTest, ResponsesOfOneIterationReadARangeOnce) {
  EXPECT_EQ(respond_together({range(2, 4), range(2, 4), range(2, 3)}), (Texts{"2345", "2345", "234"}));
  EXPECT_EQ(file->reads, 1U);
}

TEST_F(SharedReadsTest, AnotherFileOrPositionOrALongerRangeIsRead) {
  FileRange other = range(2, 4);
  other.source = std::make_shared<CountingFile>("abcdefghij");
  EXPECT_EQ(respond_together({range(2, 4), other, range(3, 4), range(2, 5), other}),
            (Texts{"2345", "cdef", "3456", "23456", "cdef"}));
}

TEST_F(SharedReadsTest, ALaterResponseSeesWhatReplacedTruncatedBytes) {
  EXPECT_EQ(respond_together({range(2, 4), range(2, 4)}), (Texts{"2345", "2345"}));
  file->content = "01wxyz";
  EXPECT_EQ(respond_together({range(2, 4)}), Texts{"wxyz"});
}

TEST_F(SharedReadsTest, AFailedReadIsNotShared) {
  EXPECT_EQ(respond_together({range(8, 4), range(8, 4)}), (Texts{"no response", "no response"}));
  EXPECT_EQ(set.size(), 0U);
}

TEST_F(SharedReadsTest, RangesBeyondTheLimitsAreReadAgain) {
  file->content = as_text(pattern(2 * SharedReads::kMaxReadBytes));
  for (const std::size_t size : {std::size_t{8}, SharedReads::kMaxReadBytes}) {
    const std::size_t distinct = std::min(SharedReads::kMaxReads, SharedReads::kMaxBytes / size) + 1;
    std::vector<FileRange> ranges;
    Texts expected;
    for (std::size_t i = 0; i < 2 * distinct; ++i) {
      ranges.push_back(range(i % distinct, size));
      expected.push_back(file->content.substr(i % distinct, size));
    }
    file->reads = 0;
    EXPECT_TRUE(respond_together(ranges) == expected) << size;
    EXPECT_EQ(file->reads, distinct + 1) << size;
    loop->step({0});  // closes these connections
  }
}

}  // namespace
}  // namespace cordwood::net::shared_reads_test
