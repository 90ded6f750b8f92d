#include "broker/admin/config_alteration.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "broker/admin/detail/controller_submission.h"
#include "broker/admin/error_responses.h"
#include "broker/authorizer.h"
#include "broker/configs/loggers.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/metadata/metadata_record.h"
#include "broker/security/tls_alteration.h"

namespace cordwood::broker {
namespace {

using configs::Alteration;
using configs::ResourceChange;
using configs::ResourceOutcome;
using metadata::Refusal;
using metadata::ResourceType;
using protocol::ErrorCode;

bool is_logger(const ResourceChange& resource) {
  return resource.type == static_cast<std::int8_t>(ResourceType::broker_logger);
}

// Calls `done` with one result for each resource, in their order.
void submit_alteration(const AlterationDependencies& deps, const Exchange& exchange,
                       std::vector<ResourceChange> resources, Alteration alteration, Commit commit,
                       std::function<void(const std::vector<Refusal>&)> done) {
  std::vector<Refusal> denials;
  for (const ResourceChange& resource : resources) denials.push_back(may_alter_configs(exchange, resource));
  submit_to_controller(deps.controller, [deps, resources = std::move(resources), denials = std::move(denials),
                                         alteration, commit, done = std::move(done)](const metadata::Image& image) {
    std::vector<ResourceOutcome> outcomes = decide_alter_configs(deps.env.config, image, resources, alteration);
    auto refusals = std::make_shared<std::vector<Refusal>>(denials);
    metadata::Controller::Decision decision;
    bool reloads_tls = false;
    for (std::size_t i = 0; i < resources.size(); ++i) {
      Refusal& refusal = (*refusals)[i];
      if (refusal.code != ErrorCode::NONE && !outcomes[i].is_malformed) continue;
      refusal = outcomes[i].refusal;
      if (refusal.code == ErrorCode::NONE && is_logger(resources[i])) {
        refusal = configs::check_logger_changes(deps.env.config.node_id, resources[i].name, resources[i].changes);
        if (refusal.code == ErrorCode::NONE && commit == Commit::yes) {
          configs::apply_logger_changes(deps.env.logger, resources[i].changes);
        }
      }
      const bool is_tls = refusal.code == ErrorCode::NONE && alters_tls_settings(deps.env.config, resources[i]);
      if (is_tls) refusal = validate_tls_alteration(deps.env.config, deps.tls, image, outcomes[i].records);
      if (refusal.code != ErrorCode::NONE || commit == Commit::no) continue;
      reloads_tls = reloads_tls || is_tls;
      for (metadata::ConfigRecord& record : outcomes[i].records) {
        decision.records.push_back(metadata::record_for(image.metadata_version(), std::move(record)));
      }
    }
    decision.done = [deps, refusals, reloads_tls, done](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      if (outcome && reloads_tls) deps.tls.reload();
      if (!outcome) std::ranges::fill(*refusals, Refusal{ErrorCode::KAFKA_STORAGE_ERROR, std::nullopt});
      done(*refusals);
    };
    return decision;
  });
}

template <class Request>
void alter_and_respond(const AlterationDependencies& deps, Exchange exchange, const Request& request,
                       Alteration alteration) {
  const auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_alteration(deps, *waiting, metadata::resource_changes(request), alteration,
                    request.validate_only ? Commit::no : Commit::yes,
                    [waiting, response = error_response(request, {})](const std::vector<Refusal>& results) mutable {
                      for (std::size_t i = 0; i < results.size(); ++i) {
                        response.responses[i].error_code = results[i].code;
                        response.responses[i].error_message = results[i].message;
                      }
                      waiting->answer(response);
                    });
}

}  // namespace

Refusal config_denial(ErrorCode code) {
  if (code == ErrorCode::TOPIC_AUTHORIZATION_FAILED) return {code, "Topic authorization failed."};
  if (code == ErrorCode::GROUP_AUTHORIZATION_FAILED) return {code, "Group authorization failed."};
  return {code, "Cluster authorization failed."};
}

Refusal may_alter_configs(const Exchange& exchange, const ResourceChange& resource) {
  auto ask = [&](Resource kind, std::string_view name, ErrorCode denial) -> Refusal {
    if (authorise(exchange, Operation::alter_configs, kind, name) == Verdict::allowed) return {};
    // Kafka's broker rejects these two itself, without a text. Its controller rejects the others.
    const auto type = static_cast<ResourceType>(resource.type);
    if (type == ResourceType::broker || type == ResourceType::broker_logger) return {denial, std::nullopt};
    return config_denial(denial);
  };
  switch (static_cast<ResourceType>(resource.type)) {
    case ResourceType::topic:
      return ask(Resource::topic, resource.name, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    case ResourceType::group:
      return ask(Resource::group, resource.name, ErrorCode::GROUP_AUTHORIZATION_FAILED);
    default:
      return ask(Resource::cluster, kClusterResource, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
  }
}

void alter_configs(const AlterationDependencies& deps, Exchange exchange,
                   const protocol::AlterConfigsRequest& request) {
  alter_and_respond(deps, std::move(exchange), request, Alteration::complete);
}

void alter_configs(const AlterationDependencies& deps, Exchange exchange,
                   const protocol::IncrementalAlterConfigsRequest& request) {
  alter_and_respond(deps, std::move(exchange), request, Alteration::incremental);
}

}  // namespace cordwood::broker
