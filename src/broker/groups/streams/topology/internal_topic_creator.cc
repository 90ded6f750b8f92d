#include "broker/groups/streams/topology/internal_topic_creator.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "broker/authorizer.h"
#include "broker/role/cluster_role.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/quotas/mutation_quota.h"
#include "protocol/error_text.h"

namespace cordwood::broker::groups::streams {
namespace {

constexpr DurationMs kStreamsTopicCreationTimeout{30'000};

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

std::string InternalTopicCreator::start_creating(const Clock& clock, ClusterRole& role, ClientQuotas& quotas,
                                                 const Exchange& heartbeat, const Topics& topics,
                                                 DurationMs retry_backoff) {
  if (const auto denied = topics_without_create_right(heartbeat, topics); !denied.empty()) {
    return fmt::format("; Unauthorized to CREATE on topics {}.", fmt::join(denied, ", "));
  }

  const MonotonicNs now = clock.monotonic();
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
    role.create_topics(std::move(due),
                       {&heartbeat.peer(), heartbeat.client_id(), partition_gate(quotas.mutation_quota(heartbeat))},
                       kStreamsTopicCreationTimeout,
                       [this, &clock, names = std::move(names), retry_backoff](const TopicErrors& errors) {
                         finish(names, errors, clock.monotonic() + to_ns(retry_backoff));
                       });
  }
  return summarize_failures(recent_failures);
}

void InternalTopicCreator::finish(const std::vector<std::string>& names, const TopicErrors& errors,
                                  MonotonicNs retry_at) {
  // A message may quote a config value of any length.
  constexpr std::size_t kMaxMessageBytes = 1'000;
  const MutexLock lock(mu_);
  for (const std::string& name : names) {
    requested_.erase(name);
    failures_.erase(name);
  }
  if (failures_.size() + errors.size() > kMaxTrackedTopics) failures_.clear();
  for (const auto& [name, error] : errors) {
    const bool has_message = error.message && !error.message->empty();
    const std::string_view message = has_message ? *error.message : protocol::default_message(error.code);
    failures_[name] = {std::string(message.substr(0, kMaxMessageBytes)), retry_at};
  }
}

}  // namespace cordwood::broker::groups::streams
