#include "broker/role/member_role.h"

#include <mutex>
#include <shared_mutex>
#include <utility>

#include "broker/configs/cluster_settings.h"
#include "broker/metadata/first_use.h"
#include "broker/replication_health.h"
#include "broker/role/batch_search.h"
#include "broker/role/envelope.h"
#include "protocol/messages/update_features.h"

namespace cordwood::broker {

MemberRole::MemberRole(const Config& config, const Clock& clock, const metadata::MetadataSource& metadata_source,
                       protocol::ClientLoop& control_loop, metadata::ControllerChannel& controller,
                       const std::atomic<std::int64_t>& broker_epoch)
    : config_(config),
      clock_(clock),
      metadata_source_(metadata_source),
      control_loop_(control_loop),
      controller_(controller),
      broker_epoch_(broker_epoch) {}

void MemberRole::on_image(std::shared_ptr<const metadata::Image> image) {
  const std::unique_lock lock(mu_);
  image_.swap(image);  // The old image is freed after the lock is released.
}

bool MemberRole::expects_replica(const metadata::PartitionState& partition) const {
  return is_replica(partition, config_.node_id);
}

bool MemberRole::may_overlap_batches(const TopicPartition& partition) const {
  const std::shared_lock lock(mu_);
  return image_ != nullptr && all_replicas_find_forgotten_batches(*image_, partition);
}

std::vector<NodeId> MemberRole::live_brokers(const metadata::Image& image) const {
  std::vector<NodeId> live;
  for (const auto& [id, registration] : image.brokers) {
    if (!registration.fenced) live.push_back(id);
  }
  return live;
}

void MemberRole::when_image_has(std::function<bool(const metadata::Image&)> has_change, MonotonicNs deadline,
                                std::function<void()> done) {
  constexpr DurationMs kPollInterval{5};
  const MonotonicNs now = clock_.monotonic();
  if (now >= deadline || has_change(*metadata_source_.image())) return done();
  control_loop_.schedule(now + to_ns(kPollInterval),
                         [this, has_change = std::move(has_change), deadline, done = std::move(done)] {
                           when_image_has(has_change, deadline, done);
                         });
}

void MemberRole::create_topics(std::vector<protocol::CreateTopicsRequest::Topic> topics,
                               const TopicRequester& requester, DurationMs timeout,
                               std::function<void(const TopicErrors&)> done) {
  using protocol::CreateTopicsRequest;
  using protocol::CreateTopicsResponse;
  using protocol::ErrorCode;
  std::vector<std::string> names;
  for (const CreateTopicsRequest::Topic& topic : topics) names.push_back(topic.name);
  auto finish = [names = std::move(names), done = std::move(done)](const Result<CreateTopicsResponse>& response) {
    TopicErrors errors;
    if (!response) {
      for (const std::string& name : names) errors[name] = {ErrorCode::REQUEST_TIMED_OUT, response.error().message()};
      return done(errors);
    }
    for (const auto& topic : response->topics) {
      if (topic.error_code != ErrorCode::NONE) errors[topic.name] = {topic.error_code, topic.error_message};
    }
    done(errors);
  };
  CreateTopicsRequest request{.topics = std::move(topics), .timeout_ms = static_cast<std::int32_t>(timeout.value)};
  if (requester.peer != nullptr) {
    return call_in_envelope<CreateTopicsResponse>(controller_, *requester.peer, requester.client_id, request,
                                                  CreateTopicsRequest::kMaxVersion, timeout, std::move(finish));
  }
  metadata::call_controller<CreateTopicsResponse>(
      controller_, metadata::ControllerLane::forwarding, std::move(request), timeout,
      [finish = std::move(finish)](Result<protocol::Reply<CreateTopicsResponse>> reply) {
        reply ? finish(std::move(reply->message)) : finish(reply.error());
      });
}

// Only the controller of `--brokers` knows first uses.
bool MemberRole::may_raise_at_first_use(const std::string& /*feature*/) const {
  return configs::is_local_cluster_member(config_);
}

void MemberRole::raise_at_first_use(const std::string& feature, std::function<void(bool is_forbidden)> done) {
  using protocol::ErrorCode;
  using Response = protocol::UpdateFeaturesResponse;
  protocol::UpdateFeaturesRequest request;
  request.feature_updates.push_back(
      {.feature = feature, .max_version_level = 1, .upgrade_type = metadata::kUpgradeAtFirstUse});
  const MonotonicNs deadline = clock_.monotonic() + to_ns(config_.request_timeout_ms);
  metadata::call_controller<Response>(
      controller_, metadata::ControllerLane::forwarding, std::move(request), config_.request_timeout_ms,
      [this, feature, deadline, done = std::move(done)](const Result<protocol::Reply<Response>>& reply) {
        const ErrorCode error = reply ? reply->message.error_code : ErrorCode::REQUEST_TIMED_OUT;
        if (error != ErrorCode::NONE) return done(error == ErrorCode::INVALID_UPDATE_VERSION);
        when_image_has([feature](const metadata::Image& image) { return image.feature(feature) >= 1; }, deadline,
                       [done] { done(false); });
      });
}

}  // namespace cordwood::broker
