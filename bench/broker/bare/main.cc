// bare_server PORT FOLDER THREADS: the least that any broker must do for the load generator's requests.
//
// For a produce it reads the frame, verifies the checksum, sets the offset, writes the batch to the partition's file
// and sends a canned response. For a fetch it calls sendfile. It uses what a broker could use: batches that arrive
// together share a pwritev, and their responses share a send. It does not look at records, and has no indexes, producer
// state, authorization, metrics or fsync.
#include <fmt/format.h>
#include <sys/epoll.h>

#include <boost/lexical_cast/try_lexical_convert.hpp>
#include <csignal>
#include <thread>

#include "loop.h"

namespace cordwood::bench {
namespace {

// The loops never end, so this does not wait for them.
[[noreturn]] void fail(const Error& error) {
  fmt::print(stderr, "bare_server: {}\n", error.message());
  std::_Exit(1);
}

void or_fail(const Result<void>& result) {
  if (!result) fail(result.error());
}

net::UniqueFd listen_on(std::uint16_t port) {
  net::UniqueFd listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  (void)::setsockopt(listener.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const sockaddr_in address = loopback_address(port);
  if (::bind(listener.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::listen(listener.get(), SOMAXCONN) != 0) {
    fail(system_error(fmt::format("cannot listen on port {}", port), errno));
  }
  return listener;
}

[[noreturn]] void serve(std::uint16_t port, const std::filesystem::path& folder, std::size_t threads) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  raise_descriptor_limit();
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) fail(system_error("cannot create " + folder.string(), error.value()));
  const net::UniqueFd listener = listen_on(port);
  Topics topics(folder);
  std::deque<Loop> loops;
  while (loops.size() < threads) {
    Loop& loop = loops.emplace_back(net::UniqueFd(::epoll_create1(EPOLL_CLOEXEC)), topics);
    std::thread([&loop] { or_fail(loop.run()); }).detach();
  }
  fmt::print(stderr, "ready\n");
  for (std::size_t accepted = 0;;) {
    net::UniqueFd socket(::accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket.valid() && errno == ECONNABORTED) continue;
    if (!socket.valid()) fail(system_error("cannot accept a connection", errno));
    disable_nagle(socket.get());
    or_fail(loops[accepted++ % threads].adopt(std::move(socket)));
  }
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  using boost::conversion::try_lexical_convert;
  constexpr int kMaxThreads = 1024;
  int port = 0;
  int threads = 0;
  if (argc != 4 || !try_lexical_convert(argv[1], port) || port < 1 || port > UINT16_MAX ||
      !try_lexical_convert(argv[3], threads) || threads < 1 || threads > kMaxThreads) {
    fmt::print(stderr, "usage: bare_server PORT FOLDER THREADS\n");
    return 2;
  }
  cordwood::bench::serve(static_cast<std::uint16_t>(port), argv[2], static_cast<std::size_t>(threads));
}
