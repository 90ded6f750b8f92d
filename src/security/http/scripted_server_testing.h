// An HTTP server on loopback for unit tests. It responds to each request with the next step of its script.
#pragma once

#include <arpa/inet.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/text/strings.h"
#include "security/http/url.h"
#include "security/transport/address.h"
#include "security/transport/unique_fd.h"

namespace cordwood::security {

// `headers` are whole lines, each with its CRLF.
inline std::string response_text(int status, std::string_view body = {}, std::string_view headers = {}) {
  return fmt::format("HTTP/1.1 {} X\r\nContent-Length: {}\r\n{}\r\n{}", status, body.size(), headers, body);
}

class ScriptedServer {
 public:
  enum class Then : std::uint8_t { keep_open, hang_up };
  enum class Expectation : std::uint8_t { grant, ignore, respond_early };  // for "Expect: 100-continue"

  struct Step {
    std::string response;  // if it is empty and the connection stays open, the request hangs
    Then then = Then::keep_open;
    Expectation expectation = Expectation::grant;
  };

  struct Request {
    std::string head;
    std::string body;
    int connection = 0;  // counts from 1

    // The method and the target.
    std::string line() const { return head.substr(0, head.find(" HTTP/1.1")); }
    // `name` is in lower case.
    std::string header(std::string_view name) const {
      const std::size_t at = to_ascii_lower(head).find(fmt::format("\r\n{}: ", name));
      if (at == std::string::npos) return "";
      const std::size_t start = at + name.size() + 4;
      return head.substr(start, head.find('\r', start) - start);
    }
  };

  ScriptedServer() : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const net::SocketAddress address = *net::resolve("127.0.0.1", 0);
    EXPECT_EQ(::bind(listener_.get(), address.raw(), address.length), 0);
    EXPECT_EQ(::listen(listener_.get(), 16), 0);
    acceptor_ = std::jthread([this] { accept_all(); });
  }
  ScriptedServer(const ScriptedServer&) = delete;
  ScriptedServer& operator=(const ScriptedServer&) = delete;
  ~ScriptedServer() {
    ::shutdown(listener_.get(), SHUT_RDWR);
    acceptor_.join();
    for (const Connection& connection : connections_) ::shutdown(connection.socket.get(), SHUT_RDWR);
    connections_.clear();
  }

  Url url() const { return {Url::Scheme::http, "127.0.0.1", net::local_address(listener_.get()).port(), "/"}; }

  void add(std::string response, Then then = Then::keep_open, Expectation expectation = Expectation::grant) {
    const MutexLock lock(mu_);
    script_.push_back({std::move(response), then, expectation});
  }

  std::vector<Request> requests() const {
    const MutexLock lock(mu_);
    return requests_;
  }
  std::vector<std::string> lines() const {
    std::vector<std::string> lines;
    for (const Request& request : requests()) lines.push_back(request.line());
    return lines;
  }
  void wait_for_requests(std::size_t count) {
    const MutexLock lock(mu_);
    while (requests_.size() < count) arrived_.wait(mu_);
  }

 private:
  struct Connection {
    net::UniqueFd socket;
    std::jthread thread;
  };

  void accept_all() {
    for (int number = 1;; ++number) {
      const int fd = ::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC);
      if (fd < 0) return;
      connections_.push_back({net::UniqueFd(fd), std::jthread([this, fd, number] {
                                std::string input;
                                while (serve(fd, number, input)) {
                                }
                                ::shutdown(fd, SHUT_RDWR);
                              })});
    }
  }

  static bool receive(int fd, std::string& input) {
    std::array<char, 65536> piece;
    const ssize_t count = ::recv(fd, piece.data(), piece.size(), 0);
    if (count > 0) input.append(piece.data(), static_cast<std::size_t>(count));
    return count > 0;
  }

  static void send_all(int fd, std::string_view text) { ::send(fd, text.data(), text.size(), MSG_NOSIGNAL); }

  Step next_step(const Request& request) {
    const MutexLock lock(mu_);
    if (script_.empty()) {
      ADD_FAILURE() << "the script has no response to " << request.line();
      return {response_text(400), Then::hang_up};
    }
    Step step = std::move(script_.front());
    script_.pop_front();
    return step;
  }

  bool serve(int fd, int number, std::string& input) {
    while (!input.contains("\r\n\r\n")) {
      if (!receive(fd, input)) return false;
    }
    Request request{.head = input.substr(0, input.find("\r\n\r\n") + 4), .connection = number};
    input.erase(0, request.head.size());
    const Step step = next_step(request);
    if (step.expectation != Expectation::respond_early) {
      if (step.expectation == Expectation::grant && !request.header("expect").empty()) {
        send_all(fd, "HTTP/1.1 100 Continue\r\n\r\n");
      }
      const std::size_t size = std::stoul("0" + request.header("content-length"));
      while (input.size() < size) {
        if (!receive(fd, input)) return false;
      }
      request.body = std::exchange(input, {});
    }
    {
      const MutexLock lock(mu_);
      requests_.push_back(std::move(request));
      arrived_.notify_all();
    }
    send_all(fd, step.response);
    return step.then == Then::keep_open;
  }

  net::UniqueFd listener_;
  mutable Mutex mu_;
  ConditionVariable arrived_;
  std::deque<Step> script_ GUARDED_BY(mu_);
  std::vector<Request> requests_ GUARDED_BY(mu_);
  std::list<Connection> connections_;  // the acceptor's, until it has ended
  std::jthread acceptor_;
};

}  // namespace cordwood::security
