// The role of a broker in a cluster, under a KRaft controller quorum.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/threads/read_mostly_mutex.h"
#include "broker/config.h"
#include "broker/metadata/metadata_source.h"
#include "broker/role/cluster_role.h"

namespace cordwood::broker {

class MemberRole final : public ClusterRole {
 public:
  // The arguments must outlive the role. Stop `control_loop` before the role is destroyed.
  MemberRole(const Config& config, const Clock& clock, const metadata::MetadataSource& metadata_source,
             protocol::ClientLoop& control_loop, metadata::ControllerChannel& controller,
             const std::atomic<std::int64_t>& broker_epoch);

  // Call it before the partitions follow `image`. Until the first call, no batches overlap.
  void on_image(std::shared_ptr<const metadata::Image> image);

  bool has_followers() const override { return true; }
  bool repairs_replicas() const override { return true; }
  bool can_fail_over() const override { return true; }
  bool expects_replica(const metadata::PartitionState& partition) const override;

  bool may_overlap_batches(const TopicPartition& partition) const override;
  void reserve_producer_ids_below(std::int64_t /*first_unused*/) override {}

  protocol::ClientLoop* control_loop() const override { return &control_loop_; }
  bool is_remote(NodeId node) const override { return node != config_.node_id; }
  std::vector<NodeId> live_brokers(const metadata::Image& image) const override;

  metadata::ControllerChannel* controller_channel() const override { return &controller_; }
  std::int64_t broker_epoch() const override { return broker_epoch_; }
  std::optional<DurationMs> max_controller_wait() const override { return DurationMs{1'000}; }
  bool image_may_lag() const override { return true; }
  void when_image_has(std::function<bool(const metadata::Image&)> has_change, MonotonicNs deadline,
                      std::function<void()> done) override;
  void create_topics(std::vector<protocol::CreateTopicsRequest::Topic> topics, const TopicRequester& requester,
                     DurationMs timeout, std::function<void(const TopicErrors&)> done) override;
  bool may_raise_at_first_use(const std::string& feature) const override;
  void raise_at_first_use(const std::string& feature, std::function<void(bool is_forbidden)> done) override;

 private:
  const Config& config_;
  const Clock& clock_;
  const metadata::MetadataSource& metadata_source_;
  protocol::ClientLoop& control_loop_;
  metadata::ControllerChannel& controller_;
  const std::atomic<std::int64_t>& broker_epoch_;

  // A produce reads this instead of the source's image, whose lock and reference count all loops would share.
  mutable ReadMostlyMutex mu_;  // guards image_
  std::shared_ptr<const metadata::Image> image_;
};

}  // namespace cordwood::broker
