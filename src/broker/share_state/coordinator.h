// The share coordinator (KIP-932). It stores the state of share partitions in __share_group_state, and has no shard or
// timer until that topic exists. docs/contributing/internals/coordinators.md describes the design.
//
// Thread safety: safe for all threads. Only start() and stop() wait for the disk.
#pragma once

#include <atomic>
#include <memory>

#include "base/clock.h"
#include "broker/metadata/image_delta.h"
#include "broker/share_state/command.h"
#include "broker/share_state/persister.h"

namespace cordwood::broker {
class Broker;
class ClusterRole;
class LogFailures;
class PartitionFlusher;
class PartitionTable;
class TopicCreator;
struct ServiceEnvironment;
}  // namespace cordwood::broker

namespace cordwood::broker::coordinator {
class BrokerChannel;
template <class Machine>
class CoordinatorRuntime;
class ShardTable;
}  // namespace cordwood::broker::coordinator

namespace cordwood::broker::share_state {

class RemoteCoordinators;
class RetryingPersister;
class StateShard;

class Coordinator {
 public:
  Coordinator(const ServiceEnvironment& env, const ClusterRole& role, const PartitionTable& partitions,
              PartitionFlusher& flusher, LogFailures& failures, TopicCreator& topic_creator);
  // For released programs (compat/).
  explicit Coordinator(Broker& broker);
  ~Coordinator();

  // Loads the partitions that this broker leads. A cluster member does not wait for that.
  void start();
  // Call it after the partition table has followed `image`, and when a log of the topic has finished recovering.
  void follow(const metadata::Image& image);
  // Like follow(). It also deletes the state of deleted topics.
  void apply(const metadata::ImageChange& change);
  // For released programs (compat/).
  void on_image(const metadata::Image& before, const metadata::Image& after);
  // Disables the timers, appends the queued records and fails the persister's requests. Idempotent. A cluster member
  // must have stopped its control loop.
  void stop();

  // Runs `command` on this broker, without retries. `done` runs exactly once, when the result is committed, with no
  // lock held: usually before the call returns, otherwise on any thread. Apart from the errors of rules.h, it gets
  // NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS or the error of a failed write (coordinator/operation.h).
  void submit(const Command& command, ReplyCallback done);

  Persister& persister();
  // Carries all requests of share groups to other brokers. Only for a cluster member.
  coordinator::BrokerChannel& other_brokers();
  const coordinator::ShardTable& shards() const;

 private:
  void route(const Command& command, ReplyCallback done);
  void create_state_topic();

  const ServiceEnvironment& env_;
  const ClusterRole& role_;
  TopicCreator& topic_creator_;
  std::unique_ptr<coordinator::BrokerChannel> other_brokers_;  // these two are null without other brokers
  std::unique_ptr<RemoteCoordinators> remote_;
  std::shared_ptr<RetryingPersister> persister_;
  std::unique_ptr<coordinator::CoordinatorRuntime<StateShard>> runtime_;
  std::atomic<MonotonicNs> next_topic_creation_;
};

}  // namespace cordwood::broker::share_state
