#include "broker/security/quotas/ip_rates.h"

#include <gtest/gtest.h>

namespace cordwood::broker::ip_rates_test {
namespace {

void set_rate(metadata::Image& image, const std::optional<std::string>& name, double rate) {
  image.quotas[{{{"ip", name}}}]["connection_creation_rate"] = rate;
}

TEST(IpRates, AddressesAreSpelledLikeThoseOfPeers) {
  EXPECT_EQ(canonical_ip_address("10.0.0.1"), "10.0.0.1");
  EXPECT_EQ(canonical_ip_address("0:0:0:0:0:0:0:1"), "::1");
  EXPECT_EQ(canonical_ip_address("[FE80::A]"), "fe80::a");
  EXPECT_EQ(canonical_ip_address("::ffff:10.0.0.1"), "10.0.0.1");
  for (const std::string& name : {std::string(), std::string("["), std::string("host"), std::string("::1\0x", 5)}) {
    EXPECT_EQ(canonical_ip_address(name), std::nullopt) << name;
  }
}

TEST(IpRates, HostNamesAreResolvedOnlyWhenAnIpQuotaChanges) {
  int lookups = 0;
  IpRateTracker tracker([&](const std::string& name) -> std::optional<std::string> {
    ++lookups;
    return name == "known" ? std::optional<std::string>("10.0.0.1") : std::nullopt;
  });
  metadata::Image image;
  EXPECT_EQ(tracker.update(image), std::nullopt);
  set_rate(image, std::nullopt, 100);
  set_rate(image, "10.0.0.1", 7);
  set_rate(image, "known", 5);
  set_rate(image, "unknown", 1);
  EXPECT_EQ(tracker.update(image), (IpConnectionRates{{{"10.0.0.1", 5}}, 100}));
  image.quotas[{{{"user", "alice"}}}]["producer_byte_rate"] = 1;
  EXPECT_EQ(tracker.update(image), std::nullopt);
  EXPECT_EQ(lookups, 2);
  EXPECT_EQ(tracker.update(metadata::Image()), IpConnectionRates());
}

}  // namespace
}  // namespace cordwood::broker::ip_rates_test
