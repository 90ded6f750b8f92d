// Metadata (key 3), versions 0-13: v1 null list for all topics, v4 auto-creation flag, v5 offline replicas, v7 leader
// epochs, v8 authorized operations, v10 topic ids, v12 requests by id, v13 a top-level error.
//
// As Kafka 4.4.0: an unknown topic that is created on the way is answered with 3 all the same, clients ask again; as soon
// as one id is given, names are not looked at; a null name below v12, or without an id, fails the whole request.
#include <algorithm>
#include <functional>
#include <set>

#include "broker/api/bounded_response.h"
#include "broker/api/request_worker.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/common/advertised_address.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/topic_name.h"
#include "broker/replication/topic_view.h"
#include "broker/role/topic_creator.h"
#include "broker/security/acl/authorized_operations.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/quotas/mutation_quota.h"
#include "broker/security/security.h"
#include "protocol/messages/metadata.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::MetadataRequest;
using protocol::MetadataResponse;
using TopicPtr = std::shared_ptr<const metadata::TopicState>;

constexpr std::int16_t kFirstWithFlag = 4;  // below, auto-creation is always allowed
constexpr std::int16_t kFirstWithListenerError = 6;
constexpr std::int16_t kFirstById = 12;
constexpr std::int16_t kFirstWithIdField = 10;

class MetadataAnswer {
 public:
  MetadataAnswer(Broker& broker, const Exchange& exchange, const MetadataRequest& request)
      : broker_(broker), exchange_(exchange), request_(request), version_(exchange.version()), image_(broker.image()) {}

  MetadataResponse make() {
    if (auto failure = failure_of_all()) return failed(*failure);
    brokers();
    topics();
    if (!missing_.empty()) {
      const TopicRequester requester{&exchange_.peer(), exchange_.client_id(),
                                     partition_gate(broker_.security().quotas().mutation_quota(exchange_))};
      broker_.topic_creator().create_missing(std::move(missing_), kMaxAutoCreatedTopics, requester);
    }
    if (request_.include_cluster_authorized_operations) {
      response_.cluster_authorized_operations = cluster_operations(exchange_);
    }
    return std::move(response_);
  }

  // Returns whether the response would list too many partitions for an event loop.
  bool is_large() const {
    std::size_t partitions = 0;
    auto add = [&](const TopicPtr& topic) {
      if (topic) partitions += topic->partitions.size();
      return partitions > kMaxLoopMetadataPartitions;
    };
    if (wants_all()) return std::ranges::any_of(image_->topics, [&](const auto& entry) { return add(entry.second); });
    return std::ranges::any_of(*request_.topics, [&](const auto& asked) {
      return add(asked.topic_id.is_zero() && asked.name ? image_->topic(*asked.name) : image_->topic(asked.topic_id));
    });
  }

 private:
  bool wants_all() const { return !request_.topics || (version_ == 0 && request_.topics->empty()); }

  bool asks_by_id() const {
    return std::ranges::any_of(*request_.topics, [](const auto& topic) { return !topic.topic_id.is_zero(); });
  }

  // Requests that Kafka fails as a whole.
  std::optional<ErrorCode> failure_of_all() const {
    if (version_ < kFirstWithIdField || wants_all()) return std::nullopt;
    bool by_id = asks_by_id();
    bool null_name = std::ranges::any_of(*request_.topics, [](const auto& topic) { return !topic.name; });
    if (version_ < kFirstById) {
      if (by_id || null_name) return ErrorCode::INVALID_REQUEST;
      return std::nullopt;
    }
    if (!by_id && null_name) return ErrorCode::UNKNOWN_SERVER_ERROR;
    return std::nullopt;
  }

  MetadataResponse failed(ErrorCode code) const {
    MetadataResponse response;
    response.error_code = code;
    for (const auto& asked : *request_.topics) {
      auto& topic = response.topics.emplace_back();
      topic.error_code = code;
      topic.name = asked.name.value_or("");
      topic.topic_id = asked.topic_id;
    }
    return response;
  }

  void brokers() {
    response_.cluster_id = broker_.metadata_source().cluster_id();
    response_.controller_id = controller_id_for_clients(broker_.cluster_role(), *image_, broker_.random());
    for (const NodeId id : broker_.cluster_role().live_brokers(*image_)) {
      const metadata::BrokerRegistration& registration = image_->brokers.at(id);
      auto address = address_for_client(broker_.config(), exchange_.peer(), registration);
      if (!address) continue;
      auto& broker = response_.brokers.emplace_back();
      broker.node_id = id.value;
      broker.host = std::move(address->first);
      broker.port = address->second;
      broker.rack = registration.rack;
    }
  }

  void topics() {
    if (wants_all()) {
      for (const auto& [name, topic] : image_->topics) {
        if (authorize_quietly(exchange_, Operation::describe, Resource::topic, name) == Verdict::allowed) known(*topic);
      }
      return;
    }
    if (version_ >= kFirstById && asks_by_id()) {
      by_id();
      return;
    }
    std::set<std::string_view> seen;
    for (const auto& asked : *request_.topics) {
      if (seen.insert(*asked.name).second) by_name(*asked.name);
    }
  }

