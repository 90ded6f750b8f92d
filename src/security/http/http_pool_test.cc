#include "security/http/http_pool.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "security/http/scripted_server_testing.h"

namespace cordwood::security::http_pool_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using Expectation = ScriptedServer::Expectation;
using Then = ScriptedServer::Then;

const std::string kChunkedHead = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";

class HttpPoolTest : public testing::Test {
 protected:
  Result<HttpResponse, HttpFailure> send(HttpRequest request = {}, const HttpTimeouts& timeouts = {.total = {1000}}) {
    request.target = "/a";
    return pool.send(request, timeouts, stop.get_token());
  }

  std::vector<int> connections() const {
    std::vector<int> numbers;
    for (const auto& request : server.requests()) numbers.push_back(request.connection);
    return numbers;
  }

  ScriptedServer server;
  ManualClock clock;
  std::stop_source stop;
  HttpPool pool{{.url = server.url()}, clock};
};

TEST_F(HttpPoolTest, ReusesAConnectionAfterEveryKindOfBody) {
  server.add(response_text(200, "sized", "ETag: x\r\n"));
  server.add(kChunkedHead + "2\r\nch\r\n5\r\nunked\r\n0\r\n\r\n");
  server.add("HTTP/1.1 204 No Content\r\n\r\n");
  server.add("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n");
  server.add("HTTP/1.1 103 Early Hints\r\n\r\n" + response_text(404, "gone"));
  const HttpResponse first = *send({.method = "PUT", .headers = {{"X-A", "b"}}, .body = as_bytes("abc")});
  EXPECT_EQ(first.body, "sized");
  EXPECT_EQ(first.header("etag"), "x");
  EXPECT_EQ(send()->body, "chunked");
  EXPECT_EQ(send({.method = "DELETE"})->status, 204);
  EXPECT_EQ(send({.method = "HEAD"})->body, "");
  EXPECT_EQ(send()->status, 404);
  EXPECT_THAT(connections(), ElementsAre(1, 1, 1, 1, 1));
  EXPECT_EQ(server.requests()[0].body, "abc");
  EXPECT_EQ(server.requests()[0].header("x-a"), "b");
}

