// AlterConfigs and IncrementalAlterConfigs on a cluster member.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/config_alteration.h"
#include "broker/api/request_worker.h"
#include "broker/configs/loggers.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/pipeline/forwarding/forward.h"
#include "broker/pipeline/forwarding/forwarded_apis.h"
#include "broker/security/security.h"
#include "broker/security/tls/listener_tls.h"
#include "broker/security/tls_alteration.h"

namespace cordwood::broker {
namespace {

// Returns the result for a resource, or nothing if the controller decides. `outcome` is what this broker's image says.
std::optional<metadata::Refusal> decide_on_member(Broker& broker, const Exchange& exchange,
                                                  const configs::ResourceChange& resource,
                                                  const configs::ResourceOutcome& outcome, Commit commit) {
  using metadata::ResourceType;
  using protocol::ErrorCode;
  if (outcome.is_malformed) return outcome.refusal;
  if (metadata::Refusal denial = may_alter_configs(exchange, resource); denial.code != ErrorCode::NONE) return denial;
  const metadata::Refusal& checked = outcome.refusal;
  const auto type = static_cast<ResourceType>(resource.type);
  // Only a malformed request is rejected for other resources, because the image may lack a topic that was just created.
  if (checked.code == ErrorCode::INVALID_REQUEST || (type == ResourceType::broker && checked.code != ErrorCode::NONE)) {
    return checked;
  }
  if (alters_tls_settings(broker.config(), resource)) {
    metadata::Refusal tried =
        validate_tls_alteration(broker.config(), broker.security().tls(), *broker.image(), outcome.records);
    if (tried.code != ErrorCode::NONE) return tried;
  }
  if (type != ResourceType::broker_logger) return std::nullopt;
  metadata::Refusal result = configs::check_logger_changes(broker.config().node_id, resource.name, resource.changes);
  if (result.code == ErrorCode::NONE && commit == Commit::yes)
    configs::apply_logger_changes(broker.logger(), resource.changes);
  return result;
}

template <class Request, class Response>
void forward_config_changes(Broker& broker, Exchange exchange, configs::Alteration alteration) {
  Request request;
  if (!exchange.decode(request)) return;
  const std::vector<configs::ResourceChange> resources = metadata::resource_changes(request);
  const auto is_tls = [&broker](const configs::ResourceChange& resource) {
    return alters_tls_settings(broker.config(), resource);
  };
  // Checking the key stores reads files.
  if (std::ranges::any_of(resources, is_tls) && !RequestWorker::is_current_thread()) {
    return broker.request_worker().post(std::move(exchange), [&broker, alteration](Exchange again) {
      forward_config_changes<Request, Response>(broker, std::move(again), alteration);
    });
  }
  const std::vector<configs::ResourceOutcome> checked =
      decide_alter_configs(broker.config(), *broker.image(), resources, alteration);
  // The response has the order of the request. A forwarded resource occurs only once, and keeps this error if the
  // controller leaves it out.
  Response merged = error_response(request, {protocol::ErrorCode::UNKNOWN_SERVER_ERROR, std::nullopt});
  std::map<std::pair<std::int8_t, std::string>, std::size_t> forwarded;
  auto all = std::exchange(request.resources, {});
  for (std::size_t i = 0; i < resources.size(); ++i) {
    const std::optional<metadata::Refusal> result =
        decide_on_member(broker, exchange, resources[i], checked[i], request.validate_only ? Commit::no : Commit::yes);
    if (result) {
      merged.responses[i].error_code = result->code;
      merged.responses[i].error_message = result->message;
    } else {
      forwarded[{resources[i].type, resources[i].name}] = i;
      request.resources.push_back(std::move(all[i]));
    }
  }
  if (forwarded.empty()) return exchange.answer(merged);
  const bool may_reload = !request.validate_only;
  auto merge = [&broker, may_reload, merged = std::move(merged), forwarded = std::move(forwarded)](Response& response) {
    for (auto& result : std::exchange(response.responses, merged.responses)) {
      const auto found = forwarded.find({result.resource_type, result.resource_name});
      if (found == forwarded.end()) continue;
      if (may_reload && result.error_code == protocol::ErrorCode::NONE &&
          alters_tls_settings(broker.config(), {result.resource_type, result.resource_name, {}})) {
        broker.security().tls().reload();
      }
      response.responses[found->second] = std::move(result);
    }
  };
  forward_and_respond<Response>(broker, std::move(exchange), std::move(request), std::move(merge));
}

}  // namespace

void forward_alter_configs(Broker& broker, Exchange exchange) {
  forward_config_changes<protocol::AlterConfigsRequest, protocol::AlterConfigsResponse>(broker, std::move(exchange),
                                                                                        configs::Alteration::complete);
}

void forward_incremental_alter_configs(Broker& broker, Exchange exchange) {
  forward_config_changes<protocol::IncrementalAlterConfigsRequest, protocol::IncrementalAlterConfigsResponse>(
      broker, std::move(exchange), configs::Alteration::incremental);
}

}  // namespace cordwood::broker