  void by_id() {
    std::set<Uuid> seen;
    for (const auto& asked : *request_.topics) {
      if (asked.topic_id.is_zero() || !seen.insert(asked.topic_id).second) continue;
      const TopicPtr topic = image_->topic(asked.topic_id);
      if (topic && authorise(exchange_, Operation::describe, Resource::topic, topic->name) == Verdict::allowed) {
        known(*topic);
        continue;
      }
      auto& unknown = response_.topics.emplace_back();
      unknown.error_code = topic ? ErrorCode::TOPIC_AUTHORIZATION_FAILED : ErrorCode::UNKNOWN_TOPIC_ID;
      unknown.name.reset();
      unknown.topic_id = asked.topic_id;
    }
  }

  void by_name(const std::string& name) {
    if (authorise(exchange_, Operation::describe, Resource::topic, name) == Verdict::denied) {
      without_partitions(name, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
      response_.topics.back().is_internal = false;
      return;
    }
    if (TopicPtr topic = image_->topic(name)) {
      known(*topic);
      return;
    }
    const bool creates = (version_ < kFirstWithFlag || request_.allow_auto_topic_creation) &&
                         broker_.config().auto_create_topics_enable;
    if (creates && !may_create(name)) {
      without_partitions(name, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
      return;
    }
    if (metadata::topic_name_fault(name)) {
      without_partitions(name, ErrorCode::INVALID_TOPIC_EXCEPTION);
      return;
    }
    if (creates && name != kClusterMetadata) {
      missing_.push_back(name);
    }
    without_partitions(name, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  }

  bool may_create(const std::string& name) const {
    return authorize_quietly(exchange_, Operation::create, Resource::cluster, kClusterResource) == Verdict::allowed ||
           authorise(exchange_, Operation::create, Resource::topic, name) == Verdict::allowed;
  }

  void without_partitions(const std::string& name, ErrorCode code) {
    auto& topic = response_.topics.emplace_back();
    topic.error_code = code;
    topic.name = name;
    topic.is_internal = metadata::is_internal_topic(name);
    if (request_.include_topic_authorized_operations && code != ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
      topic.topic_authorized_operations = topic_operations(exchange_, name);
    }
  }

  // The principal must be authorized to describe the topic.
  void known(const metadata::TopicState& state) {
    auto& topic = response_.topics.emplace_back();
    topic.name = state.name;
    topic.topic_id = state.id;
    topic.is_internal = metadata::is_internal_topic(state.name);
    topic.partitions.reserve(state.partitions.size());
    const TopicView shown{broker_.config().node_id, broker_.partitions(), *image_, exchange_.peer().listener_name};
    for (const auto& [index, partition] : state.partitions) {
      PartitionView view = shown.partition(state.name, index, partition);
      if (view.error == ErrorCode::LISTENER_NOT_FOUND && version_ < kFirstWithListenerError) {
        view.error = ErrorCode::LEADER_NOT_AVAILABLE;
      }
      auto& entry = topic.partitions.emplace_back();
      entry.error_code = view.error;
      entry.partition_index = index.value;
      entry.leader_id = view.leader;
      entry.leader_epoch = partition.leader_epoch;
      if (version_ == 0) {
        // There is no field for offline replicas: they are left out, and the partition says so.
        leave_out(view.replicas, view.offline);
        leave_out(view.isr, view.offline);
        if (!view.offline.empty() && view.error == ErrorCode::NONE) entry.error_code = ErrorCode::REPLICA_NOT_AVAILABLE;
      }
      entry.replica_nodes = std::move(view.replicas);
      entry.isr_nodes = std::move(view.isr);
      entry.offline_replicas = std::move(view.offline);
    }
    if (request_.include_topic_authorized_operations) {
      topic.topic_authorized_operations = topic_operations(exchange_, state.name);
    }
  }

  static void leave_out(std::vector<std::int32_t>& nodes, const std::vector<std::int32_t>& offline) {
    std::erase_if(nodes, [&](std::int32_t node) { return std::ranges::find(offline, node) != offline.end(); });
  }

  Broker& broker_;
  const Exchange& exchange_;
  const MetadataRequest& request_;
  std::int16_t version_;
  std::shared_ptr<const metadata::Image> image_;
  MetadataResponse response_;
  std::vector<std::string> missing_;  // to be created
};

}  // namespace

void handle_metadata(Broker& broker, Exchange exchange) {
  MetadataRequest request;
  if (!exchange.decode(request)) return;
  MetadataAnswer answer(broker, exchange, request);
  if (!RequestWorker::is_current_thread() && answer.is_large()) {
    return broker.request_worker().post(std::move(exchange), std::bind_front(handle_metadata, std::ref(broker)));
  }
  respond_within_limit(broker.request_limiter(), exchange, answer.make());
}

}  // namespace cordwood::broker
