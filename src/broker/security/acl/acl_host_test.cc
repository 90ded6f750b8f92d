#include "broker/security/acl/acl_host.h"

#include <gtest/gtest.h>

#include <string_view>
#include <tuple>

namespace cordwood::broker {
namespace {

TEST(AclHost, MatchesClientsAsKafkaDoes) {
  const std::tuple<std::string_view, std::string_view, bool> cases[] = {
      {"127.0.0.1", "127.0.0.1", true},
      {"127.0.0.1", "127.0.0.2", false},
      {"127.0.0.1", "::ffff:127.0.0.1", true},
      {"127.000.0.1", "127.0.0.1", false},
      {"localhost", "127.0.0.1", false},
      {"::ffff:127.0.0.1", "127.0.0.1", false},
      {"0:0:0:0:0:0:0:1", "::1", true},
      {"::1", "::1", false},
      {"2001:DB8:0:0:0:0:0:1", "2001:db8::1", false},
      {"fe80:0:0:0:0:0:0:1%2", "fe80::1", true},
      {"10.1.2.3/8", "10.255.255.255", true},
      {"010.0.0.0/08", "10.0.0.0", true},
      {"10.0.0.0/9", "10.127.0.1", true},
      {"10.0.0.0/9", "10.128.0.1", false},
      {"10.0.0.1/32", "10.0.0.1", true},
      {"0.0.0.0/0", "192.0.2.1", true},
      {"0.0.0.0/0", "::1", false},
      {"::/0", "127.0.0.1", false},
      {"::1/128", "0:0:0:0:0:0:0:1", true},
      {"[02001:DB8::]/+33", "2001:db8:7fff::1", true},
      {"2001:db8::/33", "2001:db8:8000::1", false},
      {"10.0.0.0/33", "10.0.0.0", false},
  };
  for (const auto& [host, client, is_match] : cases) {
    const auto network = IpNetwork::of_acl_host(host);
    const auto address = IpNetwork::of_address(client);
    ASSERT_TRUE(address) << client;
    EXPECT_EQ(network && address->widened_to(network->prefix_length) == *network, is_match) << host << " " << client;
  }
}

TEST(AclHost, DescribesInvalidNetworks) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"10.0.0/8", "Could not parse [10.0.0/8]"},
      {"10.0.0.0/100", "Could not parse [10.0.0.0/100]"},
      {"10.0.0.256/33", "Value [256] not in range [0,255]"},
      {"10.0.0.0/33", "Value [33] not in range [0,32]"},
      {"::/", "Could not parse [::/] - invalid prefix length"},
      {"::/129", "Could not parse [::/129] - prefix length must be between 0 and 128"},
      {"fe80::%/64", "Could not parse [fe80::%]"},
      {"::g/64", "Could not parse [::g]"},
      {"::ffff:10.0.0.0/104", "Could not parse [::ffff:10.0.0.0] - not an IPv6 address"},
  };
  for (const auto& [cidr, message] : cases) {
    const Result<IpNetwork> network = IpNetwork::of_cidr(cidr);
    ASSERT_FALSE(network) << cidr;
    EXPECT_EQ(network.error().what, message);
  }
}

}  // namespace
}  // namespace cordwood::broker
