#include "security/http/http_reply.h"

#include <gtest/gtest.h>

#include <string>

namespace cordwood::security::http_reply_test {
namespace {

TEST(HttpReplyParser, AcceptsABodyAboveTheDefaultLimitOfBeast) {
  const std::string body(9 << 20, 'x');
  const auto reply = parse_http_reply("HTTP/1.0 200 OK\r\n\r\n" + body);
  ASSERT_TRUE(reply) << reply.error().message();
  EXPECT_TRUE(reply->body == body);
}

TEST(HttpReplyParser, RejectsEveryTruncation) {
  const std::string_view whole = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}";
  EXPECT_EQ(*parse_http_reply(whole), (HttpReply{200, "{}"}));
  for (std::size_t size = 0; size < whole.size(); ++size) EXPECT_FALSE(parse_http_reply(whole.substr(0, size))) << size;
}

TEST(HttpReplyParser, RejectsAHugeLengthWithoutAllocatingIt) {
  EXPECT_FALSE(parse_http_reply("HTTP/1.1 200 OK\r\nContent-Length: 999999999999999\r\n\r\n{}"));
}

TEST(HttpReplyParser, RejectsAStatusBelow100) {
  EXPECT_FALSE(parse_http_reply("HTTP/1.1 099 Low\r\n\r\n"));
}

}  // namespace
}  // namespace cordwood::security::http_reply_test
