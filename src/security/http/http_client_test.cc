#include "security/http/http_client.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <bit>

namespace cordwood::security::http_client_test {
namespace {

// A loopback port that takes connections and never responds.
class SilentServer {
 public:
  SilentServer() : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    auto generic = std::bit_cast<sockaddr>(address);
    socklen_t size = sizeof generic;
    EXPECT_EQ(::bind(fd_, &generic, size), 0);
    EXPECT_EQ(::listen(fd_, 4), 0);
    EXPECT_EQ(::getsockname(fd_, &generic, &size), 0);
    port_ = ntohs(std::bit_cast<sockaddr_in>(generic).sin_port);
  }
  SilentServer(const SilentServer&) = delete;
  SilentServer& operator=(const SilentServer&) = delete;
  ~SilentServer() { ::close(fd_); }

  Url url() const { return {Url::Scheme::http, "127.0.0.1", port_, "/"}; }

 private:
  int fd_;
  std::uint16_t port_ = 0;
};

TEST(HttpUrl, ParsesItsParts) {
  const Url url = *Url::parse("HTTPS://user:secret@[::1]:8443?key=secret#x");
  EXPECT_EQ(url.host, "::1");
  EXPECT_EQ(url.target, "/?key=secret");
  EXPECT_EQ(url.describe(), "https://[::1]:8443/");
  EXPECT_EQ(Url::parse("http://[::1]/a")->port, 80);
  EXPECT_EQ(Url::parse("https://localhost/a:b@c")->authority(), "localhost");
  for (const char* text : {"file:/a b", "file:///a b", "file://localhost/a b"})
    EXPECT_EQ(Url::parse(text)->target, "/a b");
}

TEST(HttpUrl, RejectsWhatCannotBeRequested) {
  for (const char* text : {"", "/a", "ftp://localhost/", "http:", "http://", "http://localhost:0",
                           "http://localhost:65536", "http://localhost/\r\nX: y", "file:", "file://host/a"}) {
    EXPECT_FALSE(Url::parse(text)) << text;
  }
}

TEST(HttpUrl, EncodesFormValues) {
  EXPECT_EQ(form_encode("aZ9.-*_ ~&=+\xc3\xa9"), "aZ9.-*_+%7E%26%3D%2B%C3%A9");
}

TEST(HttpReplyEnd, OnlyALengthOrChunksMarkIt) {
  EXPECT_TRUE(is_complete_http_reply("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"));
  EXPECT_FALSE(is_complete_http_reply("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n{}"));
  EXPECT_FALSE(is_complete_http_reply("HTTP/1.1 200 OK\r\n\r\n{}"));
  EXPECT_TRUE(is_complete_http_reply("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"));
}

TEST(HttpClient, GivesUpOnASilentServerAndWhenStopped) {
  const SilentServer server;
  const SystemClock clock;
  std::stop_source stop;
  const Result<HttpReply> late = send_http({.url = server.url(), .reply_timeout = {20}}, {}, clock, stop.get_token());
  EXPECT_THAT(late.error().what, testing::HasSubstr("did not respond in time"));
  stop.request_stop();
  EXPECT_EQ(send_http({.url = server.url()}, {}, clock, stop.get_token()).error().code, Errc::closed);
}

}  // namespace
}  // namespace cordwood::security::http_client_test
