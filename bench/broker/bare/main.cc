// bare_server PORT FOLDER THREADS [--gather | --tls PORT KEY_STORE]
//
// The least that any broker must do for the requests of the load generator, and of Java's and librdkafka's producers.
//
// For a produce it reads the frame, verifies the checksum, sets the offset, writes the batch to the partition's file
// and sends a canned response. For a fetch it calls sendfile. The frames of one read share a pwritev for each
// partition, and their responses share a send. With --gather, so do the frames of all connections that are ready
// together. It does not look at records, and has no indexes, producer state, authorization or metrics. It calls
// fdatasync only for a topic with flush.messages=1.
#include <fmt/format.h>
#include <sys/epoll.h>

#include <boost/lexical_cast/try_lexical_convert.hpp>
#include <csignal>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "loop.h"
#include "tls.h"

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
  Gathering gathering = Gathering::per_read;
  std::uint16_t tls_port = 0;  // 0 without a TLS listener
  std::string key_store;
};

// Returns 0 unless `text` is a number from 1 to `max`.
std::uint16_t number_up_to(const std::string& text, std::uint16_t max) {
  int number = 0;
  const bool is_valid = boost::conversion::try_lexical_convert(text, number) && number >= 1 && number <= max;
  return is_valid ? static_cast<std::uint16_t>(number) : 0;
}

std::optional<ServerOptions> parse_server_options(const std::vector<std::string>& arguments) {
  constexpr std::uint16_t kMaxThreads = 1024;
  if (arguments.size() < 3) return std::nullopt;
  ServerOptions options{number_up_to(arguments[0], UINT16_MAX), arguments[1], number_up_to(arguments[2], kMaxThreads)};
  if (arguments.size() == 4 && arguments[3] == "--gather") {
    options.gathering = Gathering::across_connections;
  } else if (arguments.size() == 6 && arguments[3] == "--tls") {
    options.tls_port = number_up_to(arguments[4], UINT16_MAX);
    options.key_store = arguments[5];
    if (options.tls_port == 0) return std::nullopt;
  } else if (arguments.size() != 3) {
    return std::nullopt;
  }
  if (options.port == 0 || options.threads == 0) return std::nullopt;
  return options;
}

// `context` is null for plaintext.
[[noreturn]] void accept_connections(const net::UniqueFd& listener, std::uint16_t port,
                                     const std::shared_ptr<const security::TlsContext>& context,
                                     std::deque<Loop>& loops) {
  for (std::size_t accepted = 0;;) {
    net::UniqueFd socket(::accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket.valid() && errno == ECONNABORTED) continue;
    if (!socket.valid()) fail(system_error("cannot accept a connection", errno));
    disable_nagle(socket.get());
    Result<std::unique_ptr<net::Transport>> tls = std::unique_ptr<net::Transport>();
    if (context) tls = accept_tls(socket.get(), context);
    if (tls) {
      or_fail(loops[accepted++ % loops.size()].adopt(std::move(socket), port, std::move(*tls)));
    } else {
      fmt::print(stderr, "{}\n", tls.error().message());
    }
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
    Loop& loop = loops.emplace_back(net::UniqueFd(::epoll_create1(EPOLL_CLOEXEC)), topics, options.gathering);
    std::thread([&loop] { or_fail(loop.run()); }).detach();
  }
  if (options.tls_port != 0) {
    const auto context = load_tls_context(options.key_store);
    if (!context) fail(context.error());
    std::thread(accept_connections, listen_on(options.tls_port), options.tls_port, *context, std::ref(loops)).detach();
  }
  fmt::print(stderr, "ready\n");
  accept_connections(listener, options.port, nullptr, loops);
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  const auto options = cordwood::bench::parse_server_options({argv + 1, argv + argc});
  if (options) cordwood::bench::serve(*options);
  fmt::print(stderr, "usage: bare_server PORT FOLDER THREADS [--gather | --tls PORT KEY_STORE]\n");
  return 2;
}
