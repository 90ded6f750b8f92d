#include "server/lifecycle/startup_topics.h"

#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "broker/metadata/controller_channel.h"
#include "broker/topic_creation.h"

namespace cordwood::server {
namespace {

using broker::metadata::Controller;
using broker::metadata::Image;

void warn_if_partition_count_differs(broker::Broker& broker, const Image& image, const StartupTopic& topic) {
  const auto existing = image.topic(topic.name);
  if (!existing || !topic.partitions || std::cmp_equal(*topic.partitions, existing->partitions.size())) return;
  broker.logger().warn(
      "--topic {}:{}: the topic already exists with a partition count of {} and is left unchanged; "
      "use 'cordwood topics --alter' to add partitions",
      topic.name, *topic.partitions, existing->partitions.size());
}

// Returns no records if the topic exists.
Result<std::vector<broker::metadata::MetadataRecord>> decide_startup_topic(broker::Broker& broker, const Image& image,
                                                                           const StartupTopic& topic) {
  if (image.topic(topic.name)) return std::vector<broker::metadata::MetadataRecord>();
  auto request = broker::automatic_topic(broker.config(), topic.name);
  if (topic.partitions) request.num_partitions = *topic.partitions;
  request.replication_factor = 1;
  auto created = broker::metadata::decide_create_topics(image, {request}, broker::topic_rules(broker));
  const broker::metadata::Refusal& rejection = created.topics.front().refusal;
  if (rejection.code == protocol::ErrorCode::NONE) return std::move(created.records);
  return Error{Errc::invalid, rejection.message.value_or("the controller rejected it")};
}

Result<void> create_startup_topic(broker::Broker& broker, const StartupTopic& topic) {
  // Shared, because the controller's thread may still be inside set_value() when this function returns.
  const auto outcome = std::make_shared<std::promise<Result<void>>>();
  std::future<Result<void>> future = outcome->get_future();
  broker.controller().submit([&broker, topic, outcome](const Image& image) {
    Controller::Decision decision;
    auto records = decide_startup_topic(broker, image, topic);
    if (!records) {
      outcome->set_value(records.error());
    } else if (records->empty()) {
      outcome->set_value({});
    } else {
      decision.records = *std::move(records);
      decision.done = [outcome](const Result<std::shared_ptr<const Image>>& written) {
        outcome->set_value(written ? Result<void>() : Result<void>(written.error()));
      };
    }
    return decision;
  });
  return future.get();
}

Result<void> create_startup_topic_in_cluster(broker::Broker& broker, const StartupTopic& topic) {
  using protocol::CreateTopicsResponse;
  protocol::CreateTopicsRequest request;
  request.topics = {broker::automatic_topic(broker.config(), topic.name)};
  if (topic.partitions) request.topics.front().num_partitions = *topic.partitions;
  const auto outcome = std::make_shared<std::promise<Result<protocol::Reply<CreateTopicsResponse>>>>();
  auto future = outcome->get_future();
  broker::metadata::call_controller<CreateTopicsResponse>(
      broker.controller_channel(), broker::metadata::ControllerLane::forwarding, std::move(request),
      broker.config().request_timeout_ms, [outcome](auto reply) { outcome->set_value(std::move(reply)); });
  const protocol::Reply<CreateTopicsResponse> reply = TRY(future.get());
  for (const auto& created : reply.message.topics) {
    using enum protocol::ErrorCode;
    if (created.error_code == NONE || created.error_code == TOPIC_ALREADY_EXISTS) continue;
    return Error{Errc::invalid, created.error_message.value_or(std::string(name_of(created.error_code)))};
  }
  return {};
}

// The topics that a cluster member has not acted on yet. Thread safety: safe for all threads.
class MissingTopics {
 public:
  explicit MissingTopics(const std::vector<StartupTopic>& topics) {
    for (const StartupTopic& topic : topics) names_.insert(topic.name);
  }

  void remove_those_in(const Image& image) {
    const MutexLock lock(mu_);
    std::erase_if(names_, [&](const std::string& name) { return image.topics.contains(name); });
    changed_.notify_all();
  }

  // Waits until none is missing or `timeout` has passed, and returns how many are.
  std::size_t wait(std::chrono::milliseconds timeout) {
    const MutexLock lock(mu_);
    changed_.wait_for(mu_, timeout, [this] {
      mu_.assert_held();
      return names_.empty();
    });
    return names_.size();
  }

 private:
  Mutex mu_;
  ConditionVariable changed_;
  std::set<std::string> names_ GUARDED_BY(mu_);
};

}  // namespace

Result<void> create_startup_topics(broker::Broker& broker, const std::vector<StartupTopic>& topics) {
  for (const StartupTopic& topic : topics) {
    warn_if_partition_count_differs(broker, *broker.image(), topic);
    const auto create = broker.is_cluster_member() ? create_startup_topic_in_cluster : create_startup_topic;
    if (const Result<void> created = create(broker, topic); !created) {
      return Error{created.error().code,
                   fmt::format("cannot create the topic of --topic {}: {}", topic.name, created.error().message())};
    }
  }
  return {};
}

Result<void> wait_for_startup_topics(broker::Broker& broker, const std::vector<StartupTopic>& topics,
                                     const std::function<bool()>& stop_requested) {
  constexpr std::chrono::milliseconds kPollInterval{50};
  constexpr DurationMs kMaxTimeWithoutProgress{300'000};
  if (topics.empty() || !broker.is_cluster_member()) return {};
  const auto missing = std::make_shared<MissingTopics>(topics);
  // The broker's own listener was added earlier, so it has created the partitions of an image when this one runs.
  broker.metadata_source().add_listener(
      [missing](const Image& /*before*/, const auto& after) { missing->remove_those_in(*after); });
  broker.metadata_source().run_between_changes([missing](const Image& image) { missing->remove_those_in(image); });

  std::size_t last_count = topics.size();
  MonotonicNs last_progress = broker.clock().monotonic();
  while (const std::size_t count = missing->wait(kPollInterval)) {
    if (stop_requested())
      return Error{Errc::closed, "the start was abandoned before the topics of --topic were served"};
    const MonotonicNs now = broker.clock().monotonic();
    if (std::exchange(last_count, count) != count) last_progress = now;
    if (now - last_progress > to_ns(kMaxTimeWithoutProgress)) {
      return Error{Errc::invalid,
                   fmt::format("{} of the topics of --topic did not appear in this broker's metadata; check that the "
                               "controller is reachable and that nobody deleted them",
                               count)};
    }
  }
  return {};
}

}  // namespace cordwood::server
