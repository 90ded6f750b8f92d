#include "broker/security/quotas/client_quotas.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include "base/threads/left_right.h"
#include "broker/authorizer.h"
#include "broker/exchange.h"
#include "broker/request_meter.h"
#include "broker/security/quotas/mutation_quota.h"
#include "broker/security/quotas/quota_metrics.h"
#include "broker/security/quotas/quota_table.h"
#include "broker/security/quotas/sensors.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"
#include "protocol/messages/write_txn_markers.h"

namespace cordwood::broker {
namespace {

// Config has already checked that the value is a positive number.
std::int32_t quota_setting(const Config& config, const std::string& key, std::int32_t otherwise) {
  const auto given = config.given.find(key);
  if (given == config.given.end()) return otherwise;
  const std::string& text = given->second;
  const std::size_t first_digit = std::min(text.size(), text.find_first_of("0123456789"));
  std::int32_t value = otherwise;
  std::from_chars(text.data() + first_digit, text.data() + text.size(), value);
  return std::max(1, value);
}

QuotaWindows quota_windows(const Config& config, const std::string& prefix) {
  constexpr std::int64_t kMsPerSecond = 1000;
  return {quota_setting(config, prefix + "quota.window.num", QuotaWindows().count),
          DurationMs{kMsPerSecond * quota_setting(config, prefix + "quota.window.size.seconds", 1)}};
}

// An hour, as in Kafka, but not less than the windows remember.
DurationMs max_sensor_idle(const QuotaWindows& client, const QuotaWindows& controller) {
  constexpr double kHourSeconds = 3600;
  constexpr std::int64_t kMsPerSecond = 1000;
  const double seconds = std::max({kHourSeconds, client.total_seconds(), controller.total_seconds()});
  return {kMsPerSecond * static_cast<std::int64_t>(std::min<double>(seconds, INT32_MAX))};
}

std::string_view user_of_principal(std::string_view principal) {
  return principal.substr(principal.find(':') + 1);
}

// Kafka does not throttle a login, nor the transaction markers that brokers send to each other.
bool is_exempt_from_request_quota(const Exchange& request) {
  const protocol::SecurityProtocol security = request.peer().security_protocol;
  const bool has_login =
      security == protocol::SecurityProtocol::sasl_plaintext || security == protocol::SecurityProtocol::sasl_ssl;
  switch (request.api_key()) {
    case protocol::SaslHandshakeRequest::kApiKey:
    case protocol::SaslAuthenticateRequest::kApiKey:
      return has_login;
    case protocol::ApiVersionsRequest::kApiKey:
      return has_login && request.peer().principal == "User:ANONYMOUS";
    case protocol::WriteTxnMarkersRequest::kApiKey:
      return authorize_quietly(request, Operation::cluster_action, Resource::cluster, kClusterResource) ==
                 Verdict::allowed ||
             authorize_quietly(request, Operation::alter, Resource::cluster, kClusterResource) == Verdict::allowed;
    default:
      return false;
  }
}

}  // namespace

class ClientQuotas::State {
 public:
  State(const Config& config, const Clock& clock, metrics::Registry& registry)
      : windows_(quota_windows(config, "")),
        mutation_windows_(quota_windows(config, "controller.")),
        clock_(clock),
        metrics_(registry),
        sensors_(max_sensor_idle(windows_, mutation_windows_), clock, registry) {}

  // Returns whether any client has a quota.
  template <class Change>
  bool update(const Change& change) {
    table_.update(change);
    const bool is_empty = table_.read([](const QuotaTable& table) { return table.is_empty(); });
    if (is_empty) sensors_.clear();
    return !is_empty;
  }

  DurationMs charge_time(const Exchange& request) {
    // A thread that is busy for one second out of one second is at 100 percent.
    constexpr double kPercentSecondsPerNs = 100 / 1e9;
    const std::optional<AppliedQuota> quota = find(QuotaType::request, request);
    if (!quota) return DurationMs{0};
    const double amount = static_cast<double>(request.meter()->worked().value) * kPercentSecondsPerNs;
    // The cap keeps one slow request from stalling its client for long.
    return std::min(windows_.size, charge(*quota, amount));
  }

  DurationMs charge_produced(const Exchange& request) {
    const std::optional<AppliedQuota> quota = find(QuotaType::produce, request);
    return quota ? charge(*quota, static_cast<double>(request.request_bytes().value)) : DurationMs{0};
  }

