// The share partitions that this broker leads, and the share sessions of its clients (KIP-932).
//
// Everything is created by the first ShareFetch or ShareAcknowledge. Until then, apply() and disconnected() only
// load one atomic.
// Thread safety: safe for all threads. No method waits. Design: docs/contributing/internals/coordinators.md.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "broker/metadata/image_delta.h"
#include "broker/share_fetch/partition/types.h"

namespace cordwood::broker {
class Broker;
}

namespace cordwood::broker::share_fetch {

struct Dependencies;
class SessionCache;
struct Metrics;

// A copy of the window of a share partition that is active on this broker.
struct WindowView {
  share_state::Key key;
  std::string topic;
  std::int32_t leader_epoch = 0;
  WindowSnapshot window;
};

class Manager {
 public:
  explicit Manager(const Dependencies& deps);
  // For released programs (compat/).
  explicit Manager(Broker& broker);
  ~Manager();

  // Call it after the partition table has followed `after`. Drops the share partitions that this broker does not lead.
  void apply(const metadata::ImageChange& change);
  // For released programs (compat/).
  void on_image(const metadata::Image& before, const metadata::Image& after);
  // Ends the share sessions of a connection and releases their records. It runs for every connection that closes.
  void disconnected(std::uint64_t connection_id);
  // Disables the timers. Idempotent.
  void stop();

  const Dependencies& dependencies() const { return *deps_; }

  // For the handlers.
  SessionCache& sessions();
  Metrics& metrics();
  // SessionCache::has_more_partitions(), without creating the cache.
  bool has_more_partitions(std::string_view group_id, std::string_view member_id, std::size_t count) const;

  // A share partition has a window here only while its group has consumers on this broker.
  std::vector<WindowView> windows_of_group(std::string_view group_id) const;
  std::vector<WindowView> windows_of_partition(Uuid topic_id, PartitionId partition) const;

 private:
  struct Parts;

  Parts& parts();

  const std::unique_ptr<const Dependencies> deps_;
  Mutex mu_;
  std::unique_ptr<Parts> owned_parts_ GUARDED_BY(mu_);
  bool is_stopped_ GUARDED_BY(mu_) = false;
  std::atomic<Parts*> parts_ = nullptr;
};

}  // namespace cordwood::broker::share_fetch
