// Delivers the metadata images of the cluster to a broker.
//
// A single node gets them from its own Controller. A member of a cluster gets them from a MetadataObserver, which
// follows the log of a controller quorum. Each has one thread, the metadata thread, which may wait for a disk.
//
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "broker/metadata/image_delta.h"

namespace cordwood::storage {
class PartitionLog;
}

namespace cordwood::broker::metadata {

class MetadataSource {
 public:
  // Runs on the metadata thread after image() has changed. `after` may be many changes ahead of `before`.
  using Listener = std::function<void(const Image& before, const std::shared_ptr<const Image>& after)>;
  // The same, for a listener that needs to know what has changed.
  using ChangeListener = std::function<void(const ImageChange& change)>;

  virtual ~MetadataSource() = default;

  // The newest image. It holds committed records only.
  virtual std::shared_ptr<const Image> image() const = 0;
  virtual const std::string& cluster_id() const = 0;
  // The newest known epoch of the quorum's leader.
  virtual std::int32_t epoch() const = 0;
  // The directory that holds __cluster_metadata-0. If it is a log directory, it is spelled as in log.dirs.
  virtual const std::string& metadata_dir() const = 0;
  // This node's copy of the metadata log, for reading.
  virtual std::shared_ptr<const storage::PartitionLog> metadata_log() const = 0;

  // Listeners run in the order in which they were added.
  virtual void add_listener(Listener listener) = 0;
  // The default compares the two images. Cordwood's own sources have the delta already.
  virtual void add_change_listener(ChangeListener listener) {
    add_listener([listener = std::move(listener)](const Image& before, const std::shared_ptr<const Image>& after) {
      listener({before, after, compare_images(before, *after)});
    });
  }
  // Runs `task` on the metadata thread, between two changes of the image. It may be dropped once the source has
  // stopped.
  virtual void run_between_changes(std::function<void(const Image&)> task) = 0;
};

}  // namespace cordwood::broker::metadata
