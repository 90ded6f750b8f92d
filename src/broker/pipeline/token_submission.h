// Runs a decision about delegation tokens on the controller of a single node, and responds once it is committed.
#pragma once

#include <memory>
#include <utility>

#include "broker/admin/detail/controller_submission.h"
#include "broker/broker.h"
#include "broker/security/security.h"
#include "broker/security/tokens/delegation_tokens.h"
#include "broker/security/tokens/token_decisions.h"

namespace cordwood::broker {

// `decide` takes a TokenContext and returns a TokenDecision. `on_failure` is sent if its records cannot be written.
template <class Response, class Decide>
void submit_token_decision(Broker& broker, Exchange exchange, const Response& on_failure, const Decide& decide) {
  auto waiting = std::make_shared<Exchange>(std::move(exchange));
  submit_to_controller(broker.controller(), [&broker, waiting, on_failure, decide](const metadata::Image& image) {
    const DelegationTokens& tokens = broker.security().tokens();
    TokenDecision<Response> decided =
        decide(TokenContext{tokens.settings(), image, waiting->peer().principal, broker.clock().now(), &tokens.ids()});
    metadata::Controller::Decision decision;
    decision.records = std::move(decided.records);
    decision.done = [waiting, on_failure, response = std::move(decided.response)](
                        const Result<std::shared_ptr<const metadata::Image>>& outcome) {
      waiting->answer(outcome ? response : on_failure);
    };
    return decision;
  });
}

}  // namespace cordwood::broker