  // Takes the bytes back if the response is withheld, be it for their sake or for `time_pause`.
  DurationMs charge_fetched(const Exchange& request, ByteCount bytes, DurationMs time_pause) {
    const std::optional<AppliedQuota> quota = find(QuotaType::fetch, request);
    if (!quota) return time_pause;
    const auto amount = static_cast<double>(bytes.value);
    return sensors_.update(*quota, [&](QuotaSensor& sensor, MonotonicNs now) {
      const DurationMs pause = std::max(time_pause, record(sensor, *quota, amount, now));
      if (pause.value > 0) sensor.rate.record(windows_, -amount, now);
      return pause;
    });
  }

  std::optional<ByteCount> max_fetch_bytes(const Exchange& request) const {
    const std::optional<AppliedQuota> quota = find(QuotaType::fetch, request);
    if (!quota) return std::nullopt;
    return ByteCount{
        static_cast<std::int64_t>(std::min<double>(quota->per_second * windows_.free_seconds(), INT32_MAX))};
  }

  std::shared_ptr<MutationQuota> mutation_quota(std::string_view principal, std::string_view client_id,
                                                MutationQuota::Mode mode) {
    const std::optional<AppliedQuota> quota = find(QuotaType::controller_mutation, principal, client_id);
    if (!quota) return nullptr;
    return std::make_shared<MutationQuota>(mode, *quota, mutation_windows_, sensors_, metrics_, clock_);
  }

 private:
  std::optional<AppliedQuota> find(QuotaType type, const Exchange& request) const {
    return find(type, request.peer().principal, request.client_id());
  }

  std::optional<AppliedQuota> find(QuotaType type, std::string_view principal, std::string_view client_id) const {
    return table_.read(
        [&](const QuotaTable& table) { return table.find(type, user_of_principal(principal), client_id); });
  }

  DurationMs charge(const AppliedQuota& quota, double amount) {
    return sensors_.update(quota,
                           [&](QuotaSensor& sensor, MonotonicNs now) { return record(sensor, quota, amount, now); });
  }

  DurationMs record(QuotaSensor& sensor, const AppliedQuota& quota, double amount, MonotonicNs now) {
    sensor.rate.record(windows_, amount, now);
    const DurationMs pause = sensor.rate.pause(windows_, quota.per_second, now);
    if (pause.value > 0) metrics_.count_violation(quota.type);
    return pause;
  }

  const QuotaWindows windows_;
  const QuotaWindows mutation_windows_;
  const Clock& clock_;
  QuotaMetrics metrics_;
  LeftRight<QuotaTable> table_;
  QuotaSensors sensors_;
};

ClientQuotas::ClientQuotas(const Config& config, const Clock& clock, metrics::Registry& registry)
    : state_(std::make_unique<State>(config, clock, registry)) {}

ClientQuotas::~ClientQuotas() = default;

void ClientQuotas::on_image(const metadata::Image& image) {
  has_quotas_ = state_->update([&](QuotaTable& table) { table = QuotaTable(image.quotas); });
}

void ClientQuotas::apply(const metadata::ImageDelta& delta) {
  if (delta.quotas.empty()) return;
  has_quotas_ = state_->update([&](QuotaTable& table) {
    for (const auto& [entity, values] : delta.quotas) table.set(entity, values.value_or(StoredQuotas::mapped_type()));
  });
}

DurationMs ClientQuotas::record(const Exchange& request, const RequestUsage& usage) {
  // A request without a response, such as a Produce with acks=0, is not charged for its time.
  if (!request.meter() || usage.response_bytes.value == 0) return DurationMs{0};
  if (request.meter()->is_settled() || is_exempt_from_request_quota(request)) return DurationMs{0};
  return state_->charge_time(request);
}

DurationMs ClientQuotas::charge_produce(const Exchange& request) {
  return request.meter() ? state_->charge_produced(request) : DurationMs{0};
}

std::optional<ByteCount> ClientQuotas::max_fetch_bytes(const Exchange& request) const {
  return request.meter() ? state_->max_fetch_bytes(request) : std::nullopt;
}

DurationMs ClientQuotas::charge_fetch(const Exchange& request, ByteCount response_bytes) {
  if (!request.meter()) return DurationMs{0};
  request.meter()->settle();
  return state_->charge_fetched(request, response_bytes, state_->charge_time(request));
}

std::shared_ptr<MutationQuota> ClientQuotas::mutation_quota(std::string_view principal, std::string_view client_id,
                                                            std::int16_t api_key, std::int16_t version) {
  if (!needs_meter()) return nullptr;
  return state_->mutation_quota(principal, client_id, MutationQuota::mode_of(api_key, version));
}

std::shared_ptr<MutationQuota> ClientQuotas::mutation_quota(const Exchange& request) {
  return mutation_quota(request.peer().principal, request.client_id(), request.api_key(), request.version());
}

}  // namespace cordwood::broker
