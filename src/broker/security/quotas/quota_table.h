// Finds the quota that applies to a user and a client id. The first of these entities that has the key wins:
//
//   1. user and client id           4. default user and client id           7. client id
//   2. user and default client id   5. default user and default client id   8. default client id
//   3. user                         6. default user
//
// As in Kafka, an empty client id matches no entity that has a client id, not even the default.
//
// Thread safety: const methods may run concurrently.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/metadata/image.h"
#include "broker/security/quotas/quota_names.h"

namespace cordwood::broker {

using StoredQuotas = decltype(metadata::Image::quotas);

// A limit, and the clients that share it. A default does not make clients share: each name is counted separately.
struct AppliedQuota {
  QuotaType type = QuotaType::produce;
  double per_second = 0;
  std::string_view user;       // empty if all users share it
  std::string_view client_id;  // empty if all client ids of the user share it
};

class QuotaTable {
 public:
  QuotaTable() = default;
  // Skips IP addresses, unknown keys, and values that are not positive and finite.
  explicit QuotaTable(const StoredQuotas& stored);

  // Replaces all limits of one entity.
  void set(const metadata::QuotaEntity& entity, const StoredQuotas::mapped_type& values);

  bool is_empty() const { return limit_count_ == 0; }

  // `user` is a name without "User:". The result points into the arguments.
  std::optional<AppliedQuota> find(QuotaType type, std::string_view user, std::string_view client_id) const;

 private:
  // The entities that have the same user part.
  struct UserRules {
    std::map<std::string, double, std::less<>> by_client_id;
    std::optional<double> default_client_id;
    std::optional<double> without_client_id;
  };
  struct Rules {
    std::map<std::string, UserRules, std::less<>> by_user;
    UserRules default_user;
    UserRules without_user;
  };

  // Returns whether the entity had a limit before.
  static bool set_limit(Rules& rules, const metadata::QuotaEntity& entity, std::optional<double> limit);
  static std::optional<AppliedQuota> match(const UserRules& rules, AppliedQuota client);

  std::array<Rules, kQuotaTypeCount> rules_;
  std::size_t limit_count_ = 0;
};

}  // namespace cordwood::broker
