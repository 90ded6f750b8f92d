#include "net/admission/connection_rates.h"

#include <gtest/gtest.h>

namespace cordwood::net::connection_rates_test {
namespace {

class ConnectionRatesTest : public testing::Test {
 protected:
  ConnectionRates::Verdict connect(const std::string& listener = "A", const std::string& address = "10.0.0.1") {
    return rates_.record(listener, address, clock_.monotonic());
  }
  // Connects until a connection is delayed, and returns how many were not.
  int free_connections(const std::string& listener = "A", const std::string& address = "10.0.0.1") {
    int count = 0;
    while (count < 1000 && connect(listener, address).delay.value == 0) ++count;
    return count;
  }

  ManualClock clock_;
  ConnectionRates rates_;
};

TEST_F(ConnectionRatesTest, AllowsTenSecondsWorthAndThenDelaysByAtMostOneWindow) {
  EXPECT_EQ(free_connections(), 1000);
  rates_.reconfigure({.broker = 4});
  EXPECT_EQ(free_connections(), 40);
  for (const int expected_ms : {500, 750, 1000, 1000}) {
    const ConnectionRates::Verdict verdict = connect();
    EXPECT_EQ(verdict.delay.value, expected_ms);
    EXPECT_FALSE(verdict.must_close);
  }
  clock_.advance({11'000});
  EXPECT_EQ(free_connections(), 40);
}

TEST_F(ConnectionRatesTest, TheExemptListenerHasOnlyItsOwnRate) {
  rates_.reconfigure({.broker = 1, .listeners = {{"BROKERS", 3}}, .exempt_listener = "BROKERS"});
  EXPECT_EQ(free_connections("BROKERS"), 30);
  EXPECT_EQ(free_connections("A"), 10);
  EXPECT_EQ(free_connections("B"), 0);
}

TEST_F(ConnectionRatesTest, CountsEachAddressApartAndDoesNotCountClosedConnections) {
  rates_.reconfigure({.broker = 5, .default_per_address = 1, .addresses = {{"::1", 2}, {"10.0.0.9", 0}}});
  EXPECT_EQ(free_connections("A", "10.0.0.1"), 10);
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(connect("A", "10.0.0.1").must_close);
  EXPECT_EQ(free_connections("A", "10.0.0.2"), 10);
  EXPECT_EQ(free_connections("A", "::1"), 20);
  EXPECT_EQ(free_connections("A", "10.0.0.9"), 0);
}

}  // namespace
}  // namespace cordwood::net::connection_rates_test
