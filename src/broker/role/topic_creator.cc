#include "broker/role/topic_creator.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "broker/configs/log/cordoned_dirs.h"
#include "broker/metadata/topic_name.h"
#include "broker/topic_creation.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

// A client may be waiting for the result, and it asks again after a failure.
constexpr DurationMs kAutoCreationTimeout{5'000};
constexpr DurationMs kAutoCreationWarningInterval{10'000};
constexpr std::size_t kMaxAutoCreationWarnings = 5;  // in each interval

// Kafka's default replication factors for these topics are often copied into the settings of a single node.
std::string_view replication_advice(const std::string& topic) {
  if (topic == metadata::kConsumerOffsets) return " Set offsets.topic.replication.factor=1 and restart.";
  if (topic == metadata::kTransactionState) return " Set transaction.state.log.replication.factor=1 and restart.";
  if (topic == kRemoteLogMetadataTopic) {
    return " Set rlmm.config.remote.log.metadata.topic.replication.factor=1 and restart.";
  }
  return "";
}

}  // namespace

void TopicCreator::create(const std::string& name, const Done& done) {
  request({name}, {}, done);
}

void TopicCreator::create_missing(std::vector<std::string> names, std::size_t max_topics,
                                  const TopicRequester& requester) {
  // Internal topics have partition counts of their own.
  std::erase_if(names, [this](const std::string& name) {
    if (!metadata::is_internal_topic(name)) return false;
    create(name, {});
    return true;
  });
  const std::int64_t fitting = metadata::kMostPartitionsPerRequest / std::max(env_.config.num_partitions, 1);
  names.resize(std::min({names.size(), max_topics, static_cast<std::size_t>(std::max<std::int64_t>(fitting, 1))}));
  request(names, requester, {});
}

void TopicCreator::request(const std::vector<std::string>& names, const TopicRequester& requester, const Done& done) {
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
  std::vector<protocol::CreateTopicsRequest::Topic> topics;
  for (const std::string& name : requested) topics.push_back(automatic_topic(env_.config, name));
  const MonotonicNs deadline = env_.clock.monotonic() + to_ns(kAutoCreationTimeout);
  role_.create_topics(std::move(topics), requester, kAutoCreationTimeout,
                      [this, requested = std::move(requested), deadline](const TopicErrors& errors) {
                        on_response(requested, errors, deadline);
                      });
}

void TopicCreator::on_response(std::vector<std::string> names, const TopicErrors& errors, MonotonicNs deadline) {
  std::erase_if(names, [&](const std::string& name) {
    const auto error = errors.find(name);
    if (error == errors.end() || error->second.code == ErrorCode::TOPIC_ALREADY_EXISTS) return false;
    if (error->second.code != ErrorCode::THROTTLING_QUOTA_EXCEEDED) warn(name, error->second);
    finish(name, error->second.code);
    return true;
  });
  const auto created = std::make_shared<const std::vector<std::string>>(std::move(names));
  const auto has_all = [created](const metadata::Image& image) {
    return std::ranges::all_of(*created, [&image](const std::string& name) { return image.topics.contains(name); });
  };
  role_.when_image_has(has_all, deadline, [this, created] {
    const std::shared_ptr<const metadata::Image> image = env_.image();
    for (const std::string& name : *created) {
      finish(name, image->topics.contains(name) ? ErrorCode::NONE : ErrorCode::REQUEST_TIMED_OUT);
    }
  });
}

void TopicCreator::finish(const std::string& name, ErrorCode result) {
  std::vector<Done> waiting;
  {
    const MutexLock lock(mu_);
    waiting = std::move(pending_.extract(name).mapped());
  }
  for (const Done& done : waiting) done(result);
}

void TopicCreator::warn(const std::string& name, const metadata::Refusal& error) {
  const MonotonicNs now = env_.clock.monotonic();
  {
    const MutexLock lock(mu_);
    if (now >= warnings_end_) {
      warned_.clear();
      warnings_end_ = now + to_ns(kAutoCreationWarningInterval);
    }
    if (warned_.size() >= kMaxAutoCreationWarnings || !warned_.insert(name).second) return;
  }
  const bool is_cordoned = configs::cordoned_log_dirs(env_.config, *env_.image()) == env_.config.log_dirs;
  const bool needs_followers =
      error.code == ErrorCode::INVALID_REPLICATION_FACTOR && !role_.has_followers() && !is_cordoned;
  env_.logger.warn("Cannot create topic {}: {}{}", name,
                   error.message.value_or(std::string(protocol::name_of(error.code))),
                   needs_followers ? replication_advice(name) : "");
}

}  // namespace cordwood::broker
