// The role of a broker that is its own controller and has no other broker.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/config.h"
#include "broker/metadata/controller/controller.h"
#include "broker/role/cluster_role.h"

namespace cordwood::broker {

// What the decisions about topics need of a single node. The arguments must outlive the result.
metadata::TopicRules own_topic_rules(const Config& config, const storage::LogEnvironment& environment,
                                     const metadata::Controller& controller, metadata::PartitionGate gate = nullptr);

class SingleNodeRole final : public ClusterRole {
 public:
  // The arguments must outlive the role.
  SingleNodeRole(const Config& config, const storage::LogEnvironment& environment, metadata::Controller& controller)
      : config_(config), environment_(environment), controller_(controller) {}

  bool has_followers() const override { return false; }
  bool repairs_replicas() const override { return false; }
  bool can_fail_over() const override { return false; }
  bool expects_replica(const metadata::PartitionState& /*partition*/) const override { return true; }

  // Kafka may take the directory over after a crash, and it recognizes only the retry of the last batch.
  bool may_overlap_batches(const TopicPartition& /*partition*/) const override { return false; }
  void reserve_producer_ids_below(std::int64_t first_unused) override;

  protocol::ClientLoop* control_loop() const override { return nullptr; }
  bool is_remote(NodeId /*node*/) const override { return false; }
  std::vector<NodeId> live_brokers(const metadata::Image& image) const override;

  metadata::ControllerChannel* controller_channel() const override { return nullptr; }
  std::int64_t broker_epoch() const override;
  std::optional<DurationMs> max_controller_wait() const override { return std::nullopt; }
  bool image_may_lag() const override { return false; }
  void when_image_has(std::function<bool(const metadata::Image&)> /*has_change*/, MonotonicNs /*deadline*/,
                      std::function<void()> done) override {
    done();
  }
  void create_topics(std::vector<protocol::CreateTopicsRequest::Topic> topics, const TopicRequester& requester,
                     DurationMs timeout, std::function<void(const TopicErrors&)> done) override;
  bool may_raise_at_first_use(const std::string& feature) const override;
  void raise_at_first_use(const std::string& feature, std::function<void(bool is_forbidden)> done) override;

 private:
  const Config& config_;
  const storage::LogEnvironment& environment_;
  metadata::Controller& controller_;
};

}  // namespace cordwood::broker
