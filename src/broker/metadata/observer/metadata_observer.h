// Follows the metadata log of a KRaft controller quorum as an observer (KIP-595), and delivers its images.
//
// Life cycle:
//   1. open() starts to look for the active controller. It does not touch the disk.
//   2. start() is called once the broker has registered. The observer checks that the controller is not older than
//      the broker. It then opens its copy of the log, which is in Kafka's format, fetches the rest, and applies the
//      records below the high watermark.
//   3. The first image is published when the observer has reached the controller's high watermark. Until then image()
//      is empty, and that empty image is the `before` of the first listener call.
//   4. The owner stops the control loop, and then calls close() or just destroys the observer.
//
// NoOpRecords and leader changes advance applied_offset() but publish no image, so image()->next_offset may lag.
// Thread safety: safe for all threads. close() and the destructor wait for a running listener, so it must not call
// them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/executor.h"
#include "base/result.h"
#include "base/uuid.h"
#include "broker/config.h"
#include "broker/metadata/metadata_source.h"
#include "protocol/client_connection.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::metadata {

class ActiveController;

struct ObserverOptions {
  std::string cluster_id;
  std::string metadata_dir;  // holds __cluster_metadata-0; it need not exist before start()
  Uuid metadata_directory_id;
  // The metadata thread. If it is null, the observer starts a thread of its own.
  Executor* executor = nullptr;
  // Runs at most once, on any thread, when the observer cannot go on: Errc::invalid for another cluster's controller,
  // unsupported for an unknown record or feature level, corrupt if the quorum contradicts committed records, and any
  // error of the metadata directory. The message is complete, and has not been logged.
  std::function<void(const Error&)> on_fatal;
  // Optional. Runs on the metadata thread after the listeners of an image, when applied_offset() includes that image.
  std::function<void()> on_published;
  // Optional. Requests a block of producer ids from the controller and discards it, without waiting. It runs on the
  // metadata thread after an operator has accepted an older controller, until that has passed the ids in use.
  std::function<void()> skip_producer_ids;
  // Optional. Runs at most once, on the metadata thread and before the first image, with the metadata as far as the
  // local copy reached at start().
  std::function<void(const Image&)> on_local_copy_applied;
};

class MetadataObserver final : public MetadataSource {
 public:
  // `control_loop` must outlive the observer. Errors: invalid if `config` names no controller.
  static Result<std::unique_ptr<MetadataObserver>> open(storage::LogEnvironment environment, const Config& config,
                                                        protocol::ClientLoop& control_loop, ObserverOptions options);
  // The control loop must have been stopped. Without close(), the log is left as after a crash.
  ~MetadataObserver() override;

  // Allows writes to the metadata directory and starts to follow the log. It does not block, and is idempotent.
  void start();
  // The same, and fails if the first image lacks the committed registration that has this epoch.
  void start(std::int64_t broker_epoch);
  // Whether the observer has failed because the controller is older than the broker.
  bool has_found_older_controller() const;
  // Ends the metadata thread, and syncs and closes the log. No listener runs afterwards. The control loop must have
  // been stopped. Idempotent. Errors: io.
  Result<void> close();

  // The CurrentMetadataOffset of a heartbeat: the last record that all listeners have seen, or -1 before the first
  // image.
  std::int64_t applied_offset() const;
  // The timestamp of that record.
  TimestampMs applied_timestamp() const;
  // For RemoteControllerChannel.
  ActiveController& active_controller();

  std::shared_ptr<const Image> image() const override;
  const std::string& cluster_id() const override;
  std::int32_t epoch() const override;
  const std::string& metadata_dir() const override;
  // Null until start() has opened the log, which is before the first image.
  std::shared_ptr<const storage::PartitionLog> metadata_log() const override;
  // A listener sees the images that are published after this call.
  void add_listener(Listener listener) override;
  void add_change_listener(ChangeListener listener) override;
  void run_between_changes(std::function<void(const Image&)> task) override;

 private:
  class Impl;
  explicit MetadataObserver(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace cordwood::broker::metadata
