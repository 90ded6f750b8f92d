// bare_server PORT FOLDER THREADS
//
// The least that any broker must do for the requests of the load generator.
//
// For a produce it reads the frame, verifies the checksum, sets the offset, writes the batch to the partition's file
// and sends a canned response. Only then does it write that producer's next batch, as a single node must that Kafka
// can take over after a crash. For a fetch it calls sendfile. It does not look at records, never calls fsync, and has
// no index files, producer state, authorization or metrics.
#include <fmt/format.h>
#include <sys/epoll.h>

#include <boost/lexical_cast/try_lexical_convert.hpp>
#include <csignal>
#include <optional>
#include <string>
#include <thread>
#include <vector>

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

struct ServerOptions {
  std::uint16_t port = 0;
  std::filesystem::path folder;
  std::size_t threads = 0;
};

// Returns 0 unless `text` is a number from 1 to `max`.
std::uint16_t number_up_to(const std::string& text, std::uint16_t max) {
  int number = 0;
  const bool is_valid = boost::conversion::try_lexical_convert(text, number) && number >= 1 && number <= max;
  return is_valid ? static_cast<std::uint16_t>(number) : 0;
}

std::optional<ServerOptions> parse_server_options(const std::vector<std::string>& arguments) {
  constexpr std::uint16_t kMaxThreads = 1024;
  if (arguments.size() != 3) return std::nullopt;
  ServerOptions options{number_up_to(arguments[0], UINT16_MAX), arguments[1], number_up_to(arguments[2], kMaxThreads)};
  if (options.port == 0 || options.threads == 0) return std::nullopt;
  return options;
}

[[noreturn]] void accept_connections(const net::UniqueFd& listener, std::deque<Loop>& loops) {
  for (std::size_t accepted = 0;;) {
    net::UniqueFd socket(::accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket.valid() && errno == ECONNABORTED) continue;
    if (!socket.valid()) fail(system_error("cannot accept a connection", errno));
    disable_nagle(socket.get());
    or_fail(loops[accepted++ % loops.size()].adopt(std::move(socket)));
  }
}

[[noreturn]] void serve(const ServerOptions& options) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  raise_descriptor_limit();
  std::error_code error;
  std::filesystem::create_directories(options.folder, error);
  if (error) fail(system_error("cannot create " + options.folder.string(), error.value()));
  const net::UniqueFd listener = listen_on(options.port);
  Topics topics(options.folder);
  std::deque<Loop> loops;
  while (loops.size() < options.threads) {
    Loop& loop = loops.emplace_back(net::UniqueFd(::epoll_create1(EPOLL_CLOEXEC)), topics);
    std::thread([&loop] { or_fail(loop.run()); }).detach();
  }
  fmt::print(stderr, "ready\n");
  accept_connections(listener, loops);
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  const auto options = cordwood::bench::parse_server_options({argv + 1, argv + argc});
  if (options) cordwood::bench::serve(*options);
  fmt::print(stderr, "usage: bare_server PORT FOLDER THREADS\n");
  return 2;
}
