// AlterUserScramCredentials (key 51), version 0. A change applies to later logins; open sessions go on.
#include <memory>
#include <utility>

#include "broker/admin/detail/controller_submission.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/security/scram/scram_credentials.h"

namespace cordwood::broker {

void handle_alter_user_scram_credentials(Broker& broker, Exchange exchange) {
  auto request = std::make_shared<protocol::AlterUserScramCredentialsRequest>();
  if (!exchange.decode(*request)) return;
  if (const auto denial = deny_unless_authorized(exchange, *request)) return exchange.answer(*denial);
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(broker.controller(), [request, waiting](const metadata::Image& image) {
    ScramAlteration alteration = decide_scram_alteration(image, *request);
    metadata::Controller::Decision decision;
    decision.records = std::move(alteration.records);
    decision.done = [request, waiting, response = std::move(alteration.response)](
                        const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      if (outcome) return waiting->answer(response);
      waiting->answer(
          scram_error_response(*request, {protocol::ErrorCode::KAFKA_STORAGE_ERROR, outcome.error().message()}));
    };
    return decision;
  });
}

}  // namespace cordwood::broker
