#include "broker/pipeline/forwarding/forwarded_apis.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/cluster_access.h"
#include "broker/authorizer.h"
#include "broker/metadata/controller/admin_responses.h"
#include "broker/pipeline/forwarding/forward.h"
#include "broker/security/acl/acl_requests.h"
#include "broker/security/acl/standard_authorizer.h"
#include "broker/security/acl/topic_access.h"
#include "broker/security/tokens/token_access.h"

namespace cordwood::broker {
namespace {

template <class Request>
void forward_whole_request(Broker& broker, Exchange exchange, Request request) {
  forward_and_respond<decltype(error_response(request, {}))>(broker, std::move(exchange), std::move(request));
}

// Forwards `allowed`, and adds the entries in `denied` to `results` of the response.
template <class Request, class Response, class Entry>
void forward_allowed_topics(Broker& broker, Exchange exchange, Request allowed, std::vector<Entry> denied,
                            std::vector<Entry> Response::* results) {
  forward_and_respond<Response>(broker, std::move(exchange), std::move(allowed),
                                [results, denied = std::move(denied)](Response& response) {
                                  std::ranges::copy(denied, std::back_inserter(response.*results));
                                });
}

void forward_create_topics(Broker& broker, Exchange exchange) {
  using protocol::CreateTopicsResponse;
  protocol::CreateTopicsRequest request;
  if (!exchange.decode(request)) return;
  std::vector<CreateTopicsResponse::Topic> denied = authorize_topic_creation(exchange, request);
  forward_allowed_topics(broker, std::move(exchange), std::move(request), std::move(denied),
                         &CreateTopicsResponse::topics);
}

// authorize_topic_deletion() lets a topic pass that the image lacks, because the controller may know it and has the
// same ACLs. It does not have the authorizer of a host program, so such a topic is denied unless its name is allowed.
void deny_unknown_topics(const Exchange& exchange, const metadata::Image& image,
                         std::vector<metadata::DeletionTarget>& targets, std::vector<metadata::DeletedTopic>& denied) {
  if (authorize_quietly(exchange, Operation::remove, Resource::cluster, kClusterResource) == Verdict::allowed) return;
  std::erase_if(targets, [&](const metadata::DeletionTarget& target) {
    const bool is_allowed =
        target.name ? authorize_quietly(exchange, Operation::remove, Resource::topic, *target.name) == Verdict::allowed
                    : image.topic(target.id) != nullptr;
    if (is_allowed) return false;
    denied.push_back(
        {target.name, target.id, {protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED, "Topic authorization failed."}});
    return true;
  });
}

void forward_delete_topics(Broker& broker, Exchange exchange) {
  protocol::DeleteTopicsRequest request;
  if (!exchange.decode(request)) return;
  const std::shared_ptr<const metadata::Image> image = broker.image();
  std::vector<metadata::DeletionTarget> targets = metadata::deletion_targets(request, exchange.version());
  std::vector<metadata::DeletedTopic> denied = authorize_topic_deletion(exchange, *image, targets);
  if (!has_authorizer_class(broker.config())) deny_unknown_topics(exchange, *image, targets, denied);
  const bool has_ids = request.topic_names.empty();
  request.topics.clear();
  request.topic_names.clear();
  for (const metadata::DeletionTarget& target : targets) {
    if (has_ids) {
      request.topics.push_back({target.name, target.id});
    } else {
      request.topic_names.push_back(target.name.value_or(""));
    }
  }
  forward_allowed_topics(broker, std::move(exchange), std::move(request),
                         metadata::delete_topics_response(denied).responses,
                         &protocol::DeleteTopicsResponse::responses);
}

void forward_create_partitions(Broker& broker, Exchange exchange) {
  protocol::CreatePartitionsRequest request;
  if (!exchange.decode(request)) return;
  const std::vector<metadata::GrownTopic> denied = authorize_partition_creation(exchange, request);
  forward_allowed_topics(broker, std::move(exchange), std::move(request),
                         metadata::create_partitions_response(denied).results,
                         &protocol::CreatePartitionsResponse::results);
}

template <class Request>
void forward_cluster_request(Broker& broker, Exchange exchange) {
  Request request;
  if (!exchange.decode(request) || !admit_cluster_request(exchange, request)) return;
  forward_whole_request(broker, std::move(exchange), std::move(request));
}

// As in Kafka, it is the controller that responds with SECURITY_DISABLED if it has no authorizer.
template <class Request>
void forward_acl_change(Broker& broker, Exchange exchange) {
  Request request;
  if (!exchange.decode(request)) return;
  if (has_unknown_element(request)) return exchange.close("an ACL in the request has an UNKNOWN element");
  const std::optional<metadata::Refusal> error = authorize_acl_request(exchange);
  if (error && error->code != protocol::ErrorCode::SECURITY_DISABLED) {
    return exchange.answer(acl_error_response(request, *error));
  }
  forward_whole_request(broker, std::move(exchange), std::move(request));
}

void forward_token_creation(Broker& broker, Exchange exchange) {
  protocol::CreateDelegationTokenRequest request;
  if (!exchange.decode(request)) return;
  if (const auto rejection = reject_token_creation(exchange, request)) return exchange.answer(*rejection);
  forward_whole_request(broker, std::move(exchange), std::move(request));
}

template <class Request, auto kReject>
void forward_token_change(Broker& broker, Exchange exchange) {
  Request request;
  if (!exchange.decode(request)) return;
  if (const auto rejection = kReject(exchange)) return exchange.answer(*rejection);
  forward_whole_request(broker, std::move(exchange), std::move(request));
}

struct ForwardedApi {
  std::int16_t key;
  Handler handler;
};

template <class Request>
constexpr ForwardedApi kClusterApi{Request::kApiKey, forward_cluster_request<Request>};

template <class Request>
constexpr ForwardedApi kAclApi{Request::kApiKey, forward_acl_change<Request>};

template <class Request, auto kReject>
constexpr ForwardedApi kTokenApi{Request::kApiKey, forward_token_change<Request, kReject>};

constexpr std::array kForwardedApis = {
    ForwardedApi{protocol::CreateTopicsRequest::kApiKey, forward_create_topics},
    ForwardedApi{protocol::DeleteTopicsRequest::kApiKey, forward_delete_topics},
    kAclApi<protocol::CreateAclsRequest>,
    kAclApi<protocol::DeleteAclsRequest>,
    ForwardedApi{protocol::AlterConfigsRequest::kApiKey, forward_alter_configs},
    ForwardedApi{protocol::CreatePartitionsRequest::kApiKey, forward_create_partitions},
    ForwardedApi{protocol::CreateDelegationTokenRequest::kApiKey, forward_token_creation},
    kTokenApi<protocol::RenewDelegationTokenRequest, reject_token_renewal>,
    kTokenApi<protocol::ExpireDelegationTokenRequest, reject_token_expiry>,
    kClusterApi<protocol::ElectLeadersRequest>,
    ForwardedApi{protocol::IncrementalAlterConfigsRequest::kApiKey, forward_incremental_alter_configs},
    kClusterApi<protocol::AlterPartitionReassignmentsRequest>,
    kClusterApi<protocol::ListPartitionReassignmentsRequest>,
    kClusterApi<protocol::AlterClientQuotasRequest>,
    kClusterApi<protocol::AlterUserScramCredentialsRequest>,
    kClusterApi<protocol::DescribeQuorumRequest>,
    kClusterApi<protocol::UpdateFeaturesRequest>,
    kClusterApi<protocol::UnregisterBrokerRequest>,
    kClusterApi<protocol::AddRaftVoterRequest>,
    kClusterApi<protocol::RemoveRaftVoterRequest>,
    kClusterApi<protocol::UnregisterControllerRequest>,
};

}  // namespace

Handler forwarding_handler(std::int16_t api_key) {
  const auto found = std::ranges::find(kForwardedApis, api_key, &ForwardedApi::key);
  return found == kForwardedApis.end() ? nullptr : found->handler;
}

}  // namespace cordwood::broker
