#include "broker/preflight/cluster_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/metadata/delta_operations.h"
#include "broker/preflight/directory_survey.h"
#include "broker/preflight/settings_check.h"
#include "broker/preflight/tiered_storage.h"
#include "broker/preflight/unserved_state.h"

namespace cordwood::broker::preflight {
namespace {

constexpr const char* kClusterMetadataName = "the cluster's metadata";

// Other brokers may keep tiered topics, as long as this one holds no replica of them.
void check_tiered_replicas(TieredTopics topics, const metadata::Image& image, NodeId us, Findings& findings) {
  const auto is_elsewhere = [&](const std::string& name) {
    const auto topic = image.topic(name);
    return !topic || std::ranges::none_of(topic->partitions, [&](const auto& partition) {
      return std::ranges::count(partition.second.replicas, us) > 0;
    });
  };
  std::erase_if(topics.enabled, is_elsewhere);
  std::erase_if(topics.with_remote_data, is_elsewhere);
  const std::size_t first = findings.size();
  check_tiered_topics(topics, fmt::format("broker {}", us), findings);
  for (std::size_t i = first; i < findings.size(); ++i) {
    findings[i].way_out =
        "Give this broker the remote storage settings of the others, or move these topics away from it with "
        "kafka-reassign-partitions.";
  }
}

// The entries that the checks read, as far as the change touches them. The others have been checked before.
metadata::Image touched_part(const metadata::ImageChange& change) {
  const metadata::Image& after = *change.after;
  metadata::Image part;
  metadata::copy_entries(part, after, change.delta);
  for (const auto& topic : change.delta.reconfigured_topics(after)) part.topics[topic->name] = topic;
  for (const auto& [id, topic] : change.delta.topics) {
    const auto settings = after.configs.find({metadata::ResourceType::topic, topic.name});
    if (settings != after.configs.end()) part.configs.insert(*settings);
  }
  return part;
}

}  // namespace

ClusterWatch::ClusterWatch(storage::LogEnvironment environment, const Config& config)
    : environment_(std::move(environment)), config_(config) {}

Result<void> ClusterWatch::check_first(const metadata::Image& image) {
  io::FileSystem& fs = *environment_.fs;
  Findings findings;
  check_tiered_replicas(find_unserved_tiered_topics(fs, survey_directories(fs, config_), &image, config_), image,
                        config_.node_id, findings);
  check_stored_settings(config_, image, kClusterMetadataName, findings);
  report_unserved_state(config_, image, kClusterMetadataName, findings);
  return conclude(findings);
}

Result<void> ClusterWatch::check_image_change(const metadata::ImageChange& change) {
  const metadata::Image part = touched_part(change);
  Findings findings;
  check_tiered_replicas(find_unserved_tiered_topics(*environment_.fs, {}, &part, config_), part, config_.node_id,
                        findings);
  if (!change.delta.configs.empty()) check_stored_settings(config_, part, kClusterMetadataName, findings);
  report_unserved_state(config_, part, kClusterMetadataName, findings);
  return conclude(findings);
}

Result<void> ClusterWatch::conclude(const Findings& findings) {
  TRY(reject_at(Impact::stops_broker, findings));
  for (const Finding& finding : findings) {
    if (finding.impact != Impact::warning || !logged_kinds_.insert(finding.kind).second) continue;
    environment_.logger->warn("{}", finding.text());
  }
  return {};
}

}  // namespace cordwood::broker::preflight
