// The choices are those of Java 17's default ProxySelector.
#include "security/http/proxy_selector.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "security/java_options.h"

namespace cordwood::security::proxy_selector_test {
namespace {

using testing::HasSubstr;

std::string proxy_for(const std::string& url, const std::string& options) {
  Settings settings;
  add_java_variables(settings, {{"KAFKA_OPTS", options}});
  const auto proxy = select_proxy(settings, *Url::parse(url));
  if (!proxy) return proxy.error().what;
  return *proxy ? fmt::format("{}:{}", (*proxy)->host, (*proxy)->port) : "direct";
}

TEST(ProxySelector, EachSchemeHasItsOwnOptions) {
  EXPECT_EQ(proxy_for("https://a.test", "-Dhttp.proxyHost=p"), "direct");
  EXPECT_EQ(proxy_for("https://a.test", "-Dhttps.proxyHost=p"), "p:443");
  EXPECT_EQ(proxy_for("https://a.test", "-DproxyHost=p -Dhttps.proxyPort=7"), "p:7");
  EXPECT_EQ(proxy_for("http://a.test", "-Dhttp.proxyHost=p -DproxyPort=8 -DsocksProxyHost=s"), "p:8");
  EXPECT_EQ(proxy_for("file:/a", "-DproxyHost=p"), "direct");
}

TEST(ProxySelector, SkipsTheListedHostsAndLoopback) {
  const std::string options = "-DproxyHost=p -Dhttp.nonProxyHosts=";
  EXPECT_EQ(proxy_for("http://127.0.0.1", "-DproxyHost=p"), "direct");
  EXPECT_EQ(proxy_for("http://[::1]", options + "x"), "direct");
  EXPECT_EQ(proxy_for("http://127.0.0.1", options), "p:80");
  EXPECT_EQ(proxy_for("https://A.test", options + "\"x|*.TEST\""), "direct");
  EXPECT_EQ(proxy_for("https://a.test", options + "*"), "direct");
  EXPECT_EQ(proxy_for("https://a.b.test", options + "a.*.test|b.test"), "p:443");
}

TEST(ProxySelector, NeverBypassesAProxyThatItCannotUse) {
  EXPECT_THAT(proxy_for("http://a.test", "-DsocksProxyHost=p"), HasSubstr("cannot use a SOCKS proxy"));
  EXPECT_THAT(proxy_for("http://a.test", "-Dhttp.proxyHost=http://p:1"), HasSubstr("give only a host name"));
  EXPECT_THAT(proxy_for("http://a.test", "-Dhttp.proxyHost=p -Dhttp.proxyPort=x"), HasSubstr("-Dhttp.proxyPort"));
}

}  // namespace
}  // namespace cordwood::security::proxy_selector_test
