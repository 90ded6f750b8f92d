// Starts and stops a broker that is its own controller. Its start() returns when requests can be served.
#pragma once

#include <atomic>
#include <memory>

#include "broker/lifecycle/role.h"
#include "broker/metadata/controller/controller.h"

namespace cordwood::broker {

class SingleNodeRole;

class SingleNode final : public Role {
 public:
  // Formats empty directories and replays the metadata log. Errors: those of metadata::Controller::open().
  static Result<std::unique_ptr<SingleNode>> open(Broker& broker);
  ~SingleNode() override;

  metadata::Controller& controller() { return *controller_; }
  ClusterRole& cluster_role();

  Result<void> start(Broker::StartOptions options) override;
  Result<void> shut_down() override;
  void abandon() override { controller_.reset(); }

  metadata::MetadataSource& metadata_source() override { return *controller_; }
  std::int64_t broker_epoch() const override;
  void when_ready(std::function<void(Result<void>)> done) override { done({}); }
  void hand_over(std::function<void()> done) override { done(); }

  void allocate_producer_ids(std::function<void(Result<ProducerIdAllocator::Block>)> done) override;
  std::unique_ptr<storage::LogMover> make_log_mover() override;
  void directory_failed(Uuid directory) override { controller_->directory_failed(directory); }

 private:
  explicit SingleNode(Broker& broker);
  void apply(const metadata::ImageChange& change);
  void record_directories_of_new_logs(const metadata::ImageChange& change);
  void record_cordoned_directories(const metadata::Image& published);
  Result<void> load_logs(Broker::StartOptions options);
  void log_loaded_late(const TopicPartition& partition);
  Result<void> lead();

  std::unique_ptr<SingleNodeRole> cluster_role_;  // outlives the controller's thread, which calls it
  std::unique_ptr<metadata::Controller> controller_;
  // Each is set once during the start. From then on, those services follow every change of the image.
  std::atomic<bool> partitions_follow_ = false;
  std::atomic<bool> coordinators_follow_ = false;
};

}  // namespace cordwood::broker
