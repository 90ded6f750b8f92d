// AlterClientQuotas (key 49), versions 0-1: v1 flexible. The response is sent when the new quotas are in force.
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/io_pool.h"
#include "broker/admin/detail/controller_submission.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/security/quotas/quota_decisions.h"

namespace cordwood::broker {
namespace {

// All lookups share one lane, so a slow DNS server occupies only one thread of the I/O pool.
constexpr char kQuotaHostLookupLane = 0;

struct QuotaAlteration {
  Exchange exchange;
  protocol::AlterClientQuotasRequest request;
  std::set<std::string> known_hosts;
};

void submit_quota_alteration(Broker& broker, const std::shared_ptr<QuotaAlteration>& call) {
  submit_to_controller(broker.controller(), [call](const metadata::Image& image) {
    QuotaDecision decided = decide_quota_changes(image, call->request, call->known_hosts);
    metadata::Controller::Decision decision;
    decision.records = std::move(decided.records);
    decision.done =
        [call, response = std::move(decided.response)](const Result<std::shared_ptr<const metadata::Image>>& outcome) {
          if (outcome) return call->exchange.answer(response);
          call->exchange.answer(
              failure_response(call->request, protocol::ErrorCode::KAFKA_STORAGE_ERROR, outcome.error().message()));
        };
    return decision;
  });
}

}  // namespace

void handle_alter_client_quotas(Broker& broker, Exchange exchange) {
  protocol::AlterClientQuotasRequest request;
  if (!exchange.decode(request)) return;
  if (!may_alter_quotas(exchange)) {
    return exchange.answer(
        failure_response(request, protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED, "Cluster authorization failed."));
  }
  std::set<std::string> host_names = quota_host_names(request);
  const auto call = std::make_shared<QuotaAlteration>(QuotaAlteration{std::move(exchange), std::move(request), {}});
  if (host_names.empty()) return submit_quota_alteration(broker, call);
  broker.io_pool().post(&kQuotaHostLookupLane, [&broker, call, host_names = std::move(host_names)] {
    call->known_hosts = resolvable_hosts(host_names);
    submit_quota_alteration(broker, call);
  });
}

}  // namespace cordwood::broker
