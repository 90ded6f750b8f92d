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
#include "broker/role/cluster_role.h"
#include "broker/topic_creation.h"

namespace cordwood::server {
namespace {

using broker::metadata::Image;

void warn_if_partition_count_differs(broker::Broker& broker, const Image& image, const StartupTopic& topic) {
  const auto existing = image.topic(topic.name);
  if (!existing || !topic.partitions || std::cmp_equal(*topic.partitions, existing->partitions.size())) return;
  broker.logger().warn(
      "--topic {}:{}: the topic already exists with a partition count of {} and is left unchanged; "
      "use 'cordwood topics --alter' to add partitions",
      topic.name, *topic.partitions, existing->partitions.size());
}

Result<void> create_startup_topic(broker::Broker& broker, const StartupTopic& topic) {
  if (broker.image()->topic(topic.name)) return {};
  broker::ClusterRole& role = broker.cluster_role();
  auto request = broker::automatic_topic(broker.config(), topic.name);
  if (topic.partitions) request.num_partitions = *topic.partitions;
  if (!role.has_followers()) request.replication_factor = 1;
  // Shared, because the other thread may still be inside set_value() when this function returns.
  const auto outcome = std::make_shared<std::promise<broker::TopicErrors>>();
  std::future<broker::TopicErrors> errors = outcome->get_future();
  role.create_topics({request}, {}, broker.config().request_timeout_ms,
                     [outcome](const broker::TopicErrors& result) { outcome->set_value(result); });
  for (const auto& [name, error] : errors.get()) {
    if (error.code == protocol::ErrorCode::TOPIC_ALREADY_EXISTS) continue;
    return Error{Errc::invalid, error.message.value_or(std::string(name_of(error.code)))};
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
    if (const Result<void> created = create_startup_topic(broker, topic); !created) {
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
  if (topics.empty() || !broker.cluster_role().image_may_lag()) return {};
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
