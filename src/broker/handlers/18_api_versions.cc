// ApiVersions (key 18), versions 0-5: v1 throttle time, v3 flexible, software name and features, v5 cluster and node check.
//
// The first request of practically every client. A version that we do not know is answered in the layout of v0, so that
// its sender can read which ones we do know. The answer's header is never flexible.
#include <algorithm>
#include <map>
#include <string>

#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/node_descriptions.h"
#include "broker/pipeline/forwarding/advertised_apis.h"
#include "broker/role/batch_search.h"
#include "broker/role/cluster_role.h"
#include "broker/telemetry/client_metrics.h"
#include "protocol/messages/api_versions.h"

namespace cordwood::broker {
namespace {

using protocol::ApiVersionsRequest;
using protocol::ApiVersionsResponse;
using protocol::ErrorCode;

ApiVersionsResponse::ApiKey entry(const ApiEntry& api) {
  ApiVersionsResponse::ApiKey key;
  key.api_key = api.key;
  key.min_version = api.min_advertised;
  key.max_version = api.max_version;
  return key;
}

bool is_telemetry_api(const ApiVersionsResponse::ApiKey& api) {
  return api.api_key == protocol::GetTelemetrySubscriptionsRequest::kApiKey ||
         api.api_key == protocol::PushTelemetryRequest::kApiKey;
}

void add_features(Broker& broker, std::int16_t version, ApiVersionsResponse& response) {
  auto image = broker.image();
  // What this broker registered with is what it supports.
  auto us = image->brokers.find(broker.config().node_id);
  const std::map<std::string, metadata::FeatureRange> none;
  metadata::add_feature_levels(*image, us == image->brokers.end() ? none : us->second.features, version, response);
  // It is meant for other brokers, and kafka-features would offer it as an upgrade.
  std::erase_if(response.supported_features, [](const auto& feature) { return feature.name == kBatchSearchFeature; });
}

}  // namespace

void handle_api_versions(Broker& broker, Exchange exchange) {
  ApiVersionsResponse response;
  const ApiEntry* served = find_api(ApiVersionsRequest::kApiKey);
  if (exchange.version() < served->min_version || exchange.version() > served->max_version) {
    response.error_code = ErrorCode::UNSUPPORTED_VERSION;
    response.api_keys.push_back(entry(*served));
    return exchange.answer_as(response, 0);
  }
  ApiVersionsRequest request;
  if (!exchange.decode(request)) return;
  response.error_code = metadata::check_api_versions(request, exchange.version(), broker.metadata_source().cluster_id(),
                                                     broker.config().node_id);
  if (response.error_code == ErrorCode::NONE) {
    response.api_keys = advertised_api_keys(broker.cluster_role().controller_channel());
    if (!broker.client_metrics().is_advertised()) std::erase_if(response.api_keys, is_telemetry_api);
    broker.client_metrics().note_software(exchange.peer().connection_id, request.client_software_name,
                                          request.client_software_version);
    add_features(broker, exchange.version(), response);
  }
  exchange.answer(response);
}

}  // namespace cordwood::broker
