// bare_server PORT FOLDER THREADS [--gather]: the least that any broker must do for the load generator's requests.
//
// For a produce it reads the frame, verifies the checksum, sets the offset, writes the batch to the partition's file
// and sends a canned response. For a fetch it calls sendfile. The frames of one read share a pwritev for each
// partition, and their responses share a send. With --gather, so do the frames of all connections that are ready
// together. It does not look at records, and has no indexes, producer state, authorization, metrics or fsync.
#include <fmt/format.h>
#include <sys/epoll.h>

#include <boost/lexical_cast/try_lexical_convert.hpp>
#include <csignal>
#include <string_view>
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

[[noreturn]] void serve(std::uint16_t port, const std::filesystem::path& folder, std::size_t threads,
                        Gathering gathering) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  raise_descriptor_limit();
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) fail(system_error("cannot create " + folder.string(), error.value()));
  const net::UniqueFd listener = listen_on(port);
  Topics topics(folder);
  std::deque<Loop> loops;
  while (loops.size() < threads) {
    Loop& loop = loops.emplace_back(net::UniqueFd(::epoll_create1(EPOLL_CLOEXEC)), topics, gathering);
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
  using cordwood::bench::Gathering;
  constexpr int kMaxThreads = 1024;
  int port = 0;
  int threads = 0;
  const bool gathers = argc == 5 && std::string_view(argv[4]) == "--gather";
  if ((argc != 4 && !gathers) || !try_lexical_convert(argv[1], port) || port < 1 || port > UINT16_MAX ||
      !try_lexical_convert(argv[3], threads) || threads < 1 || threads > kMaxThreads) {
    fmt::print(stderr, "usage: bare_server PORT FOLDER THREADS [--gather]\n");
    return 2;
  }
  cordwood::bench::serve(static_cast<std::uint16_t>(port), argv[2], static_cast<std::size_t>(threads),
                         gathers ? Gathering::across_connections : Gathering::per_read);
}
