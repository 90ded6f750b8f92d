#include "broker/security/acl/standard_authorizer.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/metrics/registry.h"
#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "base/threads/left_right.h"
#include "broker/config.h"
#include "broker/configs/cluster_settings.h"
#include "broker/metadata/image_delta.h"
#include "broker/security/acl/acl_index.h"
#include "broker/security/acl/denial_log.h"
#include "broker/security/acl/inspector_principal.h"

namespace cordwood::broker {
namespace {

std::string_view authorizer_setting(const Config& config, const std::string& key) {
  const auto given = config.given.find(key);
  return given == config.given.end() ? std::string_view() : java_trimmed(given->second);
}

// "super.users (server.properties line 3)"
std::string setting_with_origin(const Config& config, const std::string& key) {
  const auto origin = config.origins.find(key);
  return origin == config.origins.end() ? key : fmt::format("{} ({})", key, origin->second);
}

metrics::Counter& add_denial_counter(metrics::Registry& registry) {
  std::vector<std::string> types;
  for (auto type = std::to_underlying(Resource::topic); type <= std::to_underlying(Resource::user); ++type) {
    types.push_back(to_ascii_lower(acl_name(static_cast<protocol::AclResourceType>(type))));
  }
  return registry.add_counter({"cordwood_authorization_denials_total",
                               "Operations that the authorizer denied, by type of resource.",
                               {{"resource_type", std::move(types)}}});
}

AclQuery query_of(const Exchange& request, Operation operation, Resource resource) {
  return {request.peer().principal, request.peer().remote_host, operation, resource};
}

}  // namespace

bool has_authorizer_class(const Config& config) {
  return !authorizer_setting(config, "authorizer.class.name").empty();
}

Result<AuthorizerSettings> AuthorizerSettings::from_config(const Config& config) {
  AuthorizerSettings settings;
  std::size_t position = 0;
  for (const std::string_view entry : split_at(authorizer_setting(config, "super.users"), ';')) {
    ++position;
    const std::string_view principal = java_trimmed(entry);
    if (principal.empty()) continue;
    // DescribeConfigs hides this setting, and it may come from a config provider, so the error does not quote it.
    if (!principal.contains(':')) {
      return Error{Errc::invalid,
                   fmt::format("Entry {} of {} is not of the form TYPE:NAME. Separate principals with semicolons, as "
                               "in User:admin;User:broker",
                               position, setting_with_origin(config, "super.users"))};
    }
    settings.super_users.emplace(principal);
  }
  settings.allow_everyone_if_no_acl_found =
      equals_ignoring_case(authorizer_setting(config, "allow.everyone.if.no.acl.found"), "true");
  return settings;
}

struct StandardAuthorizer::Impl {
  using Index = std::optional<AclIndex>;  // absent before the first update()

  bool is_super_user(const AclQuery& query) const { return settings.super_users.contains(query.principal); }

  AclDecision decide(const Index& acls, const AclQuery& query, std::string_view name) const {
    if (is_super_user(query)) return {.is_allowed = true};
    if (!acls) return {};
    AclDecision decision = acls->decide(query, name);
    if (!decision.is_covered) decision.is_allowed = settings.allow_everyone_if_no_acl_found;
    return decision;
  }

  void report(const Denial& denial) {
    denials.add(static_cast<std::size_t>(denial.query.resource) - static_cast<std::size_t>(Resource::topic));
    denial_log.add(denial);
  }

