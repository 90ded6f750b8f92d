// The APIs of a ControllerNode. Each handler decodes a request, calls its decision, and responds after the flush.
//
// Thread safety: the controller's executor only.
#pragma once

#include <cstdint>

#include "broker/config.h"
#include "broker/controller_node/committer.h"
#include "broker/controller_node/controller_log.h"
#include "broker/controller_node/log_service.h"
#include "broker/exchange.h"
#include "broker/metadata/controller/cluster/broker_sessions.h"

namespace cordwood::broker::controller_node {

class ControllerSecurity;

// What the handlers work with.
struct Services {
  const storage::LogEnvironment& environment;
  const Config& config;
  const ControllerLog& log;
  Committer& committer;
  LogService& log_service;
  metadata::cluster::BrokerSessions& sessions;
  ControllerSecurity& security;
  Executor& executor;
  bool is_forwarded = false;  // the request came in an Envelope
};

// As Kafka does, it closes the connection for a request that is malformed, too large, or of an API or a version that is
// not served. It also does so if the sender lacks CLUSTER_ACTION, because this controller serves only brokers.
void dispatch_request(const Services& services, protocol::Request request);

// The rest is for the handlers.

struct ControllerApi {
  enum class Route : std::uint8_t { direct, also_forwarded };

  std::int16_t key = 0;
  std::int16_t min_version = 0;
  std::int16_t max_version = 0;  // inclusive
  Route route = Route::direct;
  void (*handler)(const Services&, Exchange) = nullptr;
};

// Returns null if the API is not served.
const ControllerApi* find_controller_api(std::int16_t key);
// Whether the body is well formed and within the limits on entries and text.
bool is_acceptable_body(std::int16_t api_key, std::int16_t version, BytesView body);

// Unwraps a forwarded request, handles it under the client's principal, and wraps its response (KIP-590).
void handle_envelope(const Services& services, Exchange exchange);

}  // namespace cordwood::broker::controller_node
