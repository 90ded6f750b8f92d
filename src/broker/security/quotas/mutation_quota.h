// The controller_mutation_rate of one request (KIP-599). Each partition that it creates or deletes takes one token.
//
//   const auto quota = quotas.mutation_quota(exchange);            // null without a quota
//   decide_delete_topics(image, targets, partition_gate(quota));   // on the controller's thread
//   exchange.throttle(remaining_pause(quota));                     // just before the response
//
// Thread safety: one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/clock.h"
#include "broker/metadata/controller/topic_decisions.h"
#include "broker/security/quotas/quota_table.h"
#include "broker/security/quotas/rates.h"

namespace cordwood::broker {

class QuotaMetrics;
class QuotaSensors;

class MutationQuota {
 public:
  enum class Mode : std::uint8_t {
    // Rejects a topic while the client is in debt. The topic that causes the debt is admitted without a pause.
    strict,
    // Admits every topic, and pauses the client until its debt is paid off.
    permissive,
  };
  // Request versions that know THROTTLING_QUOTA_EXCEEDED are strict.
  static Mode mode_of(std::int16_t api_key, std::int16_t version);

  // The references must outlive the quota.
  MutationQuota(Mode mode, const AppliedQuota& quota, QuotaWindows windows, QuotaSensors& sensors,
                QuotaMetrics& metrics, const Clock& clock);

  // Charges the partitions of one topic. Returns false, and charges nothing, if the topic must be rejected.
  bool admit(std::int64_t partitions);

  // The part of the pause that has not passed while the request waited for the controller.
  DurationMs remaining_pause() const;

 private:
  const Mode mode_;
  const double per_second_;
  const std::string user_;
  const std::string client_id_;
  const QuotaWindows windows_;
  QuotaSensors& sensors_;
  QuotaMetrics& metrics_;
  const Clock& clock_;
  bool is_throttled_ = false;
  MonotonicNs paused_until_;
};

// These two accept a null quota, which admits everything and never pauses.
metadata::PartitionGate partition_gate(std::shared_ptr<MutationQuota> quota);
DurationMs remaining_pause(const std::shared_ptr<MutationQuota>& quota);

}  // namespace cordwood::broker
