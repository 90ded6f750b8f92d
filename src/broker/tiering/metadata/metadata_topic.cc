#include "broker/tiering/metadata/metadata_topic.h"

#include <fmt/format.h>

#include <iterator>
#include <memory>
#include <utility>

namespace cordwood::broker::tiering {
namespace {

constexpr DurationMs kTopicCreationRetry{1'000};
// The brokers of a new cluster start one after the other. After this time, an attempt is made so that it logs why it
// fails.
constexpr DurationMs kWaitForBrokers{15'000};

}  // namespace

Result<void> check_metadata_topic(const Config& config, const metadata::Image& image) {
  const std::shared_ptr<const metadata::TopicState> topic = image.topic(kRemoteLogMetadataTopic);
  const std::int32_t expected = config.remote_log.metadata_topic_num_partitions;
  if (!topic || std::ssize(topic->partitions) == expected) return {};
  return Error{Errc::invalid, fmt::format("{0} has {1} partitions, but this broker expects {2}. Set "
                                          "rlmm.config.remote.log.metadata.topic.num.partitions={1} and restart it",
                                          kRemoteLogMetadataTopic, topic->partitions.size(), expected)};
}

void MetadataTopicCreator::create_if_missing() {
  const std::shared_ptr<const metadata::Image> image = env_.image();
  if (image->topic(kRemoteLogMetadataTopic)) return missing_since_.reset();
  if (is_creating_) return;
  const MonotonicNs now = env_.clock.monotonic();
  if (!missing_since_) missing_since_ = now;
  const bool has_brokers =
      std::ssize(role_.live_brokers(*image)) >= env_.config.remote_log.metadata_topic_replication_factor;
  if (!has_brokers && role_.has_other_brokers() && now - *missing_since_ < to_ns(kWaitForBrokers)) return retry_later();
  is_creating_ = true;
  creator_.create(kRemoteLogMetadataTopic, control_.callback<protocol::ErrorCode>([this](protocol::ErrorCode) {
    is_creating_ = false;
    retry_later();
  }));
}

void MetadataTopicCreator::retry_later() {
  if (std::exchange(has_timer_, true)) return;
  control_.after(kTopicCreationRetry, [this] {
    has_timer_ = false;
    create_if_missing();
  });
}

}  // namespace cordwood::broker::tiering
