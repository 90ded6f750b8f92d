#include "broker/handlers/forwarding/remote_topic_creator.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/broker.h"
#include "broker/handlers/forwarding/envelope.h"
#include "broker/topic_creation.h"
#include "protocol/messages/create_topics.h"

namespace cordwood::broker {
namespace {

// A client may be waiting for the result, and it asks again after a failure.
constexpr DurationMs kAutoCreationTimeout{5'000};
constexpr DurationMs kNewTopicPollInterval{10};
constexpr DurationMs kAutoCreationWarningInterval{10'000};

}  // namespace

void RemoteTopicCreator::create(Broker& broker, const std::vector<std::string>& names, const protocol::Peer* client,
                                const Done& done, const std::string& client_id) {
  using protocol::CreateTopicsRequest;
  using protocol::CreateTopicsResponse;
  std::vector<std::string> requested;
  {
    const MutexLock lock(mu_);
    for (const std::string& name : names) {
      const auto [entry, is_new] = pending_.try_emplace(name);
      if (done) entry->second.push_back(done);
      if (is_new) requested.push_back(name);
    }
  }
  if (requested.empty()) return;
  CreateTopicsRequest request;
  request.timeout_ms = static_cast<std::int32_t>(kAutoCreationTimeout.value);
  for (const std::string& name : requested) request.topics.push_back(automatic_topic(broker.config(), name));
  auto handle = [this, &broker, requested = std::move(requested),
                 deadline = broker.clock().monotonic() +
                            to_ns(kAutoCreationTimeout)](const Result<CreateTopicsResponse>& response) {
    on_response(broker, requested, response, deadline);
  };
  if (client != nullptr) {
    return call_in_envelope<CreateTopicsResponse>(broker.controller_channel(), *client, client_id, request,
                                                  CreateTopicsRequest::kMaxVersion, kAutoCreationTimeout,
                                                  std::move(handle));
  }
  metadata::call_controller<CreateTopicsResponse>(
      broker.controller_channel(), metadata::ControllerLane::forwarding, std::move(request), kAutoCreationTimeout,
      [handle = std::move(handle)](Result<protocol::Reply<CreateTopicsResponse>> reply) {
        reply ? handle(std::move(reply->message)) : handle(reply.error());
      });
}

void RemoteTopicCreator::on_response(Broker& broker, const std::vector<std::string>& names,
                                     const Result<protocol::CreateTopicsResponse>& response, MonotonicNs deadline) {
  using protocol::ErrorCode;
  if (!response) {
    warn(broker, names.front(), response.error().message());
    for (const std::string& name : names) finish(name, ErrorCode::REQUEST_TIMED_OUT);
    return;
  }
  std::set<std::string> created(names.begin(), names.end());
  for (const auto& topic : response->topics) {
    if (topic.error_code == ErrorCode::NONE || topic.error_code == ErrorCode::TOPIC_ALREADY_EXISTS) continue;
    if (created.erase(topic.name) == 0) continue;
    if (topic.error_code != ErrorCode::THROTTLING_QUOTA_EXCEEDED) {
      warn(broker, topic.name, topic.error_message.value_or(std::string(protocol::name_of(topic.error_code))));
    }
    finish(topic.name, topic.error_code);
  }
  finish_when_visible(broker, {created.begin(), created.end()}, deadline);
}

void RemoteTopicCreator::finish_when_visible(Broker& broker, std::vector<std::string> names, MonotonicNs deadline) {
  const std::shared_ptr<const metadata::Image> image = broker.image();
  const MonotonicNs now = broker.clock().monotonic();
  std::erase_if(names, [&](const std::string& name) {
    const bool is_visible = image->topics.contains(name);
    if (!is_visible && now < deadline) return false;
    finish(name, is_visible ? protocol::ErrorCode::NONE : protocol::ErrorCode::REQUEST_TIMED_OUT);
    return true;
  });
  if (names.empty()) return;
  broker.control_loop().schedule(
      now + to_ns(kNewTopicPollInterval),
      [this, &broker, names = std::move(names), deadline] { finish_when_visible(broker, names, deadline); });
}

void RemoteTopicCreator::finish(const std::string& name, protocol::ErrorCode result) {
  std::vector<Done> waiting;
  {
    const MutexLock lock(mu_);
    waiting = std::move(pending_.extract(name).mapped());
  }
  for (const Done& done : waiting) done(result);
}

void RemoteTopicCreator::warn(Broker& broker, const std::string& name, const std::string& why) {
  const MonotonicNs now = broker.clock().monotonic();
  {
    const MutexLock lock(mu_);
    if (now < next_warning_) return;
    next_warning_ = now + to_ns(kAutoCreationWarningInterval);
  }
  broker.logger().warn("Cannot create topic {}: {}", name, why);
}

}  // namespace cordwood::broker
