#include "broker/security/tls/reload_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/text/log_escape.h"
#include "base/text/strings.h"

namespace cordwood::broker {
namespace {

using security::CertificateInfo;
using CertificateChains = std::vector<std::vector<CertificateInfo>>;

bool has_same_subject(const CertificateInfo& a, const CertificateInfo& b) {
  return equals_ignoring_case(a.subject, b.subject);
}

// Returns an alternative name of `before` that `after` lacks, or null.
const std::string* find_lost_name(const CertificateInfo& before, const CertificateInfo& after) {
  for (const std::string& name : before.alternative_names) {
    if (std::ranges::count(after.alternative_names, name) == 0) return &name;
  }
  return nullptr;
}

// Entries are matched by content, so that neither aliases nor their order matter.
Result<void> check_kept_identity(const CertificateInfo& old, const CertificateChains& chains, bool may_change_subject,
                                 bool may_lose_names) {
  const std::string* lost_name = nullptr;
  for (const std::vector<CertificateInfo>& chain : chains) {
    if (!may_change_subject && !has_same_subject(old, chain.front())) continue;
    lost_name = may_lose_names ? nullptr : find_lost_name(old, chain.front());
    if (lost_name == nullptr) return {};
  }
  if (lost_name != nullptr) {
    return Error{Errc::invalid, fmt::format("the new certificate lacks the alternative name {}; to allow that, restart "
                                            "with ssl.allow.san.changes=true",
                                            escape_for_log(*lost_name))};
  }
  return Error{Errc::invalid,
               fmt::format("the subject changes from {} to {}; to allow that, restart with ssl.allow.dn.changes=true",
                           escape_for_log(old.subject), escape_for_log(chains.front().front().subject))};
}

Result<void> check_key_store_change(const CertificateChains& before, const CertificateChains& after,
                                    bool may_change_subject, bool may_lose_names, TimestampMs now) {
  if (before.empty() != after.empty()) {
    return Error{Errc::invalid, after.empty() ? "the new key store has no private key"
                                              : "a listener that started without a key needs a restart to get one"};
  }
  if (before.size() != after.size() && !(may_change_subject && may_lose_names)) {
    return Error{Errc::invalid,
                 fmt::format("the number of private keys changes from {} to {}", before.size(), after.size())};
  }
  for (const std::vector<CertificateInfo>& chain : before) {
    TRY(check_kept_identity(chain.front(), after, may_change_subject, may_lose_names));
  }
  for (const std::vector<CertificateInfo>& chain : after) {
    const CertificateInfo& own = chain.front();
    // An expired certificate that is already in use must not block a change of the trust store.
    const bool is_in_use = std::ranges::any_of(before, [&](const auto& old) { return old.front() == own; });
    if (!is_in_use && !own.is_valid_at(now)) return Error{Errc::invalid, own.validity_warning(now).value_or("")};
  }
  return {};
}

}  // namespace

Result<void> check_certificate_change(const security::TlsCertificates& before, const security::TlsCertificates& after,
                                      const security::Settings& settings, TimestampMs now) {
  const auto store_error = [&](const char* location_key, const char* inline_key, std::string_view why) {
    if (!settings.find(location_key)) return settings.error(inline_key, why);
    const std::string path = escape_for_log(settings.text(location_key));
    return settings.error(location_key, fmt::format("cannot use {}: {}", path, why));
  };
  const bool may_change_subject = TRY(settings.flag("ssl.allow.dn.changes", false));
  const bool may_lose_names = TRY(settings.flag("ssl.allow.san.changes", false));
  if (auto checked = check_key_store_change(before.chains, after.chains, may_change_subject, may_lose_names, now);
      !checked) {
    return store_error("ssl.keystore.location", "ssl.keystore.key", checked.error().what);
  }
  const char* problem = nullptr;
  if (before.has_trust_store != after.has_trust_store) {
    problem = "a trust store cannot be added to a running listener or removed from it";
  } else if (!before.trusted.empty() && after.trusted.empty()) {
    problem = "the new trust store has no trusted certificate";
  }
  if (problem != nullptr) return store_error("ssl.truststore.location", "ssl.truststore.certificates", problem);
  return {};
}

}  // namespace cordwood::broker
