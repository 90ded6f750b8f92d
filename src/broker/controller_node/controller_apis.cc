#include "broker/controller_node/controller_apis.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/cluster_access.h"
#include "broker/admin/config_alteration.h"
#include "broker/api/request_limits.h"
#include "broker/controller_node/commit.h"
#include "broker/controller_node/controller_security.h"
#include "broker/controller_node/security_apis.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/metadata/controller/cluster/broker_requests.h"
#include "broker/metadata/controller/cluster/config_changes.h"
#include "broker/metadata/controller/cluster/fencing.h"
#include "broker/metadata/controller/cluster/leadership.h"
#include "broker/metadata/controller/cluster/quorum_changes.h"
#include "broker/metadata/controller/cluster/registration.h"
#include "broker/metadata/controller/feature_updates.h"
#include "broker/metadata/controller/node_descriptions.h"
#include "broker/metadata/features.h"
#include "broker/metadata/first_use.h"
#include "broker/security/acl/authorized_operations.h"
#include "broker/security/acl/topic_access.h"
#include "broker/security/quotas/mutation_quota.h"
#include "protocol/header.h"
#include "protocol/messages/envelope.h"
#include "protocol/request_scan.h"

namespace cordwood::broker::controller_node {
namespace {

using metadata::Image;
using metadata::cluster::Changes;
using protocol::ErrorCode;

constexpr std::int64_t kMaxControllerRequestEntries = 1'000'000;
// Earlier versions of Fetch have no topic ids.
constexpr std::int16_t kMetadataFetchFrom = 13;

Changes unless_validating(bool validate_only, std::vector<metadata::MetadataRecord> records) {
  return validate_only ? Changes{} : Changes{.records = std::move(records)};
}

metadata::TopicRules cluster_topic_rules(const Services& services, const std::shared_ptr<MutationQuota>& quota) {
  metadata::TopicRules rules{.config = &services.config,
                             .us = services.config.node_id,
                             .random = services.environment.random,
                             .has_several_brokers = true};
  rules.gate = partition_gate(quota);
  rules.files = services.environment.fs;  // the brokers of a local cluster use the same volume
  return rules;
}

// As on a single node, the topics that a broker creates for itself are free.
std::shared_ptr<MutationQuota> client_mutation_quota(const Services& services, const Exchange& exchange) {
  if (!services.is_forwarded) return nullptr;
  return services.security.quotas().mutation_quota(exchange.peer().principal, exchange.client_id(), exchange.api_key(),
                                                   exchange.version());
}

// The forwarding broker mutes its client for the time in the response.
template <class Response>
Response with_throttle_time(Response response, const std::shared_ptr<MutationQuota>& quota) {
  response.throttle_time_ms =
      static_cast<std::int32_t>(std::min<std::int64_t>(remaining_pause(quota).value, INT32_MAX));
  return response;
}

// The requests of brokers.

bool is_from_broker(const Exchange& exchange) {
  return authorise(exchange, Operation::cluster_action, Resource::cluster, kClusterResource) == Verdict::allowed;
}

void serve(const Services& services, const Image& /*image*/, Exchange exchange, const protocol::FetchRequest& request) {
  services.log_service.fetch(std::move(exchange), request);
}

void serve(const Services& services, const Image& /*image*/, Exchange exchange,
           const protocol::FetchSnapshotRequest& request) {
  exchange.answer(services.log_service.fetch_snapshot(request));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::BrokerRegistrationRequest& request) {
  commit(services, std::move(exchange),
         metadata::cluster::decide_registration(services.config, image, services.log.cluster_id(), services.sessions,
                                                services.environment.clock->monotonic(), request));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::BrokerHeartbeatRequest& request) {
  auto [changes, response] = metadata::cluster::decide_heartbeat(services.config, image, services.sessions, request);
  if (response.error_code == ErrorCode::NONE) {
    if (!services.committer.write(std::move(changes))) response = {.error_code = kNotWritten};
    services.sessions.heard(*services.log.newest(), request, response, services.environment.clock->monotonic());
  }
  respond_when_flushed(services, std::move(exchange), response);
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::AlterPartitionRequest& request) {
  commit(services, std::move(exchange), metadata::cluster::decide_alter_partition(services.config, image, request));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::AssignReplicasToDirsRequest& request) {
  commit(services, std::move(exchange),
         metadata::cluster::decide_directory_assignment(services.config, image, request));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::AllocateProducerIdsRequest& request) {
  // It may have come in an Envelope.
  if (!is_from_broker(exchange)) {
    return exchange.answer(
        protocol::AllocateProducerIdsResponse{.error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED});
  }
  commit(services, std::move(exchange), metadata::cluster::decide_producer_ids(image, request));
}

// The requests of admin clients.

void serve(const Services& services, const Image& image, Exchange exchange, protocol::CreateTopicsRequest& request) {
  if (request.timeout_ms <= 0)
    return exchange.answer(metadata::failure_response(request, ErrorCode::REQUEST_TIMED_OUT));
  protocol::CreateTopicsResponse not_written = metadata::failure_response(request, kNotWritten);
  protocol::CreateTopicsResponse response;
  response.topics = authorize_topic_creation(exchange, request);
  const std::shared_ptr<MutationQuota> quota = client_mutation_quota(services, exchange);
  auto [records, topics] = metadata::decide_create_topics(image, request.topics, cluster_topic_rules(services, quota));
  for (const metadata::CreatedTopic& topic : topics) {
    response.topics.push_back(metadata::create_topics_entry(services.config, image, topic));
    hide_unauthorized_configs(exchange, response.topics.back());
  }
  commit(services, std::move(exchange),
         {unless_validating(request.validate_only, std::move(records)), with_throttle_time(std::move(response), quota)},
         std::move(not_written));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::DeleteTopicsRequest& request) {
  const std::vector<metadata::DeletionTarget> targets = metadata::deletion_targets(request, exchange.version());
  if (const ErrorCode code = metadata::check_deletion(services.config, request, exchange.version());
      code != ErrorCode::NONE) {
    return exchange.answer(metadata::failure_response(targets, code));
  }
  std::vector<metadata::DeletionTarget> allowed = targets;
  const std::vector<metadata::DeletedTopic> denied = authorize_topic_deletion(exchange, image, allowed);
  const std::shared_ptr<MutationQuota> quota = client_mutation_quota(services, exchange);
  auto [records, topics] = metadata::decide_delete_topics(image, allowed, partition_gate(quota));
  topics.insert(topics.end(), denied.begin(), denied.end());
  commit(services, std::move(exchange),
         {{.records = std::move(records)}, with_throttle_time(metadata::delete_topics_response(topics), quota)},
         metadata::failure_response(targets, kNotWritten));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           protocol::CreatePartitionsRequest& request) {
  if (request.timeout_ms <= 0)
    return exchange.answer(metadata::failure_response(request, ErrorCode::REQUEST_TIMED_OUT));
  protocol::CreatePartitionsResponse not_written = metadata::failure_response(request, kNotWritten);
  const std::vector<metadata::GrownTopic> denied = authorize_partition_creation(exchange, request);
  const std::shared_ptr<MutationQuota> quota = client_mutation_quota(services, exchange);
  auto [records, topics] =
      metadata::decide_create_partitions(image, request.topics, cluster_topic_rules(services, quota));
  topics.insert(topics.end(), denied.begin(), denied.end());
  commit(services, std::move(exchange),
         {unless_validating(request.validate_only, std::move(records)),
          with_throttle_time(metadata::create_partitions_response(topics), quota)},
         std::move(not_written));
}

template <class Response, class Request>
void change_configs(const Services& services, const Image& image, Exchange exchange, const Request& request,
                    configs::Alteration alteration) {
  Response response;
  std::vector<configs::ResourceChange> allowed;
  std::vector<std::size_t> positions;  // of the allowed resources in the response
  for (configs::ResourceChange& resource : metadata::resource_changes(request)) {
    const metadata::Refusal denial = may_alter_configs(exchange, resource);
    response.responses.push_back({denial.code, denial.message, resource.type, resource.name});
    if (denial.code != ErrorCode::NONE) continue;
    positions.push_back(response.responses.size() - 1);
    allowed.push_back(std::move(resource));
  }
  auto [changes, refusals] = metadata::cluster::decide_config_changes(services.config, image, allowed, alteration);
  if (!request.validate_only && !services.committer.write(std::move(changes))) {
    std::ranges::fill(refusals, metadata::Refusal{kNotWritten, std::nullopt});
  }
  for (std::size_t i = 0; i < refusals.size(); ++i) {
    response.responses[positions[i]].error_code = refusals[i].code;
    response.responses[positions[i]].error_message = refusals[i].message;
  }
  respond_when_flushed(services, std::move(exchange), std::move(response));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::AlterConfigsRequest& request) {
  change_configs<protocol::AlterConfigsResponse>(services, image, std::move(exchange), request,
                                                 configs::Alteration::complete);
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::IncrementalAlterConfigsRequest& request) {
  change_configs<protocol::IncrementalAlterConfigsResponse>(services, image, std::move(exchange), request,
                                                            configs::Alteration::incremental);
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::ElectLeadersRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  // Version 0 has no top-level error, so the partitions report it too.
  protocol::ElectLeadersResponse not_written{.error_code = kNotWritten};
  auto decided = metadata::cluster::decide_elections(services.config, image, request);
  not_written.replica_election_results = decided.response.replica_election_results;
  for (auto& topic : not_written.replica_election_results) {
    for (auto& partition : topic.partition_result) partition = {partition.partition_id, kNotWritten, std::nullopt};
  }
  commit(services, std::move(exchange), std::move(decided), std::move(not_written));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::AlterPartitionReassignmentsRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  commit(services, std::move(exchange),
         metadata::cluster::decide_reassignments(services.config, image, *services.environment.random, request),
         metadata::failure_response(request, kNotWritten));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::ListPartitionReassignmentsRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  respond_when_flushed(services, std::move(exchange), metadata::list_reassignments(image, request));
}

// Responds with NONE if the feature is enabled afterwards.
void serve_first_use(const Services& services, const Image& image, Exchange exchange,
                     const protocol::UpdateFeaturesRequest& request) {
  const metadata::FirstUse first_use(services.environment, services.log.options().metadata_dir);
  const std::string& feature = request.feature_updates.front().feature;
  std::vector<metadata::MetadataRecord> records = first_use.decide(image, feature);
  if (!records.empty()) {
    // The broker asks again after this error, but never after INVALID_UPDATE_VERSION.
    if (!services.committer.write({.records = std::move(records)})) {
      return exchange.answer(metadata::update_features_response(request, {kNotWritten, std::nullopt}));
    }
    services.committer.when_flushed([first_use, feature, raised = services.log.newest()](bool is_committed) {
      if (is_committed) first_use.finish(*raised, feature);
    });
  }
  const ErrorCode error =
      services.log.newest()->feature(feature) > 0 ? ErrorCode::NONE : ErrorCode::INVALID_UPDATE_VERSION;
  respond_when_flushed(services, std::move(exchange),
                       metadata::update_features_response(request, {error, std::nullopt}));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::UpdateFeaturesRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  if (!services.is_forwarded && request.feature_updates.size() == 1 &&
      request.feature_updates.front().upgrade_type == metadata::kUpgradeAtFirstUse) {
    return serve_first_use(services, image, std::move(exchange), request);
  }
  auto [records, refusal] = metadata::decide_feature_updates(services.config, image, request);
  const metadata::FirstUse first_use(services.environment, services.log.options().metadata_dir);
  if (const Result<void> noted = first_use.leave_to_user(records); !noted) {
    return exchange.answer(metadata::update_features_response(request, {kNotWritten, noted.error().message()}));
  }
  commit(services, std::move(exchange),
         {{.records = std::move(records)}, metadata::update_features_response(request, refusal)},
         metadata::update_features_response(request, {kNotWritten, std::nullopt}));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::UnregisterBrokerRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  commit(services, std::move(exchange), metadata::cluster::decide_unregistration(services.config, image, request));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::AddRaftVoterRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  exchange.answer(metadata::reject_new_voter(services.config, image, services.log.cluster_id(), request));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::RemoveRaftVoterRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  exchange.answer(metadata::reject_voter_removal(image, services.log.cluster_id(), request));
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::UnregisterControllerRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  commit(services, std::move(exchange), metadata::decide_controller_unregistration(services.config, image, request));
}

void serve(const Services& services, const Image& /*image*/, Exchange exchange,
           const protocol::DescribeQuorumRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  exchange.answer(services.log_service.describe_quorum(request));
}

void serve(const Services& services, const Image& /*image*/, Exchange exchange,
           const protocol::DescribeClusterRequest& request) {
  if (const auto wrong = metadata::check_endpoint_type(request, metadata::EndpointType::controller)) {
    return exchange.answer(*wrong);
  }
  const Config& config = services.config;
  protocol::DescribeClusterResponse response{.endpoint_type = request.endpoint_type,
                                             .cluster_id = services.log.cluster_id(),
                                             .controller_id = config.node_id.value};
  if (request.include_cluster_authorized_operations) {
    response.cluster_authorized_operations = cluster_operations(exchange);
  }
  response.brokers.push_back({config.node_id.value, config.controller_listener.host, config.controller_listener.port});
  exchange.answer(response);
}

void serve(const Services& services, const Image& image, Exchange exchange,
           const protocol::ApiVersionsRequest& request);

template <class Request>
void decode_and_serve(const Services& services, Exchange exchange) {
  Request request;
  if (!exchange.decode(request)) return;
  const std::shared_ptr<const Image> image = services.log.newest();
  serve(services, *image, std::move(exchange), request);
}

constexpr auto kDirect = ControllerApi::Route::direct;
constexpr auto kAlsoForwarded = ControllerApi::Route::also_forwarded;

template <class Request>
constexpr ControllerApi api(ControllerApi::Route route, std::int16_t min_version = Request::kMinVersion) {
  return {Request::kApiKey, min_version, Request::kMaxVersion, route, decode_and_serve<Request>};
}

constexpr std::array kControllerApis = {
    api<protocol::FetchRequest>(kDirect, kMetadataFetchFrom),
    api<protocol::ApiVersionsRequest>(kDirect),
    api<protocol::CreateTopicsRequest>(kAlsoForwarded),
    api<protocol::DeleteTopicsRequest>(kAlsoForwarded),
    api<protocol::CreateAclsRequest>(kAlsoForwarded),
    api<protocol::DeleteAclsRequest>(kAlsoForwarded),
    api<protocol::AlterConfigsRequest>(kAlsoForwarded),
    api<protocol::CreatePartitionsRequest>(kAlsoForwarded),
    api<protocol::CreateDelegationTokenRequest>(kAlsoForwarded),
    api<protocol::RenewDelegationTokenRequest>(kAlsoForwarded),
    api<protocol::ExpireDelegationTokenRequest>(kAlsoForwarded),
    api<protocol::ElectLeadersRequest>(kAlsoForwarded),
    api<protocol::IncrementalAlterConfigsRequest>(kAlsoForwarded),
    api<protocol::AlterPartitionReassignmentsRequest>(kAlsoForwarded),
    api<protocol::ListPartitionReassignmentsRequest>(kAlsoForwarded),
    api<protocol::AlterClientQuotasRequest>(kAlsoForwarded),
    api<protocol::AlterUserScramCredentialsRequest>(kAlsoForwarded),
    api<protocol::DescribeQuorumRequest>(kAlsoForwarded),
    api<protocol::AlterPartitionRequest>(kDirect),
    api<protocol::UpdateFeaturesRequest>(kAlsoForwarded),
    ControllerApi{protocol::EnvelopeRequest::kApiKey, protocol::EnvelopeRequest::kMinVersion,
                  protocol::EnvelopeRequest::kMaxVersion, kDirect, handle_envelope},
    api<protocol::FetchSnapshotRequest>(kDirect),
    api<protocol::DescribeClusterRequest>(kDirect),
    api<protocol::BrokerRegistrationRequest>(kDirect),
    api<protocol::BrokerHeartbeatRequest>(kDirect),
    api<protocol::UnregisterBrokerRequest>(kAlsoForwarded),
    api<protocol::AllocateProducerIdsRequest>(kAlsoForwarded),
    api<protocol::AssignReplicasToDirsRequest>(kDirect),
    api<protocol::AddRaftVoterRequest>(kAlsoForwarded),
    api<protocol::RemoveRaftVoterRequest>(kAlsoForwarded),
    api<protocol::UnregisterControllerRequest>(kAlsoForwarded),
};
static_assert(std::ranges::is_sorted(kControllerApis, {}, &ControllerApi::key));

void serve(const Services& services, const Image& /*image*/, Exchange exchange,
           const protocol::ApiVersionsRequest& request) {
  protocol::ApiVersionsResponse response;
  response.error_code =
      metadata::check_api_versions(request, exchange.version(), services.log.cluster_id(), services.config.node_id);
  if (response.error_code != ErrorCode::NONE) return exchange.answer(response);
  for (const ControllerApi& each : kControllerApis) {
    response.api_keys.push_back({each.key, each.min_version, each.max_version});
  }
  std::map<std::string, metadata::FeatureRange> supported;
  for (const metadata::SupportedFeature& feature : metadata::supported_features()) {
    supported[std::string(feature.name)] = {feature.min, feature.max};
  }
  metadata::add_feature_levels(*services.log.committed(), supported, exchange.version(), response);
  exchange.answer(response);
}

}  // namespace

const ControllerApi* find_controller_api(std::int16_t key) {
  const auto* const at = std::ranges::find(kControllerApis, key, &ControllerApi::key);
  return at == kControllerApis.end() ? nullptr : at;
}

bool is_acceptable_body(std::int16_t api_key, std::int16_t version, BytesView body) {
  constexpr protocol::RequestSize kLimit{kMaxControllerRequestEntries, kMaxRequestTextBytes};
  const protocol::RequestScan scan = protocol::scan_request(api_key, version, body, kLimit);
  return scan.is_well_formed && !scan.size.exceeds(kLimit);
}

void dispatch_request(const Services& services, protocol::Request request) {
  if (!services.log.is_open()) return request.responder.close("the controller has stopped");
  Result<protocol::RequestHeader> header = protocol::decode_request_header(request.frame->bytes());
  if (!header) return request.responder.close(header.error().message());
  Exchange exchange(std::move(request), std::move(*header), {.authorizer = services.security.authorizer()});
  if (!is_from_broker(exchange)) return exchange.close("the controller serves only brokers, which need ClusterAction");
  const ControllerApi* served = find_controller_api(exchange.api_key());
  if (served == nullptr) {
    return exchange.close(
        fmt::format("a controller does not serve API key {}; connect to a broker", exchange.api_key()));
  }
  if (exchange.version() < served->min_version || exchange.version() > served->max_version) {
    if (served->key != protocol::ApiVersionsRequest::kApiKey) {
      return exchange.close(fmt::format("version {} of API key {} is not supported", exchange.version(), served->key));
    }
    // Every client can read version 0, which tells it the versions that it may use.
    return exchange.answer_as(
        protocol::ApiVersionsResponse{.error_code = ErrorCode::UNSUPPORTED_VERSION,
                                      .api_keys = {{served->key, served->min_version, served->max_version}}},
        0);
  }
  if (!is_acceptable_body(served->key, exchange.version(), exchange.body())) {
    return exchange.close(fmt::format("the request with API key {} is malformed or too large", served->key));
  }
  served->handler(services, std::move(exchange));
}

}  // namespace cordwood::broker::controller_node
