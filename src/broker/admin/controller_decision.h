// Serves a request that needs one permission on the cluster, and whose decision a single node shares with the
// controller of a cluster.
#pragma once

#include <memory>
#include <utility>

#include "broker/admin/cluster_access.h"
#include "broker/admin/detail/controller_submission.h"
#include "broker/config.h"

namespace cordwood::broker {

// `decide(config, image, request)` runs on the controller's thread and returns a metadata::cluster::Decided. The
// response is sent once its records are committed.
template <class Request, class Decide>
void decide_on_controller(const Config& config, metadata::Controller& controller, Exchange exchange, Decide decide) {
  Request request;
  if (!exchange.decode(request) || !admit_cluster_request(exchange, request)) return;
  const auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(controller, [&config, decide, request, waiting](const metadata::Image& image) {
    auto decided = decide(config, image, request);
    metadata::Controller::Decision decision;
    decision.records = std::move(decided.changes.records);
    decision.done = [request, waiting,
                     response = decided.response](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      if (outcome) return waiting->answer(response);
      waiting->answer(error_response(request, {protocol::ErrorCode::KAFKA_STORAGE_ERROR, outcome.error().message()}));
    };
    return decision;
  });
}

}  // namespace cordwood::broker
