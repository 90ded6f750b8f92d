// Starts and stops the parts of a broker, and passes each metadata image to them. A single node and a cluster member do
// that in different orders; the protected methods are the steps that both have in common. The parts themselves see only
// a ClusterRole (role/cluster_role.h).
//
// Life cycle, driven by Broker:
//   1. The role is opened. The logs and executors exist, but the partitions and coordinators do not.
//   2. start() is called when all services exist.
//   3. stop() is called before the services stop.
//   4. shut_down() or abandon() is called after they have stopped.
//
// Thread safety: one thread drives the life cycle. The other public methods are safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/result.h"
#include "broker/broker.h"
#include "broker/metadata/metadata_source.h"
#include "broker/transactions/producer_ids.h"

namespace cordwood::broker {

// metadata.log.dir, or else the first log directory.
const io::Path& configured_metadata_dir(const Config& config);

// The listener as a registration names it. A wildcard host becomes localhost.
metadata::Endpoint endpoint_of(const ListenerAddress& listener);

class Role {
 public:
  virtual ~Role() = default;
  Role(const Role&) = delete;
  Role& operator=(const Role&) = delete;

  virtual Result<void> start(Broker::StartOptions options) = 0;
  // Ends the role's own traffic with other nodes. Idempotent.
  virtual void stop() {}
  // Closes the metadata log and the partition logs cleanly.
  virtual Result<void> shut_down() = 0;
  // Ends the remaining threads and writes nothing.
  virtual void abandon() {}

  virtual metadata::MetadataSource& metadata_source() = 0;
  // These three behave as Broker's methods of the same name.
  virtual std::int64_t broker_epoch() const = 0;
  virtual void when_ready(std::function<void(Result<void>)> done) = 0;
  virtual void hand_over(std::function<void()> done) = 0;

  virtual void allocate_producer_ids(std::function<void(Result<ProducerIdAllocator::Block>)> done) = 0;
  // The mover tells the controller about each move.
  virtual std::unique_ptr<storage::LogMover> make_log_mover() = 0;
  // Called once for each log directory that goes offline.
  virtual void directory_failed(Uuid directory) = 0;
  // The broker cannot go on.
  virtual void fail(const Error& why);

 protected:
  explicit Role(Broker& broker) : broker_(broker) {}

  Broker& broker() const { return broker_; }
  // Null unless StartOptions::background_executor is set.
  Executor* shared_executor() const;

  // The steps of applying an image, in this order.
  void apply_dynamic_settings(const metadata::Image& before, const metadata::Image& after) const;
  void apply_to_partitions(const metadata::ImageChange& change) const;
  void apply_to_coordinators(const metadata::ImageChange& change) const;
  // For released programs (compat/).
  void update_partitions(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) const;
  void update_coordinators(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) const;

  // Callbacks that judge the logs by `image`, and take the progress and stop functions out of `options`.
  storage::LogManager::LoadCallbacks load_callbacks(const std::shared_ptr<const metadata::Image>& image,
                                                    Broker::StartOptions& options) const;
  Result<void> start_coordinators() const;
  // Lets the coordinators load a partition whose log opened after they had started.
  void offer_log_to_coordinators(const TopicPartition& partition, const metadata::Image& image) const;
  // Tells tiered storage that the partition has entered or left the table without a change of the metadata.
  void offer_log_to_tiering(const TopicPartition& partition) const;
  // Starts flushing, retention, compaction, tiering and moves, and watches for failed directories.
  void start_log_upkeep() const;
  void notice_failed_directories() const;
  // Closes the partition logs and writes .kafka_cleanshutdown. The metadata log must be closed.
  Result<void> close_logs(std::int64_t broker_epoch) const;

 private:
  void refill_start_reserve() const;
  Result<void> share_start_reserve() const;

  Broker& broker_;
};

}  // namespace cordwood::broker
