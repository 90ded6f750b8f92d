// The outcomes are those of Java 17's HttpURLConnection, except for a form that would reach another server.
#include "security/http/redirect.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace cordwood::security::redirect_test {
namespace {

using testing::HasSubstr;

// Returns the next request as "authority+target authorization form", or the error.
std::string after(int status, const std::string& location, const HttpQuery& query = {}) {
  const auto next = follow_redirect(*Url::parse("https://idp.test/a/b/c?q"), query, {status, "", location});
  if (!next) return next.error().what;
  return fmt::format("{}{} {} {}", next->url.authority(), next->url.target, next->query.authorization,
                     next->query.form.value_or("GET"));
}

TEST(HttpRedirect, ResolvesTheLocation) {
  EXPECT_EQ(after(301, "../x?a=/../b:c#f"), "idp.test/a/x?a=/../b:c  GET");
  EXPECT_EQ(after(302, "x"), "idp.test/a/b/x  GET");
  EXPECT_EQ(after(303, "/../x/."), "idp.test/x/  GET");
  EXPECT_EQ(after(307, "?r"), "idp.test/a/b/c?r  GET");
  EXPECT_EQ(after(300, "//other.test:1"), "other.test:1/  GET");
  EXPECT_THAT(after(302, "/a b"), HasSubstr("cannot be followed"));
}

TEST(HttpRedirect, CredentialsStayWithTheirServer) {
  const HttpQuery post{"form", "Basic"};
  EXPECT_EQ(after(307, "https://IDP.test:443/x", post), "IDP.test/x Basic form");
  EXPECT_EQ(after(302, "/x", post), "idp.test/x  GET");
  EXPECT_EQ(after(302, "https://other.test/x", {.authorization = "Basic"}), "other.test/x  GET");
  for (const char* other : {"https://other.test/", "https://idp.test:444/", "https://idp.test@other.test/"}) {
    EXPECT_THAT(after(307, other, post), HasSubstr("another server would get the credentials"));
  }
}

TEST(HttpRedirect, KeepsTheScheme) {
  EXPECT_THAT(after(302, "http://idp.test/x?secret"), HasSubstr("to http://idp.test/x is not followed"));
  EXPECT_THAT(after(302, "file:///keys"), HasSubstr("to a file is not followed"));
  for (const int status : {304, 305, 306, 308}) EXPECT_THAT(after(status, "/x"), HasSubstr("is not followed"));
}

}  // namespace
}  // namespace cordwood::security::redirect_test
