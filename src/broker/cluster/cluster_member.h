// Starts and stops a broker under a KRaft controller quorum. Design: docs/contributing/internals/cluster.md.
//
// Each step of a start is triggered by the one before:
//   1. open() reads the identity of the directories, and start() begins to register. Nothing is written.
//   2. Once the controller has accepted the broker, the directories are locked and formatted, and the observer starts.
//   3. The first image that contains our registration decides which logs are stray. The logs are then recovered.
//   4. Replication and the coordinators start, and the broker reports the directory of each replica.
//   5. Heartbeats ask to be unfenced. The broker is ready when its own image shows that it is.
//
// What a stop does to .kafka_cleanshutdown depends on how far the start had come. Before the registration was accepted,
// nothing is written. Before the logs began to load, an existing file is rewritten with the new broker epoch, which
// keeps the broker an eligible leader replica. While the logs load, the file is absent. A registration carries a
// PreviousBrokerEpoch only if every log directory has the file with the same epoch.
//
// Thread safety: as for Role. The session and the assigner live on the control loop, and steps 2 to 4 run on the
// metadata thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "broker/cluster/controller_session.h"
#include "broker/cluster/directory_assigner.h"
#include "broker/cluster/member_directories.h"
#include "broker/common/worker_executor.h"
#include "broker/lifecycle/role.h"
#include "broker/preflight/cluster_watch.h"

namespace cordwood::broker {

namespace metadata {
class MetadataObserver;
}
class MemberRole;
class ReplicaHealer;
class SoleLeaderships;

class ClusterMember final : public Role {
 public:
  // Writes nothing. `network` must outlive the member. Errors: invalid if the broker has no address to advertise; those
  // of MemberDirectories::identify() and MetadataObserver::open().
  static Result<std::unique_ptr<ClusterMember>> open(Broker& broker, protocol::Network& network);
  ~ClusterMember() override;

  ClusterRole& cluster_role();
  metadata::ControllerChannel& controller_channel() { return *channel_; }
  protocol::ClientLoop& control_loop() { return *control_loop_; }
  protocol::Network& network() { return network_; }
  IsrManager& isr_manager() { return *isr_manager_; }
  ReplicaFetchers& replica_fetchers() { return *fetchers_; }
  ReplicationQuotas& replication_quotas() { return *quotas_; }

  Result<void> start(Broker::StartOptions options) override;
  void stop() override;
  Result<void> shut_down() override;

  metadata::MetadataSource& metadata_source() override;
  std::int64_t broker_epoch() const override { return broker_epoch_; }
  void when_ready(std::function<void(Result<void>)> done) override;
  void hand_over(std::function<void()> done) override;

  void allocate_producer_ids(std::function<void(Result<ProducerIdAllocator::Block>)> done) override;
  std::unique_ptr<storage::LogMover> make_log_mover() override;
  void directory_failed(Uuid directory) override;
  // Before the broker is ready, the error goes to when_ready(), and afterwards to Broker::on_fatal().
  void fail(const Error& why) override;

 private:
  // How far the start has come with the disks, which decides what a shutdown may write.
  enum class DiskState : std::uint8_t { untouched, locked, loading, loaded };

  ClusterMember(Broker& broker, protocol::Network& network);
  void on_registered(std::int64_t broker_epoch);
  void take_directories();
  void apply(const metadata::ImageChange& change);
  Result<void> recover(const std::shared_ptr<const metadata::Image>& image);
  void update_replication(const std::shared_ptr<const metadata::Image>& image);
  void create_healer();
  void log_loaded_late(const TopicPartition& partition);
  void unfence_when_recovered();
  // Returns false if the start had already ended.
  bool end_start(const Result<void>& outcome);

  protocol::Network& network_;
  const Uuid incarnation_;
  std::unique_ptr<MemberDirectories> directories_;
  std::unique_ptr<protocol::ClientLoop> control_loop_;
  WorkerExecutor metadata_thread_;
  std::unique_ptr<metadata::MetadataObserver> observer_;
  std::unique_ptr<metadata::ControllerChannel> channel_;
  std::unique_ptr<MemberRole> cluster_role_;
  std::unique_ptr<ReplicationQuotas> quotas_;
  std::unique_ptr<IsrManager> isr_manager_;
  std::unique_ptr<ReplicaFetchers> fetchers_;
  std::unique_ptr<ControllerSession> session_;
  std::unique_ptr<SoleLeaderships> sole_leaderships_;
  std::unique_ptr<ReplicaHealer> healer_;
  DirectoryAssigner assigner_;
  std::atomic<std::int64_t> broker_epoch_ = -1;
  std::atomic<bool> is_stopping_ = false;
  std::atomic<bool> has_failed_ = false;

  // Used on the metadata thread, and after it has stopped.
  Broker::StartOptions options_;
  preflight::ClusterWatch cluster_watch_;
  DiskState disk_state_ = DiskState::untouched;
  bool is_recovered_ = false;
  bool is_replication_update_due_ = false;

  Mutex mu_;
  std::optional<Result<void>> start_outcome_ GUARDED_BY(mu_);
  std::vector<std::function<void(Result<void>)>> start_waiters_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
