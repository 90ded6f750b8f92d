#include "broker/coordinator/remote/broker_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace cordwood::broker::coordinator {
namespace {

constexpr std::ptrdiff_t kMaxIdleConnectionsPerBroker = 4;
// Every Kafka release accepts this version, and its response lists all APIs.
constexpr std::int16_t kApiVersionsRequestVersion = 0;

std::optional<std::int16_t> highest_common_version(const protocol::ApiVersionsResponse& supported,
                                                   const BrokerClient::Call& call) {
  for (const auto& api : supported.api_keys) {
    const std::int16_t version = std::min(api.max_version, call.versions.max);
    if (api.api_key == call.api_key && version >= std::max(api.min_version, call.versions.min)) return version;
  }
  return std::nullopt;
}

}  // namespace

BrokerClient::BrokerClient(protocol::ClientLoop& loop, Logger& logger, Options options)
    : loop_(loop), logger_(logger), options_(std::move(options)) {}

void BrokerClient::send(NodeId node, Call call) {
  const Result<Destination> destination = find_destination(*options_.image(), node);
  if (!destination) {
    log_failure(node, destination.error());
    return call.done(destination.error(), 0);
  }
  const ConnectionId id = find_or_open(*destination);
  Connection& connection = connections_.at(id);
  connection.call = std::move(call);
  if (connection.versions) return send_call(id);
  request_versions(id);
}

Result<BrokerClient::Destination> BrokerClient::find_destination(const metadata::Image& image, NodeId node) const {
  const auto broker = image.brokers.find(node);
  if (broker == image.brokers.end() || broker->second.fenced) return Error{Errc::io, "the broker is fenced"};
  for (const metadata::Endpoint& endpoint : broker->second.endpoints) {
    if (endpoint.name != options_.listener_name) continue;
    return Destination{node, broker->second.epoch, {endpoint.host, endpoint.port}};
  }
  return Error{Errc::not_found,
               fmt::format("the broker has no listener {}; give all brokers the same inter.broker.listener.name",
                           options_.listener_name)};
}

BrokerClient::ConnectionId BrokerClient::find_or_open(const Destination& destination) {
  for (const auto& [id, connection] : connections_) {
    if (!connection.call && connection.destination == destination) return id;
  }
  Connection& opened = connections_[++last_id_];
  opened.destination = destination;
  opened.socket = loop_.connect(destination.address, options_.client_id);
  return last_id_;
}

// A connection drops its callbacks when it is destroyed, so they always find its entry.
void BrokerClient::request_versions(ConnectionId id) {
  using Versions = protocol::ApiVersionsResponse;
  protocol::call<Versions>(
      *connections_.at(id).socket, protocol::ApiVersionsRequest{}, kApiVersionsRequestVersion, options_.request_timeout,
      [this, id](Result<protocol::Reply<Versions>> reply) {
        if (!reply) return fail(id, reply.error());
        if (const protocol::ErrorCode code = reply->message.error_code; code != protocol::ErrorCode::NONE) {
          return fail(id, {Errc::unsupported, fmt::format("ApiVersions failed with {}", protocol::name_of(code))});
        }
        connections_.at(id).versions = std::move(reply->message);
        send_call(id);
      });
}

void BrokerClient::send_call(ConnectionId id) {
  Connection& connection = connections_.at(id);
  const Call& call = *connection.call;
  const std::optional<std::int16_t> version = highest_common_version(*connection.versions, call);
  if (!version) {
    return fail(id, {Errc::unsupported, fmt::format("the broker supports none of the versions {} to {} of API {}",
                                                    call.versions.min, call.versions.max, call.api_key)});
  }
  connection.socket->send(call.api_key, *version, call.encode(*version), options_.request_timeout,
                          [this, id, version = *version](Result<protocol::ResponseBody> body) {
                            if (!body) return fail(id, body.error());
                            finish(id, std::move(*body), version);
                          });
}

void BrokerClient::finish(ConnectionId id, protocol::ResponseBody body, std::int16_t version) {
  Connection& connection = connections_.at(id);
  const Call call = *std::exchange(connection.call, std::nullopt);
  const NodeId node = connection.destination.node;
  logged_failures_.erase(node);
  const auto is_idle = [node](const auto& entry) {
    return !entry.second.call && entry.second.destination.node == node;
  };
  if (std::ranges::count_if(connections_, is_idle) > kMaxIdleConnectionsPerBroker) connections_.erase(id);
  call.done(std::move(body), version);
}

// The connection is not used again, because the next broker at its address may support other versions.
void BrokerClient::fail(ConnectionId id, const Error& error) {
  const auto entry = connections_.extract(id);
  if (entry.empty() || !entry.mapped().call) return;
  log_failure(entry.mapped().destination.node, error);
  entry.mapped().call->done(error, 0);
}

void BrokerClient::log_failure(NodeId node, const Error& error) {
  const auto [logged, is_first] = logged_failures_.try_emplace(node, error.code);
  if (!is_first && std::exchange(logged->second, error.code) == error.code) return;
  logger_.warn("{} for broker {} failed and will be retried: {}", options_.purpose, node, error.message());
}

void BrokerClient::drop_departed_brokers() {
  const std::shared_ptr<const metadata::Image> image = options_.image();
  std::vector<ConnectionId> departed;
  for (const auto& [id, connection] : connections_) {
    const Result<Destination> current = find_destination(*image, connection.destination.node);
    if (!current || *current != connection.destination) departed.push_back(id);
  }
  for (const ConnectionId id : departed) fail(id, {Errc::io, "the broker has been fenced or restarted"});
}

}  // namespace cordwood::broker::coordinator
