// What differs between a single node and a member of a cluster while the broker runs. Services and handlers ask for the
// difference that matters to them, and never which role they have. The order of a start and a stop is in lifecycle/.
//
// The implementations are SingleNodeRole and MemberRole.
// Thread safety: safe for all threads. No method waits unless it says so. The questions that return a bool allocate
// nothing and take no lock that event loops share, so a request may ask them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/metadata/controller/topic_decisions.h"
#include "broker/metadata/controller_channel.h"
#include "broker/metadata/image.h"
#include "protocol/client_connection.h"
#include "protocol/exchange.h"
#include "protocol/messages/create_topics.h"

namespace cordwood::broker {

// The client on whose behalf topics are created. The default stands for the broker itself.
struct TopicRequester {
  // A remote controller authorizes the creation under this principal, and finds the mutation quota by it and
  // `client_id`. It is read only during the call.
  const protocol::Peer* peer = nullptr;
  std::string client_id = {};
  metadata::PartitionGate gate = nullptr;  // the mutation quota, for the broker's own controller
};

// The topics that were not created, by name. If the controller could not decide, every topic has REQUEST_TIMED_OUT or
// KAFKA_STORAGE_ERROR.
using TopicErrors = std::map<std::string, metadata::Refusal>;

class ClusterRole {
 public:
  virtual ~ClusterRole() = default;

  // --- Partitions ---

  // Whether a partition can have followers. A write may then wait for them, up to its timeout, and the metadata thread
  // must not wait for a write. Without followers, a write waits only for this broker's disk.
  virtual bool has_followers() const = 0;
  // Whether a replica that is corrupt or lost is refilled from the others.
  virtual bool repairs_replicas() const = 0;
  // Whether another broker, which may be Kafka, can take over a partition and its coordinator while this one runs.
  virtual bool can_fail_over() const = 0;
  // Whether it is a fault if this broker has no log of the partition.
  virtual bool expects_replica(const metadata::PartitionState& partition) const = 0;

  // --- Idempotent producers ---

  // Whether a batch may be appended to `partition` before an earlier one of its producer has its response. Every broker
  // that could serve the partition next must then recognize the retries of both.
  virtual bool may_overlap_batches(const TopicPartition& partition) const = 0;
  // Has the controller hand out no producer id below `first_unused`. Does nothing in a cluster, where ids that this
  // broker has not seen allocated are normal, because other brokers hand them out.
  virtual void reserve_producer_ids_below(std::int64_t first_unused) = 0;

  // --- Other brokers ---

  // Carries requests to other brokers. Null if there are none. Its functions must not block.
  virtual protocol::ClientLoop* control_loop() const = 0;
  bool has_other_brokers() const { return control_loop() != nullptr; }
  // Whether a request for `node` has to be sent over the network.
  virtual bool is_remote(NodeId node) const = 0;
  // The brokers that clients are sent to, ascending.
  virtual std::vector<NodeId> live_brokers(const metadata::Image& image) const = 0;

  // --- The controller ---

  // Carries requests to the controller. Null if the broker is its own controller.
  virtual metadata::ControllerChannel* controller_channel() const = 0;
  bool is_own_controller() const { return controller_channel() == nullptr; }
  // Of the current registration; -1 before the first.
  virtual std::int64_t broker_epoch() const = 0;
  // How long a request waits for the controller before it gets a retriable error. Absent if there is no limit.
  virtual std::optional<DurationMs> max_controller_wait() const = 0;

  // Whether a client may know of a change that this broker's image lacks.
  virtual bool image_may_lag() const = 0;
  // Waits for a change that the controller has confirmed. Calls `done` once `has_change` accepts the image, or at
  // `deadline`. It does so before this returns or on the control loop, and never if the broker stops first.
  virtual void when_image_has(std::function<bool(const metadata::Image&)> has_change, MonotonicNs deadline,
                              std::function<void()> done) = 0;

  // Has the controller create the topics. `timeout` limits the wait for a remote controller. `done` runs on the
  // controller's thread or the control loop, or never if the broker stops first. It must not block.
  virtual void create_topics(std::vector<protocol::CreateTopicsRequest::Topic> topics, const TopicRequester& requester,
                             DurationMs timeout, std::function<void(const TopicErrors&)> done) = 0;

  // Whether the first use of a feature may raise its level (metadata/first_use.h). It may wait for the disk.
  virtual bool may_raise_at_first_use(const std::string& feature) const = 0;
  // Raises the feature to level 1. `done` runs as that of create_topics(), when the image has the level or the attempt
  // has failed. `is_forbidden` means that no later attempt can succeed.
  virtual void raise_at_first_use(const std::string& feature, std::function<void(bool is_forbidden)> done) = 0;
};

}  // namespace cordwood::broker
