#include "broker/telemetry/client_metrics.h"

#include <utility>

#include "base/text/base64.h"
#include "broker/common/service_environment.h"
#include "broker/configs/broker_configs.h"
#include "broker/telemetry/subscriptions.h"
#include "record/compression.h"

namespace cordwood::broker::telemetry {
namespace {

using protocol::ErrorCode;
using record::Codec;

// A longer name or version is cut, which bounds the memory of a connection.
constexpr std::size_t kMaxSoftwareTextSize = 256;

std::int64_t telemetry_setting(const ServiceEnvironment& env, std::string_view name) {
  return configs::effective_broker_value(env.config, metadata::Image(), name).value_or(configs::ConfigValue()).integer;
}

}  // namespace

ClientMetrics::ClientMetrics(const ServiceEnvironment& env)
    : env_(env),
      logs_payloads_(telemetry_setting(env, "cordwood.client.metrics.log") != 0),
      max_payload_bytes_(static_cast<std::int32_t>(telemetry_setting(env, "telemetry.max.bytes"))) {}

ClientMetrics::~ClientMetrics() = default;

void ClientMetrics::note_software(std::uint64_t connection_id, const std::string& name, const std::string& version) {
  if (name.empty() || (!is_advertised() && !Subscriptions::exist_in(*env_.image()))) return;
  is_in_use_ = true;
  const MutexLock lock(mu_);
  software_.try_emplace(connection_id,
                        Software{name.substr(0, kMaxSoftwareTextSize), version.substr(0, kMaxSoftwareTextSize)});
}

void ClientMetrics::disconnected(std::uint64_t connection_id) {
  if (!is_in_use_) return;
  const MutexLock lock(mu_);
  software_.erase(connection_id);
  instances_.disconnect(connection_id);
}

std::shared_ptr<const Subscriptions> ClientMetrics::current_subscriptions() {
  is_in_use_ = true;
  Subscriptions::Configs configs = Subscriptions::configs_in(*env_.image());
  {
    const MutexLock lock(mu_);
    if (subscriptions_ && subscriptions_->configs() == configs) return subscriptions_;
  }
  auto changed = std::make_shared<const Subscriptions>(std::move(configs), env_.logger);
  const MutexLock lock(mu_);
  instances_.clear();
  subscriptions_ = changed;
  return changed;
}

ClientSubscription ClientMetrics::match(const Subscriptions& subscriptions, const Sender& sender, Uuid instance_id) {
  Software software;
  {
    const MutexLock lock(mu_);
    if (const auto found = software_.find(sender.peer.connection_id); found != software_.end())
      software = found->second;
  }
  const ClientAttributes attributes{{"client_instance_id", instance_id.to_string()},
                                    {"client_id", sender.client_id},
                                    {"client_software_name", software.name},
                                    {"client_software_version", software.version},
                                    {"client_source_address", sender.peer.remote_host},
                                    {"client_source_port", std::to_string(sender.peer.remote_port)}};
  return subscriptions.match(instance_id, attributes, env_.clock);
}

ClientInstance& ClientMetrics::find_or_add(Uuid id, const ClientSubscription& subscription, const Sender& sender) {
  const MonotonicNs now = env_.clock.monotonic();
  if (ClientInstance* known = instances_.find(id, now)) return *known;
  return instances_.insert(id, {subscription.id, subscription.push_interval}, sender.peer.connection_id, now);
}

protocol::GetTelemetrySubscriptionsResponse ClientMetrics::subscribe(const Sender& sender, Uuid instance_id) {
  if (instance_id.is_zero()) instance_id = Uuid::random(env_.random);
  ClientSubscription subscription = match(*current_subscriptions(), sender, instance_id);
  {
    const MutexLock lock(mu_);
    ClientInstance& instance = find_or_add(instance_id, subscription, sender);
    const ErrorCode error = instance.admit_subscription_request(env_.clock.monotonic());
    if (error != ErrorCode::NONE) return {.error_code = error};
    instance.assign(subscription.id, subscription.push_interval);
  }
  return {
      .client_instance_id = instance_id,
      .subscription_id = subscription.id,
      .accepted_compression_types = {static_cast<std::int8_t>(Codec::zstd), static_cast<std::int8_t>(Codec::lz4),
                                     static_cast<std::int8_t>(Codec::gzip), static_cast<std::int8_t>(Codec::snappy)},
      .push_interval_ms = static_cast<std::int32_t>(subscription.push_interval.value),
      .telemetry_max_bytes = max_payload_bytes_,
      .delta_temporality = true,
      .requested_metrics = std::move(subscription.metrics)};
}

ErrorCode ClientMetrics::push(const Sender& sender, const protocol::PushTelemetryRequest& request) {
  const Uuid id = request.client_instance_id;
  if (id == kZeroUuid || id == kMetadataTopicId) return ErrorCode::INVALID_REQUEST;
  const Push push{.subscription_id = request.subscription_id,
                  .is_terminating = request.terminating,
                  .has_known_codec = request.compression_type >= 0 &&
                                     request.compression_type <= static_cast<std::int8_t>(Codec::zstd),
                  .is_too_large = std::ssize(request.metrics) > max_payload_bytes_};
  const ErrorCode error = admit_push(sender, id, push);
  return error != ErrorCode::NONE || request.metrics.empty() ? error : export_payload(sender, request);
}

ErrorCode ClientMetrics::admit_push(const Sender& sender, Uuid instance_id, const Push& push) {
  const std::shared_ptr<const Subscriptions> subscriptions = current_subscriptions();
  const MonotonicNs now = env_.clock.monotonic();
  {
    const MutexLock lock(mu_);
    if (ClientInstance* known = instances_.find(instance_id, now)) return known->admit_push(push, now);
  }
  const ClientSubscription subscription = match(*subscriptions, sender, instance_id);
  const MutexLock lock(mu_);
  return find_or_add(instance_id, subscription, sender).admit_push(push, now);
}

// Like Kafka, this decompresses the payload even if nothing takes it.
ErrorCode ClientMetrics::export_payload(const Sender& sender, const protocol::PushTelemetryRequest& request) const {
  BytesView payload = request.metrics;
  ByteVector plain;
  if (const auto codec = static_cast<Codec>(request.compression_type); codec != Codec::none) {
    if (!record::decompress(codec, payload, ByteCount{max_payload_bytes_}, plain)) return ErrorCode::INVALID_RECORD;
    payload = plain;
  }
  if (logs_payloads_) {
    env_.logger.info("Client metrics: instance={} client.id={:?} principal={:?} terminating={} otlp={}",
                     request.client_instance_id.to_string(), sender.client_id, sender.peer.principal,
                     request.terminating, to_base64(payload));
  }
  return ErrorCode::NONE;
}

}  // namespace cordwood::broker::telemetry
