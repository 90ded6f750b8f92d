// FindCoordinator (key 10), versions 0-6: v1 key types, v4 several keys, v6 share coordinators.
//
// The coordinator of a group or a transactional id is the leader of its partition of __consumer_offsets or
// __transaction_state. As in Kafka, the request creates that topic if it is missing. Kafka then responds with
// COORDINATOR_NOT_AVAILABLE and the client retries after its backoff; Cordwood responds once the topic exists.
// Share coordinators are never available. Only brokers look for them.
#include <algorithm>
#include <memory>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/offsets_topic.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/topic_name.h"
#include "broker/topic_creation.h"
#include "protocol/messages/find_coordinator.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

enum KeyType : std::int8_t { kGroup = 0, kTransaction = 1, kShare = 2 };

constexpr std::int16_t kSeveralKeysFrom = 4;
constexpr std::int16_t kShareKeysFrom = 6;

// "group:topicId:partition"
bool is_share_key(const std::string& key) {
  auto last = key.rfind(':');
  if (last == std::string::npos || last == 0) return false;
  auto middle = key.rfind(':', last - 1);
  if (middle == std::string::npos || middle == 0) return false;
  std::string_view partition = std::string_view(key).substr(last + 1);
  return Uuid::parse(std::string_view(key).substr(middle + 1, last - middle - 1)).has_value() && !partition.empty() &&
         partition.size() <= 10 && std::ranges::all_of(partition, [](char c) { return c >= '0' && c <= '9'; });
}

const std::string& coordinator_topic(std::int8_t type) {
  static const std::string kGroups(metadata::kConsumerOffsets);
  static const std::string kTransactions(metadata::kTransactionState);
  return type == kGroup ? kGroups : kTransactions;
}

// Returns NONE if the client may look up this group or transactional id.
ErrorCode check_coordinator_key(const Exchange& exchange, std::int8_t type, const std::string& key) {
  const auto require = [&](Operation operation, Resource resource, std::string_view name, ErrorCode if_denied) {
    return authorise(exchange, operation, resource, name) == Verdict::denied ? if_denied : ErrorCode::NONE;
  };
  switch (type) {
    case kGroup: return require(Operation::describe, Resource::group, key, ErrorCode::GROUP_AUTHORIZATION_FAILED);
    case kTransaction:
      return require(Operation::describe, Resource::transactional_id, key, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    case kShare:
      if (exchange.version() < kShareKeysFrom) return ErrorCode::INVALID_REQUEST;
      if (authorise(exchange, Operation::cluster_action, Resource::cluster, kClusterResource) == Verdict::denied) {
        return ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
      }
      return is_share_key(key) ? ErrorCode::COORDINATOR_NOT_AVAILABLE : ErrorCode::INVALID_REQUEST;
    default: return ErrorCode::INVALID_REQUEST;
  }
}

// A partition has no leader while its log directory has failed. Both topics use the same hash of the key.
bool has_coordinator(const metadata::TopicState* topic, const std::string& key) {
  if (topic == nullptr || topic->partitions.empty()) return false;
  const auto at = topic->partitions.find(groups::partition_of(key, static_cast<std::int32_t>(topic->partitions.size())));
  return at != topic->partitions.end() && at->second.leader;
}

// Kafka sends the standard text of the code before v4. From v4 on, it does so only for an unknown key type.
const char* find_coordinator_message(ErrorCode code, std::int8_t type, std::int16_t version) {
  if (version >= kSeveralKeysFrom && type >= kGroup && type <= kShare) return "";
  switch (code) {
    case ErrorCode::NONE: return "NONE";
    case ErrorCode::COORDINATOR_NOT_AVAILABLE: return "The coordinator is not available.";
    case ErrorCode::GROUP_AUTHORIZATION_FAILED: return "Group authorization failed.";
    case ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED: return "Transactional Id authorization failed.";
    default:
      return "This most likely occurs because of a request being malformed by the client library or the message was sent to "
             "an incompatible broker. See the broker logs for more details.";
  }
}

void respond_with_coordinators(Broker& broker, Exchange& exchange, const protocol::FindCoordinatorRequest& request) {
  auto [host, port] = broker.advertised_for(exchange.peer());
  const auto topic = broker.image()->topic(coordinator_topic(request.key_type));
  protocol::FindCoordinatorResponse response;
  auto fill = [&](auto& entry, const std::string& key) {
    ErrorCode error = check_coordinator_key(exchange, request.key_type, key);
    if (error == ErrorCode::NONE && !has_coordinator(topic.get(), key)) error = ErrorCode::COORDINATOR_NOT_AVAILABLE;
    entry.error_code = error;
    entry.error_message = find_coordinator_message(error, request.key_type, exchange.version());
    entry.node_id = error == ErrorCode::NONE ? broker.config().node_id.value : -1;
    entry.host = error == ErrorCode::NONE ? host : "";
    entry.port = error == ErrorCode::NONE ? port : -1;
  };
  if (exchange.version() < kSeveralKeysFrom) {
    fill(response, request.key);
  } else {
    for (const auto& key : request.coordinator_keys) {
      auto& entry = response.coordinators.emplace_back();
      entry.key = key;
      fill(entry, key);
    }
  }
  exchange.answer(response);
}

bool has_valid_coordinator_key(const Exchange& exchange, const protocol::FindCoordinatorRequest& request) {
  const auto is_valid = [&](const std::string& key) {
    return check_coordinator_key(exchange, request.key_type, key) == ErrorCode::NONE;
  };
  return exchange.version() < kSeveralKeysFrom ? is_valid(request.key) : std::ranges::any_of(request.coordinator_keys, is_valid);
}

}  // namespace

void handle_find_coordinator(Broker& broker, Exchange exchange) {
  protocol::FindCoordinatorRequest request;
  if (!exchange.decode(request)) return;
  const std::string& topic = coordinator_topic(request.key_type);
  if (broker.image()->topic(topic) || !has_valid_coordinator_key(exchange, request)) {
    return respond_with_coordinators(broker, exchange, request);
  }
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  create_internal_topic(broker, topic, [&broker, waiting, request = std::move(request)](ErrorCode) {
    respond_with_coordinators(broker, *waiting, request);
  });
}

}  // namespace cordwood::broker
