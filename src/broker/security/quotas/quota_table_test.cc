#include "broker/security/quotas/quota_table.h"

#include <gtest/gtest.h>

#include <cmath>
#include <vector>

namespace cordwood::broker::quota_table_test {
namespace {

constexpr auto kDefault = std::nullopt;

TEST(QuotaTable, EntitiesApplyInKafkasOrder) {
  struct Rule {
    metadata::QuotaEntity entity;
    std::string_view user;  // of the sensor
    std::string_view client_id;
  };
  const std::vector<Rule> rules = {
      {{{{"user", "alice"}, {"client-id", "app"}}}, "alice", "app"},
      {{{{"user", "alice"}, {"client-id", kDefault}}}, "alice", "app"},
      {{{{"user", "alice"}}}, "alice", ""},
      {{{{"user", kDefault}, {"client-id", "app"}}}, "alice", "app"},
      {{{{"user", kDefault}, {"client-id", kDefault}}}, "alice", "app"},
      {{{{"user", kDefault}}}, "alice", ""},
      {{{{"client-id", "app"}}}, "", "app"},
      {{{{"client-id", kDefault}}}, "", "app"},
  };
  StoredQuotas stored;
  stored[{{{"user", "bob"}}}]["producer_byte_rate"] = 100;
  stored[{{{"client-id", "other"}}}]["producer_byte_rate"] = 100;
  double limit = 0;
  for (const Rule& rule : rules) stored[rule.entity]["producer_byte_rate"] = ++limit;
  limit = 0;
  QuotaTable table(stored);
  for (const Rule& rule : rules) {
    const AppliedQuota quota = table.find(QuotaType::produce, "alice", "app").value_or(AppliedQuota{});
    EXPECT_EQ(quota.per_second, ++limit);
    EXPECT_EQ(quota.user, rule.user) << limit;
    EXPECT_EQ(quota.client_id, rule.client_id) << limit;
    EXPECT_FALSE(table.find(QuotaType::fetch, "alice", "app"));
    stored.erase(rule.entity);
    table.set(rule.entity, {});
  }
  EXPECT_FALSE(QuotaTable(stored).find(QuotaType::produce, "alice", "app"));
}

TEST(QuotaTable, EmptyClientIdMatchesOnlyUsers) {
  StoredQuotas stored;
  stored[{{{"client-id", kDefault}}}]["request_percentage"] = 1;
  stored[{{{"user", "alice"}, {"client-id", kDefault}}}]["request_percentage"] = 2;
  EXPECT_FALSE(QuotaTable(stored).find(QuotaType::request, "alice", ""));
  stored[{{{"user", kDefault}}}]["request_percentage"] = 3;
  EXPECT_EQ(QuotaTable(stored).find(QuotaType::request, "alice", "").value_or(AppliedQuota{}).per_second, 3);
}

TEST(QuotaTable, SkipsWhatItCannotEnforce) {
  StoredQuotas stored;
  stored[{{{"ip", "10.0.0.1"}}}] = {{"connection_creation_rate", 1}, {"producer_byte_rate", 1}};
  stored[{{{"user", "a"}}}] = {{"producer_byte_rate", 0}, {"request_percentage", std::nan("")}, {"future_rate", 1}};
  EXPECT_TRUE(QuotaTable(stored).is_empty());
}

}  // namespace
}  // namespace cordwood::broker::quota_table_test
