#include "broker/security/quotas/mutation_quota.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/security/quotas/quota_metrics.h"
#include "broker/security/quotas/sensors.h"
#include "protocol/messages/delete_topics.h"

namespace cordwood::broker {

MutationQuota::Mode MutationQuota::mode_of(std::int16_t api_key, std::int16_t version) {
  constexpr std::int16_t kStrictCreateTopicsFrom = 6;
  constexpr std::int16_t kStrictDeleteTopicsFrom = 5;
  constexpr std::int16_t kStrictCreatePartitionsFrom = 3;
  const auto strict_from = [version](std::int16_t first) { return version >= first ? Mode::strict : Mode::permissive; };
  switch (api_key) {
    case protocol::CreateTopicsRequest::kApiKey:
      return strict_from(kStrictCreateTopicsFrom);
    case protocol::DeleteTopicsRequest::kApiKey:
      return strict_from(kStrictDeleteTopicsFrom);
    case protocol::CreatePartitionsRequest::kApiKey:
      return strict_from(kStrictCreatePartitionsFrom);
    // Kafka creates a topic automatically with the latest version of CreateTopics.
    default:
      return Mode::strict;
  }
}

MutationQuota::MutationQuota(Mode mode, const AppliedQuota& quota, QuotaWindows windows, QuotaSensors& sensors,
                             QuotaMetrics& metrics, const Clock& clock)
    : mode_(mode),
      per_second_(quota.per_second),
      user_(quota.user),
      client_id_(quota.client_id),
      windows_(windows),
      sensors_(sensors),
      metrics_(metrics),
      clock_(clock) {}

bool MutationQuota::admit(std::int64_t partitions) {
  const auto tokens = static_cast<double>(partitions);
  const AppliedQuota quota{QuotaType::controller_mutation, per_second_, user_, client_id_};
  return sensors_.update(quota, [&](QuotaSensor& sensor, MonotonicNs now) {
    if (mode_ == Mode::permissive) sensor.bucket.take(windows_, per_second_, tokens, now);
    const std::optional<DurationMs> debt = sensor.bucket.debt(windows_, per_second_, now);
    if (mode_ == Mode::strict && !debt) sensor.bucket.take(windows_, per_second_, tokens, now);
    if (!debt) return true;
    paused_until_ = now + to_ns(*debt);
    if (!std::exchange(is_throttled_, true)) metrics_.count_violation(QuotaType::controller_mutation);
    return mode_ == Mode::permissive;
  });
}

DurationMs MutationQuota::remaining_pause() const {
  constexpr std::int64_t kNsPerMs = to_ns(DurationMs{1}).value;
  if (!is_throttled_) return DurationMs{0};
  const std::int64_t remaining_ns = std::max<std::int64_t>(0, (paused_until_ - clock_.monotonic()).value);
  return {(remaining_ns + kNsPerMs - 1) / kNsPerMs};
}

metadata::PartitionGate partition_gate(std::shared_ptr<MutationQuota> quota) {
  if (!quota) return nullptr;
  return [quota = std::move(quota)](std::int64_t partitions) { return quota->admit(partitions); };
}

DurationMs remaining_pause(const std::shared_ptr<MutationQuota>& quota) {
  return quota ? quota->remaining_pause() : DurationMs{0};
}

}  // namespace cordwood::broker
