// DescribeConfigs (key 32), versions 1-4: v3 types and documentation.
//
// Answers for topics, this broker, the cluster-wide defaults (broker ""), its loggers, groups and client metrics. As Kafka
// 4.4.0: an unknown topic is 3 with an empty text; a good answer has an empty text too; groups and subscriptions of any
// name have their defaults; a list of keys without names means all of them, and unknown names give no entry.
// The documentation of a key is Cordwood's own text.
#include <algorithm>
#include <optional>

#include "broker/admin/config_alteration.h"
#include "broker/admin/config_description.h"
#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/configs/hints/key_documentation.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/describe_configs.h"

namespace cordwood::broker {
namespace {

using configs::ConfigEntry;
using metadata::ResourceType;
using protocol::DescribeConfigsRequest;
using protocol::DescribeConfigsResponse;
using protocol::ErrorCode;

bool may_describe(const Exchange& exchange, const DescribeConfigsRequest::Resource& resource) {
  switch (static_cast<ResourceType>(resource.resource_type)) {
    case ResourceType::topic:
      return authorise(exchange, Operation::describe_configs, Resource::topic, resource.resource_name) ==
             Verdict::allowed;
    case ResourceType::group:
      return authorise(exchange, Operation::describe_configs, Resource::group, resource.resource_name) ==
             Verdict::allowed;
    case ResourceType::broker:
    case ResourceType::broker_logger:
    case ResourceType::client_metrics:
      return authorise(exchange, Operation::describe_configs, Resource::cluster, kClusterResource) == Verdict::allowed;
  }
  return true;  // the describer rejects an unknown type
}

ErrorCode code_of_denial(const DescribeConfigsRequest::Resource& resource) {
  switch (static_cast<ResourceType>(resource.resource_type)) {
    case ResourceType::topic: return ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    case ResourceType::group: return ErrorCode::GROUP_AUTHORIZATION_FAILED;
    default: return ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
  }
}

DescribeConfigsResponse::Config shown(const ConfigEntry& entry, bool with_synonyms) {
  DescribeConfigsResponse::Config config;
  config.name = entry.name;
  config.value = entry.value;
  config.read_only = entry.read_only;
  config.config_source = static_cast<std::int8_t>(entry.source);
  config.is_sensitive = entry.sensitive;
  config.config_type = static_cast<std::int8_t>(entry.type);
  if (!with_synonyms) return config;
  for (const configs::ConfigSynonym& synonym : entry.synonyms) {
    auto& listed = config.synonyms.emplace_back();
    listed.name = synonym.name;
    listed.value = synonym.value;
    listed.source = static_cast<std::int8_t>(synonym.source);
  }
  return config;
}

// The keys of `resource` must be sorted.
bool is_wanted(const DescribeConfigsRequest::Resource& resource, const std::string& name) {
  const auto& keys = resource.configuration_keys;
  return !keys || keys->empty() || std::ranges::binary_search(*keys, name);
}

}  // namespace

void handle_describe_configs(Broker& broker, Exchange exchange) {
  DescribeConfigsRequest request;
  if (!exchange.decode(request)) return;
  ConfigDescriber describer(broker.service_environment());
  ResponseBuilder<DescribeConfigsResponse> builder(broker.request_limiter(), exchange);
  DescribeConfigsResponse single;
  DescribeConfigsResponse::Result& result = single.results.emplace_back();
  for (auto& resource : request.resources) {
    if (resource.configuration_keys) std::ranges::sort(*resource.configuration_keys);
    std::optional<ConfigDescription> denied;
    if (!may_describe(exchange, resource)) denied = ConfigDescription{config_denial(code_of_denial(resource)), {}};
    const ConfigDescription& described = denied ? *denied : describer.describe({static_cast<ResourceType>(resource.resource_type), resource.resource_name});
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    result.error_code = described.refusal.code;
    result.error_message = described.refusal.message;
    result.configs.clear();
    std::size_t omitted_bytes = 0;
    for (const ConfigEntry& entry : described.entries) {
      if (is_wanted(resource, entry.name)) {
        result.configs.push_back(shown(entry, request.include_synonyms));
        if (request.include_documentation) {
          result.configs.back().documentation = configs::documentation_of(resource.resource_type, entry.name);
        }
      } else {
        omitted_bytes += entry.name.size() + (entry.value ? entry.value->size() : 0);
      }
    }
    if (!builder.add(single, static_cast<std::int64_t>(omitted_bytes))) break;
  }
  builder.respond();
}

}  // namespace cordwood::broker
