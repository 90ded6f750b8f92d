// FindCoordinator (key 10), versions 0-6: v1 key types, v4 several keys, v6 share coordinators.
//
// The coordinator of a group or a transactional id is the leader of its partition of __consumer_offsets or
// __transaction_state. As in Kafka, the request creates that topic if it is missing. Kafka then responds with
// COORDINATOR_NOT_AVAILABLE and the client retries after its backoff; Cordwood responds once the topic exists.
// Only brokers look for share coordinators, which lead the partitions of __share_group_state.
#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/common/advertised_address.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/group_shard.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/topic_name.h"
#include "broker/role/cluster_role.h"
#include "broker/role/topic_creator.h"
#include "broker/share_state/coordinator.h"
#include "broker/transactions/coordinator.h"
#include "protocol/messages/find_coordinator.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

enum KeyType : std::int8_t { kGroup = 0, kTransaction = 1, kShare = 2 };

constexpr std::int16_t kSeveralKeysFrom = 4;
constexpr std::int16_t kShareKeysFrom = 6;

const std::string& coordinator_topic(std::int8_t type) {
  static const std::string kGroups(metadata::kConsumerOffsets);
  static const std::string kTransactions(metadata::kTransactionState);
  static const std::string kShareGroups(metadata::kShareGroupState);
  if (type == kShare) return kShareGroups;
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
      return share_state::Key::parse(key) ? ErrorCode::NONE : ErrorCode::INVALID_REQUEST;
    default: return ErrorCode::INVALID_REQUEST;
  }
}

std::optional<NodeId> leader_for_key(Broker& broker, const metadata::Image& image, std::int8_t type, const std::string& key) {
  if (type == kGroup) return broker.groups().runtime().leader_of(key, image);
  if (type == kTransaction) return broker.transactions().shards().leader_of(key, image);
  return broker.share_coordinator().shards().leader_of(share_state::Key::parse(key)->to_string(), image);
}

// Kafka sends the standard text of the code before v4. From v4 on, it does so only for an unknown key type and
// for a denied share key.
const char* find_coordinator_message(ErrorCode code, std::int8_t type, std::int16_t version) {
  if (code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED) return "Cluster authorization failed.";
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
  const auto image = broker.image();
  protocol::FindCoordinatorResponse response;
  auto fill = [&](auto& entry, const std::string& key) {
    ErrorCode error = check_coordinator_key(exchange, request.key_type, key);
    const auto leader = error == ErrorCode::NONE ? leader_for_key(broker, *image, request.key_type, key) : std::nullopt;
    const auto address = leader ? live_address(broker.config(), exchange.peer(), *image, *leader) : std::nullopt;
    if (error == ErrorCode::NONE && !address) error = ErrorCode::COORDINATOR_NOT_AVAILABLE;
    entry.error_code = error;
    entry.error_message = find_coordinator_message(error, request.key_type, exchange.version());
    entry.node_id = address ? leader->value : -1;
    entry.host = address ? address->first : "";
    entry.port = address ? address->second : -1;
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

// A request that waits for its internal topic. The creation and the deadline race to respond.
struct CoordinatorLookup {
  CoordinatorLookup(Exchange from, protocol::FindCoordinatorRequest body)
      : exchange(std::move(from)), request(std::move(body)) {}
  void respond(Broker& broker) {
    if (!has_responded.exchange(true)) respond_with_coordinators(broker, exchange, request);
  }

  Exchange exchange;
  protocol::FindCoordinatorRequest request;
  std::atomic<bool> has_responded = false;
};

}  // namespace

void handle_find_coordinator(Broker& broker, Exchange exchange) {
  protocol::FindCoordinatorRequest request;
  if (!exchange.decode(request)) return;
  const std::string& topic = coordinator_topic(request.key_type);
  if (broker.image()->topic(topic) || !has_valid_coordinator_key(exchange, request)) {
    return respond_with_coordinators(broker, exchange, request);
  }
  const auto lookup = std::make_shared<CoordinatorLookup>(std::move(exchange), std::move(request));
  broker.topic_creator().create(topic, [&broker, lookup](ErrorCode) { lookup->respond(broker); });
  // After that time the response is COORDINATOR_NOT_AVAILABLE.
  const std::optional<DurationMs> max_wait = broker.cluster_role().max_controller_wait();
  if (!max_wait) return;
  broker.timers().schedule(broker.clock().monotonic() + to_ns(*max_wait), [&broker, weak = std::weak_ptr(lookup)] {
    if (const auto late = weak.lock()) late->respond(broker);
  });
}

}  // namespace cordwood::broker
