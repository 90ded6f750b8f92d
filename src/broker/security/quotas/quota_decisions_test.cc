// The messages are those of Kafka 4.4.0. tests/scenarios/test_security_quotas.py compares many more with it.
#include "broker/security/quotas/quota_decisions.h"

#include <gtest/gtest.h>

#include <cmath>

namespace cordwood::broker::quota_decisions_test {
namespace {

using protocol::ErrorCode;
using Alter = protocol::AlterClientQuotasRequest;
using Describe = protocol::DescribeClientQuotasRequest;

metadata::Image example_image() {
  metadata::Image image;
  image.quotas[{{{"user", "alice"}}}]["producer_byte_rate"] = 10;
  image.quotas[{{{"user", "alice"}, {"client-id", std::nullopt}}}]["producer_byte_rate"] = 20;
  image.quotas[{{{"user", std::nullopt}}}]["producer_byte_rate"] = 30;
  return image;
}

QuotaDecision decide(std::vector<Alter::Entry> entries) {
  return decide_quota_changes(example_image(), {.entries = std::move(entries)}, {"known"});
}

TEST(AlterQuotas, InvalidEntryLeavesNoRecordAndOthersGoAhead) {
  const std::vector<Alter::Entity> user{{"user", "u"}};
  const std::vector<std::pair<Alter::Entry, std::string>> cases = {
      {{{}, {}}, "Invalid empty client quota entity"},
      {{{{"group", "g"}}, {}}, "Unhandled client quota entity type: group"},
      {{{{"user", ""}}, {}}, "Empty user not supported"},
      {{{{"ip", "unknown"}}, {}}, "unknown is not a valid IP or resolvable host."},
      {{{{"ip", "::1"}}, {{"producer_byte_rate", 1}}}, "Invalid configuration key producer_byte_rate"},
      {{{{"ip", "::1"}}, {{"connection_creation_rate", 3e9}}},
       "Proposed value for connection_creation_rate is too large for an INT."},
      {{user, {{"request_percentage", 1}, {"producer_byte_rate", 1.5}}},
       "producer_byte_rate cannot be a fractional value."},
      {{user, {{"request_percentage", 0}}}, "Quota request_percentage must be greater than 0"},
      {{user, {{"request_percentage", std::nan("")}}}, "Quota request_percentage must be a finite number"},
      {{user, {{"request_percentage", 1}, {"request_percentage", 2}}},
       "Ignoring duplicate entity ClientQuotaEntity(entries={user=u})"},
  };
  for (const auto& [entry, message] : cases) {
    const QuotaDecision decision = decide({entry, {{{"ip", "known"}}, {{"connection_creation_rate", 1}}}});
    ASSERT_EQ(decision.response.entries.size(), 2U) << message;
    EXPECT_EQ(decision.response.entries[0].error_code, ErrorCode::INVALID_REQUEST) << message;
    EXPECT_EQ(decision.response.entries[0].error_message, message);
    EXPECT_EQ(decision.response.entries[1].error_code, ErrorCode::NONE) << message;
    EXPECT_EQ(decision.records.size(), 1U) << message;
  }
}

TEST(AlterQuotas, OnlyChangesAreRecorded) {
  const std::vector<Alter::Entity> alice{{"user", "alice"}};
  EXPECT_TRUE(decide({{alice, {{"producer_byte_rate", 10}, {"consumer_byte_rate", 0, true}}}}).records.empty());
  const Alter::Entry removal{alice, {{"producer_byte_rate", 0, true}}};
  EXPECT_EQ(decide({removal}).records.size(), 1U);
  EXPECT_TRUE(decide_quota_changes(example_image(), {{removal}, true}, {}).records.empty());
}

TEST(AlterQuotas, TooManyHostNamesAreRejectedWithoutALookup) {
  Alter request;
  for (std::size_t i = 0; i <= kMaxQuotaHostNames; ++i)
    request.entries.push_back({{{"ip", "h" + std::to_string(i)}}, {}});
  const std::set<std::string> known = resolvable_hosts(quota_host_names(request), [](const std::string& name) {
    ADD_FAILURE() << name;
    return std::optional<std::string>();
  });
  const QuotaDecision decision = decide_quota_changes({}, request, known);
  EXPECT_EQ(decision.response.entries.back().error_code, ErrorCode::INVALID_REQUEST);
}

TEST(DescribeQuotas, FiltersByNameDefaultAndStrictness) {
  const auto rates = [](const Describe& request) {
    std::set<double> found;
    const auto response = describe_client_quotas(example_image(), request);
    if (!response.entries) return std::set<double>{-1};
    for (const auto& entry : *response.entries) found.insert(entry.values.front().value);
    return found;
  };
  EXPECT_EQ(rates({{}, false}), (std::set<double>{10, 20, 30}));
  EXPECT_EQ(rates({{}, true}), std::set<double>());
  EXPECT_EQ(rates({{{"user", 0, "alice"}}, false}), (std::set<double>{10, 20}));
  EXPECT_EQ(rates({{{"user", 1, std::nullopt}}, false}), std::set<double>{30});
  EXPECT_EQ(rates({{{"user", 2, std::nullopt}}, true}), (std::set<double>{10, 30}));
  EXPECT_EQ(rates({{{"user", 0, std::nullopt}}, false}), std::set<double>{-1});
}

}  // namespace
}  // namespace cordwood::broker::quota_decisions_test
