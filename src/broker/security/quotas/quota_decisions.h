// DescribeClientQuotas and AlterClientQuotas (KIP-546), with the checks, error codes and messages of Kafka 4.4.0.
//
// A server of AlterClientQuotas takes these steps:
//
//   1. may_alter_quotas(), or else failure_response() with CLUSTER_AUTHORIZATION_FAILED.
//   2. If quota_host_names() is not empty, resolvable_hosts() on a thread that may block.
//   3. decide_quota_changes() on the newest image.
//
// Thread safety: safe for all threads. All functions but resolvable_hosts() are pure.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "broker/exchange.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"
#include "broker/security/quotas/ip_rates.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/describe_client_quotas.h"

namespace cordwood::broker {

// A request that would write more records fails as a whole with POLICY_VIOLATION, as in Kafka.
inline constexpr std::size_t kMaxQuotaRecordsPerRequest = 10'000;
// Each host name can cost a DNS timeout, so a request with more of them fails as a whole with INVALID_REQUEST.
inline constexpr std::size_t kMaxQuotaHostNames = 100;

bool may_describe_quotas(const Exchange& request);
bool may_alter_quotas(const Exchange& request);

protocol::DescribeClientQuotasResponse describe_client_quotas(const metadata::Image& image,
                                                              const protocol::DescribeClientQuotasRequest& request);

// Returns the names of the request's IP entities that are not addresses.
std::set<std::string> quota_host_names(const protocol::AlterClientQuotasRequest& request);
// Returns the names that have an address. It looks nothing up if there are more than kMaxQuotaHostNames.
std::set<std::string> resolvable_hosts(const std::set<std::string>& names,
                                       const HostResolver& resolve = resolve_quota_host);

struct QuotaDecision {
  std::vector<metadata::MetadataRecord> records;  // empty for validate_only
  protocol::AlterClientQuotasResponse response;
};
// An entity with an error leaves no record, and the others go ahead. `known_hosts` comes from resolvable_hosts().
QuotaDecision decide_quota_changes(const metadata::Image& image, const protocol::AlterClientQuotasRequest& request,
                                   const std::set<std::string>& known_hosts);

// The response in which every entry has failed.
protocol::AlterClientQuotasResponse failure_response(const protocol::AlterClientQuotasRequest& request,
                                                     protocol::ErrorCode code, const std::string& message);

}  // namespace cordwood::broker