TEST_F(HttpPoolTest, KeepsNoConnectionThatIsClosingOldOrHasSurplusBytes) {
  server.add(response_text(200, "", "Connection: close\r\n"));
  server.add(response_text(200, "a") + response_text(200, "belongs to no request"));
  server.add(response_text(200, "b"));
  server.add(response_text(200, "c"));
  EXPECT_TRUE(send());
  EXPECT_EQ(send()->body, "a");
  EXPECT_EQ(send()->body, "b");
  clock.advance({16'000});
  EXPECT_EQ(send()->body, "c");
  EXPECT_THAT(connections(), ElementsAre(1, 2, 3, 4));
}

TEST_F(HttpPoolTest, RepeatsARequestOnlyIfAKeptConnectionWasDropped) {
  server.add(response_text(200));
  server.add("", Then::hang_up);
  server.add(response_text(200, "again"));
  server.add("HTTP/1.1 200", Then::hang_up);
  server.add("", Then::hang_up);
  EXPECT_TRUE(send());
  EXPECT_EQ(send()->body, "again");
  EXPECT_THAT(send().error().message(), HasSubstr("incomplete"));
  EXPECT_THAT(send().error().message(), HasSubstr("empty"));
  EXPECT_THAT(connections(), ElementsAre(1, 1, 2, 2, 3));
}

TEST_F(HttpPoolTest, FillsTheCallersBufferOnlyWithASuccess) {
  std::string large(3 * MiB, 'x');
  large.back() = 'y';
  ByteVector buffer(4 * MiB);
  server.add(response_text(206, large));
  server.add(response_text(404, "gone"));
  server.add(kChunkedHead + "1\r\na\r\n2\r\nbc\r\n0\r\n\r\n");
  EXPECT_EQ(send({.into = buffer})->filled, large.size());
  EXPECT_EQ(send({.into = buffer})->body, "gone");
  EXPECT_TRUE(as_text(buffer).starts_with(large));
  EXPECT_EQ(send({.into = buffer})->filled, 3);
  EXPECT_TRUE(as_text(buffer).starts_with("abcx"));
}

TEST_F(HttpPoolTest, StopsAtTheEndOfTheBuffer) {
  ByteVector buffer(2);
  server.add(response_text(200, "abc"));
  server.add(kChunkedHead + "3\r\ndef\r\n0\r\n\r\n");
  EXPECT_TRUE(send({.into = buffer})->has_overflow);
  EXPECT_EQ(as_text(buffer), "ab");
  EXPECT_TRUE(send({.into = buffer})->has_overflow);
  EXPECT_EQ(as_text(buffer), "de");
  EXPECT_THAT(connections(), ElementsAre(1, 2));
}

TEST_F(HttpPoolTest, RejectsShortAndOversizedBodies) {
  ByteVector buffer(10);
  server.add("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nabc", Then::hang_up);
  server.add(kChunkedHead + "2\r\nab\r\n", Then::hang_up);
  server.add("HTTP/1.1 200 OK\r\nContent-Length: 999999999999999\r\n\r\n");
  server.add("HTTP/1.1 200 OK\r\n\r\n" + std::string(40'000, 'x'));
  EXPECT_EQ(send({.into = buffer}).error().error.code, Errc::corrupt);
  EXPECT_EQ(send().error().error.code, Errc::corrupt);
  EXPECT_EQ(send().error().error.code, Errc::limit);
  EXPECT_EQ(send({.max_response_bytes = 20'000}).error().error.code, Errc::limit);
}

TEST_F(HttpPoolTest, AnnouncesALargeBodyAndSendsItUnlessItIsRejected) {
  const ByteVector body(MiB);
  const HttpRequest request{.method = "PUT", .body = body};
  server.add(response_text(200));
  server.add(response_text(200), Then::keep_open, Expectation::ignore);
  EXPECT_TRUE(send(request));
  EXPECT_TRUE(send(request));
  EXPECT_EQ(server.requests()[0].body.size(), body.size());
  EXPECT_EQ(server.requests()[1].body.size(), body.size());
  server.add(response_text(403, "denied"), Then::hang_up, Expectation::respond_early);
  EXPECT_EQ(send(request)->body, "denied");
}

TEST_F(HttpPoolTest, RejectsAHeaderWithALineBreak) {
  EXPECT_THAT(send({.headers = {{"X-A", "b\r\nX-C: d"}}}).error().message(), HasSubstr("line break"));
}

TEST_F(HttpPoolTest, EndsAHungRequestAfterAStallItsDeadlineOrAStop) {
  for (int hung = 0; hung < 3; ++hung) server.add("");
  const auto once_received = [this](std::size_t count, auto act) {
    return std::jthread([this, count, act] {
      server.wait_for_requests(count);
      act();
    });
  };
  EXPECT_THAT(send({}, {.stall = {20}, .total = {1000}}).error().message(), HasSubstr("in time"));
  const std::jthread timer = once_received(2, [this] { clock.advance({1000}); });
  EXPECT_THAT(send().error().message(), HasSubstr("in time"));
  const std::jthread stopper = once_received(3, [this] { stop.request_stop(); });
  EXPECT_EQ(send().error().error.code, Errc::closed);
}

TEST_F(HttpPoolTest, NamesTheServerToAProxy) {
  HttpPool plain({.url = *Url::parse("http://store.invalid:81"), .proxy = server.url()}, clock);
  HttpPool secure({.url = *Url::parse("https://store.invalid"), .proxy = server.url()}, clock);
  server.add(response_text(200));
  server.add("HTTP/1.1 403 Forbidden\r\nContent-Length: 100\r\n\r\n");
  EXPECT_TRUE(plain.send({.target = "/a"}, {.total = {1000}}, {}));
  EXPECT_EQ(secure.send({.target = "/a"}, {.total = {1000}}, {}).error().error.code, Errc::invalid);
  EXPECT_THAT(server.lines(), ElementsAre("GET http://store.invalid:81/a", "CONNECT store.invalid:443"));
}

}  // namespace
}  // namespace cordwood::security::http_pool_test
