#include "broker/security/quotas/quota_table.h"

#include <cmath>

namespace cordwood::broker {

QuotaTable::QuotaTable(const StoredQuotas& stored) {
  for (const auto& [entity, values] : stored) {
    const bool is_client = entity.parts.contains(kUserEntity) || entity.parts.contains(kClientIdEntity);
    if (!is_client || entity.parts.contains(kIpEntity)) continue;
    for (std::size_t type = 0; type < kQuotaTypeCount; ++type) {
      const auto limit = values.find(kClientQuotaKeys.at(type));
      if (limit == values.end() || !std::isfinite(limit->second) || limit->second <= 0) continue;
      add(rules_.at(type), entity, limit->second);
      is_empty_ = false;
    }
  }
}

void QuotaTable::add(Rules& rules, const metadata::QuotaEntity& entity, double limit) {
  UserRules* of_user = &rules.without_user;
  if (const auto part = entity.parts.find(kUserEntity); part != entity.parts.end()) {
    const std::optional<std::string>& user = part->second;
    of_user = user ? &rules.by_user[*user] : &rules.default_user;
  }
  const auto part = entity.parts.find(kClientIdEntity);
  if (part == entity.parts.end()) {
    of_user->without_client_id = limit;
  } else if (const std::optional<std::string>& client_id = part->second) {
    of_user->by_client_id[*client_id] = limit;
  } else {
    of_user->default_client_id = limit;
  }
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
