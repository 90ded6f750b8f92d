// DescribeClientQuotas (key 48), versions 0-1: v1 flexible.
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/security/quotas/quota_decisions.h"

namespace cordwood::broker {

void handle_describe_client_quotas(Broker& broker, Exchange exchange) {
  protocol::DescribeClientQuotasRequest request;
  if (!exchange.decode(request)) return;
  if (may_describe_quotas(exchange)) return exchange.answer(describe_client_quotas(*broker.image(), request));
  protocol::DescribeClientQuotasResponse denied;
  denied.error_code = protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
  denied.error_message.reset();
  denied.entries.reset();
  exchange.answer(denied);
}

}  // namespace cordwood::broker
