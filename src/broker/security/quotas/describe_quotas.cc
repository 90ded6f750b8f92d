#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "broker/authorizer.h"
#include "broker/metadata/controller/placement.h"
#include "broker/security/quotas/quota_decisions.h"
#include "broker/security/quotas/quota_names.h"

namespace cordwood::broker {
namespace {

using QuotaFilter = protocol::DescribeClientQuotasRequest;

constexpr std::int8_t kMatchExactName = 0;
constexpr std::int8_t kMatchDefaultName = 1;
constexpr std::int8_t kMatchAnyName = 2;

std::optional<metadata::Refusal> check_quota_match(const QuotaFilter::Component& component) {
  switch (component.match_type) {
    case kMatchExactName:
      if (component.match) return std::nullopt;
      return metadata::invalid_request("Request specified MATCH_TYPE_EXACT, but set match string to null.");
    case kMatchDefaultName:
      if (!component.match) return std::nullopt;
      return metadata::invalid_request("Request specified MATCH_TYPE_DEFAULT, but also specified a match string.");
    case kMatchAnyName:
      if (!component.match) return std::nullopt;
      return metadata::invalid_request("Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.");
    default:
      return metadata::invalid_request(fmt::format("Unknown match type {}", int{component.match_type}));
  }
}

std::optional<metadata::Refusal> check_quota_filter(const QuotaFilter& filter) {
  std::set<std::string> types;
  for (const QuotaFilter::Component& component : filter.components) {
    const std::string& type = component.entity_type;
    if (type.empty()) return metadata::invalid_request("Invalid empty entity type.");
    if (!types.insert(type).second) {
      return metadata::invalid_request(fmt::format("Entity type {} cannot appear more than once in the filter.", type));
    }
    if (type != kUserEntity && type != kClientIdEntity && type != kIpEntity) {
      return metadata::Refusal{protocol::ErrorCode::UNSUPPORTED_VERSION, "Unsupported entity type " + type};
    }
    if (auto error = check_quota_match(component)) return error;
  }
  if (types.contains(kIpEntity) && types.size() > 1) {
    return metadata::invalid_request(
        "Invalid entity filter component combination. IP filter component should not be used with user or clientId "
        "filter component.");
  }
  return std::nullopt;
}

bool matches_quota_filter(const metadata::QuotaEntity& entity, const QuotaFilter& filter) {
  if (filter.strict && entity.parts.size() != filter.components.size()) return false;
  return std::ranges::all_of(filter.components, [&](const QuotaFilter::Component& component) {
    const auto part = entity.parts.find(component.entity_type);
    return part != entity.parts.end() && (component.match_type == kMatchAnyName || part->second == component.match);
  });
}

}  // namespace

bool may_describe_quotas(const Exchange& request) {
  return authorise(request, Operation::describe_configs, Resource::cluster, kClusterResource) == Verdict::allowed;
}

protocol::DescribeClientQuotasResponse describe_client_quotas(const metadata::Image& image,
                                                              const QuotaFilter& request) {
  protocol::DescribeClientQuotasResponse response;
  if (const auto error = check_quota_filter(request)) {
    response.error_code = error->code;
    response.error_message = error->message;
    response.entries.reset();
    return response;
  }
  response.error_message = "";
  auto& entries = response.entries.emplace();
  for (const auto& [entity, values] : image.quotas) {
    if (!matches_quota_filter(entity, request)) continue;
    auto& entry = entries.emplace_back();
    for (const auto& [type, name] : entity.parts) entry.entity.push_back({type, name});
    for (const auto& [key, value] : values) entry.values.push_back({key, value});
  }
  return response;
}

}  // namespace cordwood::broker
