// The handler of a single node for CreateAcls and DeleteAcls.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/text/log_escape.h"
#include "broker/admin/detail/controller_submission.h"
#include "broker/broker.h"
#include "broker/security/acl/acl_requests.h"

namespace cordwood::broker {

// `decide` takes the image and the request, and returns an AclChange. `verb` is for the log: "created".
template <class Request, class Decide>
void handle_acl_change(Broker& broker, Exchange exchange, std::string_view verb, Decide decide) {
  auto request = std::make_shared<Request>();
  if (!exchange.decode(*request)) return;
  if (has_unknown_element(*request)) return exchange.close("an ACL in the request has an UNKNOWN element");
  if (const std::optional<metadata::Refusal> error = authorize_acl_request(exchange)) {
    return exchange.answer(acl_error_response(*request, *error));
  }
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(broker.controller(), [&broker, request, waiting, verb, decide](const metadata::Image& image) {
    auto change = decide(image, *request);
    const std::size_t count = change.records.size();
    metadata::Controller::Decision decision;
    decision.records = std::move(change.records);
    decision.done = [&broker, request, waiting, verb, count, response = std::move(change.response)](
                        const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      if (!outcome) {
        return waiting->answer(
            acl_error_response(*request, {protocol::ErrorCode::KAFKA_STORAGE_ERROR, outcome.error().message()}));
      }
      if (count > 0) {
        broker.logger().info("{} at {} {} {} ACL{}", escape_for_log(waiting->peer().principal),
                             waiting->peer().remote_host, verb, count, count == 1 ? "" : "s");
      }
      waiting->answer(response);
    };
    return decision;
  });
}

}  // namespace cordwood::broker
