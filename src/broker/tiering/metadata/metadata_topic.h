// Creates __remote_log_metadata when it is missing, and checks the one that exists.
//
// Thread safety: use MetadataTopicCreator on the control thread.
#pragma once

#include <optional>

#include "base/result.h"
#include "broker/common/service_environment.h"
#include "broker/role/cluster_role.h"
#include "broker/role/topic_creator.h"
#include "broker/tiering/control_thread.h"

namespace cordwood::broker::tiering {

// Fails with Errc::invalid if the topic exists with another number of partitions than the settings say. Brokers that
// disagree on that number would look for a segment in different partitions.
Result<void> check_metadata_topic(const Config& config, const metadata::Image& image);

class MetadataTopicCreator {
 public:
  MetadataTopicCreator(const ServiceEnvironment& env, const ControlThread& control, const ClusterRole& role,
                       TopicCreator& creator)
      : env_(env), control_(control), role_(role), creator_(creator) {}

  // Keeps trying until the topic exists. Call it after each change of the metadata.
  void create_if_missing();

 private:
  void retry_later();

  const ServiceEnvironment& env_;
  const ControlThread& control_;
  const ClusterRole& role_;
  TopicCreator& creator_;
  bool is_creating_ = false;
  bool has_timer_ = false;
  std::optional<MonotonicNs> missing_since_;
};

}  // namespace cordwood::broker::tiering
