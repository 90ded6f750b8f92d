#include "broker/groups/streams/topology/internal_topic_creator.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/quotas/mutation_quota.h"
#include "broker/security/security.h"
#include "broker/topic_creation.h"

namespace cordwood::broker::groups::streams {
namespace {

std::vector<std::string_view> topics_without_create_right(const Exchange& heartbeat,
                                                          const InternalTopicCreator::Topics& topics) {
  std::vector<std::string_view> denied;
  if (authorize_quietly(heartbeat, Operation::create, Resource::cluster, kClusterResource) == Verdict::allowed) {
    return denied;
  }
  for (const auto& topic : topics) {
    if (authorise(heartbeat, Operation::create, Resource::topic, topic.name) == Verdict::denied) {
      denied.emplace_back(topic.name);
    }
  }
  return denied;
}

std::string summarize_failures(const std::vector<std::string>& failures) {
  constexpr std::size_t kMaxFailures = 3;
  if (failures.empty()) return {};
  const std::size_t named = std::min(failures.size(), kMaxFailures);
  const std::string rest = failures.size() > named ? fmt::format(" and {} more", failures.size() - named) : "";
  return fmt::format("; Creation failed: {}{}.", fmt::join(std::span(failures).first(named), ", "), rest);
}

}  // namespace

std::string InternalTopicCreator::create(Broker& broker, const Exchange& heartbeat, const Topics& topics,
                                         DurationMs retry_backoff) {
  if (const auto denied = topics_without_create_right(heartbeat, topics); !denied.empty()) {
    return fmt::format("; Unauthorized to CREATE on topics {}.", fmt::join(denied, ", "));
  }

  const MonotonicNs now = broker.clock().monotonic();
  Topics due;
  std::vector<std::string> names;
  std::vector<std::string> recent_failures;
  {
    const MutexLock lock(mu_);
    for (const auto& topic : topics) {
      if (const auto failure = failures_.find(topic.name);
          failure != failures_.end() && now < failure->second.retry_at) {
        recent_failures.push_back(fmt::format("{} ({})", topic.name, failure->second.message));
      } else if (requested_.size() < kMaxTrackedTopics && requested_.insert(topic.name).second) {
        due.push_back(topic);
        names.push_back(topic.name);
      }
    }
  }
  if (!due.empty()) {
    create_topics(broker, std::move(due), heartbeat.peer(), heartbeat.client_id(),
                  partition_gate(broker.security().quotas().mutation_quota(heartbeat)),
                  [this, &broker, names = std::move(names), retry_backoff](const TopicCreationErrors& errors) {
                    finish(names, errors, broker.clock().monotonic() + to_ns(retry_backoff));
                  });
  }
  return summarize_failures(recent_failures);
}

void InternalTopicCreator::finish(const std::vector<std::string>& names, const TopicCreationErrors& errors,
                                  MonotonicNs retry_at) {
  // A message may quote a config value of any length.
  constexpr std::size_t kMaxMessageBytes = 1'000;
  const MutexLock lock(mu_);
  for (const std::string& name : names) {
    requested_.erase(name);
    failures_.erase(name);
  }
  if (failures_.size() + errors.size() > kMaxTrackedTopics) failures_.clear();
  for (const auto& [name, message] : errors) failures_[name] = {message.substr(0, kMaxMessageBytes), retry_at};
}

}  // namespace cordwood::broker::groups::streams
