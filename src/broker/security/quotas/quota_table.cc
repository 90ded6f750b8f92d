#include "broker/security/quotas/quota_table.h"

#include <cmath>
#include <utility>

namespace cordwood::broker {

QuotaTable::QuotaTable(const StoredQuotas& stored) {
  for (const auto& [entity, values] : stored) set(entity, values);
}

void QuotaTable::set(const metadata::QuotaEntity& entity, const StoredQuotas::mapped_type& values) {
  const bool is_client = entity.parts.contains(kUserEntity) || entity.parts.contains(kClientIdEntity);
  if (!is_client || entity.parts.contains(kIpEntity)) return;
  for (std::size_t type = 0; type < kQuotaTypeCount; ++type) {
    const auto limit = values.find(kClientQuotaKeys.at(type));
    const bool is_set = limit != values.end() && std::isfinite(limit->second) && limit->second > 0;
    if (set_limit(rules_.at(type), entity, is_set ? std::optional(limit->second) : std::nullopt)) --limit_count_;
    if (is_set) ++limit_count_;
  }
}

bool QuotaTable::set_limit(Rules& rules, const metadata::QuotaEntity& entity, std::optional<double> limit) {
  const auto user = entity.parts.find(kUserEntity);
  const bool is_named = user != entity.parts.end() && user->second;
  UserRules& of_user = is_named                     ? rules.by_user[*user->second]
                       : user != entity.parts.end() ? rules.default_user
                                                    : rules.without_user;
  bool had_limit = false;
  if (const auto client = entity.parts.find(kClientIdEntity); client == entity.parts.end()) {
    had_limit = std::exchange(of_user.without_client_id, limit).has_value();
  } else if (!client->second) {
    had_limit = std::exchange(of_user.default_client_id, limit).has_value();
  } else {
    had_limit = of_user.by_client_id.erase(*client->second) > 0;
    if (limit) of_user.by_client_id.emplace(*client->second, *limit);
  }
  if (is_named && of_user.by_client_id.empty() && !of_user.default_client_id && !of_user.without_client_id) {
    rules.by_user.erase(*user->second);
  }
  return had_limit;
}

std::optional<AppliedQuota> QuotaTable::match(const UserRules& rules, AppliedQuota client) {
  std::optional<double> limit;
  if (!client.client_id.empty()) {
    const auto named = rules.by_client_id.find(client.client_id);
    limit = named != rules.by_client_id.end() ? std::optional(named->second) : rules.default_client_id;
  }
  if (!limit) {
    limit = rules.without_client_id;
    client.client_id = {};
  }
  if (!limit) return std::nullopt;
  client.per_second = *limit;
  return client;
}

std::optional<AppliedQuota> QuotaTable::find(QuotaType type, std::string_view user, std::string_view client_id) const {
  const Rules& rules = rules_.at(index_of(type));
  if (!user.empty()) {
    const AppliedQuota client{type, 0, user, client_id};
    if (const auto named = rules.by_user.find(user); named != rules.by_user.end()) {
      if (auto quota = match(named->second, client)) return quota;
    }
    if (auto quota = match(rules.default_user, client)) return quota;
  }
  return match(rules.without_user, {type, 0, {}, client_id});
}

}  // namespace cordwood::broker
