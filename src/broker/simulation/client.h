// A client of a simulated cluster, with one connection to each node. It never retries.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "broker/simulation/cluster.h"
#include "broker/simulation/requests.h"
#include "protocol/client_connection.h"
#include "protocol/error_code.h"

namespace cordwood::broker::simulation {

// The cluster must outlive its clients.
class SimulatedClient {
 public:
  template <class Response>
  using Done = std::function<void(Result<protocol::Reply<Response>>)>;

  struct Produced {
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
    Offset base_offset;
  };

  struct Fetched {
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
    Offset high_watermark;
    Offset last_stable_offset;
    Offset log_start_offset;
    Offset next_offset;
    std::vector<FetchedRecord> records;

    std::vector<std::string> values() const;
  };

  // A request fails with Errc::io if it has no response after `timeout`.
  explicit SimulatedClient(SimulatedCluster& cluster, std::string client_id = "client", DurationMs timeout = {120'000})
      : cluster_(cluster), client_id_(std::move(client_id)), timeout_(timeout) {}

  // Returns at once. `done` runs on the cluster's client loop, unless the client disconnects or is destroyed first.
  template <class Response, class Request>
  void send(NodeId node, const Request& request, std::int16_t version, Done<Response> done) {
    protocol::call<Response>(connection(node), request, version, timeout_, std::move(done));
  }
  void disconnect(NodeId node) { connections_.erase(node); }

  // The remaining methods step the scheduler until they have a response.

  template <class Response, class Request>
  Result<protocol::Reply<Response>> call(NodeId node, const Request& request, std::int16_t version) {
    protocol::ResponseBody body =
        TRY(exchange(node, Request::kApiKey, version, protocol::encode_body(request, version)));
    return protocol::decode_reply<Response>(std::move(body), version);
  }

  // Asks the first running broker, and waits until every running broker that is not frozen knows the topic.
  // Errors: io; invalid if the broker rejects the request.
  Result<void> create_topic(const std::string& topic, const Assignment& assignment, const TopicConfigs& configs = {});
  // Sends one batch.
  Result<Produced> produce(NodeId broker, const TopicPartition& partition, const std::vector<std::string>& values,
                           Acks acks = Acks::all, DurationMs timeout = {30'000});
  // Sends one request, which does not wait for records.
  Result<Fetched> fetch(NodeId broker, const TopicPartition& partition, Offset offset,
                        Isolation isolation = Isolation::read_uncommitted);

 private:
  protocol::ClientConnection& connection(NodeId node);
  Result<protocol::ResponseBody> exchange(NodeId node, std::int16_t api_key, std::int16_t version,
                                          protocol::Payload body);

  SimulatedCluster& cluster_;
  std::string client_id_;
  DurationMs timeout_;
  std::map<NodeId, std::unique_ptr<protocol::ClientConnection>> connections_;
};

}  // namespace cordwood::broker::simulation
