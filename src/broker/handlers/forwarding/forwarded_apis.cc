#include "broker/handlers/forwarding/forwarded_apis.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "broker/authorizer.h"
#include "broker/handlers/forwarding/forward.h"

namespace cordwood::broker {
namespace {

bool is_denied_on_topic(const Exchange& exchange, Operation operation, std::string_view topic) {
  return authorise(exchange, operation, Resource::topic, topic) == Verdict::denied;
}

template <class Entry, class Predicate>
std::vector<Entry> take_entries_if(std::vector<Entry>& entries, Predicate matches) {
  std::vector<Entry> taken;
  std::erase_if(entries, [&](const Entry& entry) {
    if (!matches(entry)) return false;
    taken.push_back(entry);
    return true;
  });
  return taken;
}

// Forwards `allowed`, and adds an error for each topic of `denied` to `results` of the response.
template <class Request, class Response, class Entry>
void forward_allowed_topics(Broker& broker, Exchange exchange, Request allowed, const Request& denied,
                            std::vector<Entry> Response::* results) {
  Response denials = error_response(denied, {protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED, "Authorization failed."});
  forward_and_respond<Response>(broker, std::move(exchange), std::move(allowed),
                                [results, denials = std::move(denials)](Response& response) {
                                  std::ranges::copy(denials.*results, std::back_inserter(response.*results));
                                });
}

void forward_create_topics(Broker& broker, Exchange exchange) {
  protocol::CreateTopicsRequest request;
  if (!exchange.decode(request)) return;
  protocol::CreateTopicsRequest denied;
  if (authorise(exchange, Operation::create, Resource::cluster, kClusterResource) == Verdict::denied) {
    denied.topics = take_entries_if(
        request.topics, [&](const auto& topic) { return is_denied_on_topic(exchange, Operation::create, topic.name); });
  }
  forward_allowed_topics(broker, std::move(exchange), std::move(request), denied,
                         &protocol::CreateTopicsResponse::topics);
}

void forward_delete_topics(Broker& broker, Exchange exchange) {
  protocol::DeleteTopicsRequest request;
  if (!exchange.decode(request)) return;
  protocol::DeleteTopicsRequest denied;
  if (authorise(exchange, Operation::remove, Resource::cluster, kClusterResource) == Verdict::denied) {
    const auto is_denied = [&](const std::string& name) {
      return is_denied_on_topic(exchange, Operation::remove, name);
    };
    const std::shared_ptr<const metadata::Image> image = broker.image();
    denied.topic_names = take_entries_if(request.topic_names, is_denied);
    denied.topics = take_entries_if(request.topics, [&](const auto& topic) {
      if (topic.name) return is_denied(*topic.name);
      // The controller may know an id that this image lacks, so the name cannot be checked.
      const auto known = image->topic(topic.topic_id);
      return known == nullptr || is_denied(known->name);
    });
  }
  forward_allowed_topics(broker, std::move(exchange), std::move(request), denied,
                         &protocol::DeleteTopicsResponse::responses);
}

void forward_create_partitions(Broker& broker, Exchange exchange) {
  protocol::CreatePartitionsRequest request;
  if (!exchange.decode(request)) return;
  protocol::CreatePartitionsRequest denied;
  denied.topics = take_entries_if(
      request.topics, [&](const auto& topic) { return is_denied_on_topic(exchange, Operation::alter, topic.name); });
  forward_allowed_topics(broker, std::move(exchange), std::move(request), denied,
                         &protocol::CreatePartitionsResponse::results);
}

template <class Request, Operation kOperation>
void forward_cluster_request(Broker& broker, Exchange exchange) {
  Request request;
  if (!exchange.decode(request)) return;
  if (authorise(exchange, kOperation, Resource::cluster, kClusterResource) == Verdict::denied) {
    return exchange.answer(error_response(request, {protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED, std::nullopt}));
  }
  forward_and_respond<decltype(error_response(request, {}))>(broker, std::move(exchange), std::move(request));
}

struct ForwardedApi {
  std::int16_t key;
  Handler handler;
};

template <class Request, Operation kOperation = Operation::alter>
constexpr ForwardedApi kClusterApi{Request::kApiKey, forward_cluster_request<Request, kOperation>};

constexpr std::array kForwardedApis = {
    ForwardedApi{protocol::CreateTopicsRequest::kApiKey, forward_create_topics},
    ForwardedApi{protocol::DeleteTopicsRequest::kApiKey, forward_delete_topics},
    ForwardedApi{protocol::AlterConfigsRequest::kApiKey, forward_alter_configs},
    ForwardedApi{protocol::CreatePartitionsRequest::kApiKey, forward_create_partitions},
    kClusterApi<protocol::ElectLeadersRequest>,
    ForwardedApi{protocol::IncrementalAlterConfigsRequest::kApiKey, forward_incremental_alter_configs},
    kClusterApi<protocol::AlterPartitionReassignmentsRequest>,
    kClusterApi<protocol::ListPartitionReassignmentsRequest, Operation::describe>,
    kClusterApi<protocol::DescribeQuorumRequest, Operation::describe>,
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
