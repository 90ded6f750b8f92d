// DescribeCluster (key 60), versions 0-2: v1 endpoint types, v2 fenced brokers on request.
//
// Served on broker listeners, so that only endpoint type 1 can be answered.
#include <algorithm>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/common/advertised_address.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/node_descriptions.h"
#include "broker/replication/topic_view.h"
#include "broker/security/acl/authorized_operations.h"
#include "protocol/messages/describe_cluster.h"

namespace cordwood::broker {
namespace {

using protocol::DescribeClusterRequest;
using protocol::DescribeClusterResponse;

}  // namespace

void handle_describe_cluster(Broker& broker, Exchange exchange) {
  DescribeClusterRequest request;
  if (!exchange.decode(request)) return;
  if (auto wrong = metadata::check_endpoint_type(request, metadata::EndpointType::broker)) {
    exchange.answer(*wrong);
    return;
  }
  std::shared_ptr<const metadata::Image> image = broker.image();
  DescribeClusterResponse response;
  response.cluster_id = broker.metadata_source().cluster_id();
  response.controller_id = controller_id_for_clients(broker.cluster_role(), *image, broker.random());
  for (const auto& [id, registration] : image->brokers) {
    if (registration.fenced && !request.include_fenced_brokers) continue;
    const auto address = address_for_client(broker.config(), exchange.peer(), registration);
    if (!address) continue;
    auto& entry = response.brokers.emplace_back();
    entry.broker_id = id.value;
    entry.host = address->first;
    entry.port = address->second;
    entry.rack = registration.rack;
    entry.is_fenced = registration.fenced;
  }
  if (request.include_cluster_authorized_operations) {
    response.cluster_authorized_operations = cluster_operations(exchange);
  }
  exchange.answer(response);
}

}  // namespace cordwood::broker