  const AuthorizerSettings settings;
  metrics::Counter& denials;
  DenialLog denial_log;
  LeftRight<Index> index{};
};

Result<std::shared_ptr<StandardAuthorizer>> StandardAuthorizer::open(const Config& config, const Clock& clock,
                                                                     Logger& logger, metrics::Registry& registry) {
  const std::string_view class_name = authorizer_setting(config, "authorizer.class.name");
  if (class_name.empty()) return std::shared_ptr<StandardAuthorizer>();
  if (class_name != kStandardAuthorizerClass) {
    return Error{Errc::unsupported, fmt::format("{} names the class {}, but Cordwood cannot load Java classes. Use {}",
                                                setting_with_origin(config, "authorizer.class.name"),
                                                escape_for_log(class_name), kStandardAuthorizerClass)};
  }
  AuthorizerSettings settings = TRY(AuthorizerSettings::from_config(config));
  // The subject of a certificate contains commas, so a comma alone is no sign of an error.
  if (std::ranges::any_of(settings.super_users, [](const std::string& principal) {
        return principal.contains(",User:") || principal.contains(", User:");
      })) {
    logger.warn("{} has principals that are separated by a comma, so they count as one name. Use semicolons",
                setting_with_origin(config, "super.users"));
  }
  // Other nodes would not know this principal, so the inspector of a member logs in as the broker does.
  if (!configs::connects_to_other_nodes(config)) settings.super_users.emplace(kInspectorPrincipal);
  return std::make_shared<StandardAuthorizer>(std::move(settings), clock, logger, registry);
}

StandardAuthorizer::StandardAuthorizer(AuthorizerSettings settings, const Clock& clock, Logger& logger,
                                       metrics::Registry& registry)
    : impl_(new Impl{std::move(settings), add_denial_counter(registry), DenialLog(clock, logger)}) {}

StandardAuthorizer::~StandardAuthorizer() = default;

void StandardAuthorizer::update(const std::shared_ptr<const metadata::Image>& image) {
  impl_->index.update([&](Impl::Index& index) { index.emplace(image->acls); });
}

void StandardAuthorizer::apply(const metadata::ImageChange& change) {
  if (change.delta.acls.empty()) return;
  impl_->index.update([&](Impl::Index& index) {
    for (const auto& [id, acl] : change.delta.acls) {
      if (const auto old = change.before.acls.find(id); old != change.before.acls.end())
        index.value().remove(old->second);
      if (acl) index.value().add(*acl);
    }
  });
}

Verdict StandardAuthorizer::authorize(const Exchange& request, Operation operation, Resource resource,
                                      std::string_view name) const {
  if (authorize_quietly(request, operation, resource, name) == Verdict::allowed) return Verdict::allowed;
  // Logging may block, so it happens outside of read(), with copies of the ACL's texts.
  Denial denial{query_of(request, operation, resource), name, request.api_key()};
  std::array<std::string, 3> texts;
  impl_->index.read([&](const Impl::Index& index) {
    denial.are_acls_loaded = index.has_value();
    denial.acl = impl_->decide(index, denial.query, name).denied_by;
    if (!denial.acl) return;
    denial.acl->resource_name = texts[0] = denial.acl->resource_name;
    denial.acl->principal = texts[1] = denial.acl->principal;
    denial.acl->host = texts[2] = denial.acl->host;
  });
  impl_->report(denial);
  return Verdict::denied;
}

Verdict StandardAuthorizer::authorize_quietly(const Exchange& request, Operation operation, Resource resource,
                                              std::string_view name) const {
  const AclQuery query = query_of(request, operation, resource);
  const bool is_allowed =
      impl_->index.read([&](const Impl::Index& index) { return impl_->decide(index, query, name).is_allowed; });
  return is_allowed ? Verdict::allowed : Verdict::denied;
}

Verdict StandardAuthorizer::authorize_any(const Exchange& request, Operation operation, Resource resource) const {
  // Kafka first tries this very name. That admits super users, and everyone while resources are open by default.
  constexpr std::string_view kProbeName = "hardcode";
  const AclQuery query = query_of(request, operation, resource);
  const bool is_allowed = impl_->index.read([&](const Impl::Index& index) {
    return impl_->decide(index, query, kProbeName).is_allowed || (index && index->allows_any(query));
  });
  return is_allowed ? Verdict::allowed : Verdict::denied;
}

}  // namespace cordwood::broker
