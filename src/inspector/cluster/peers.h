// The brokers that run in this process: the inspector's own and, with `--brokers`, the others.
//
// Thread safety: safe for all threads. A `look` must not call into Peers, nor keep anything that belongs to the broker.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/view.h"
#include "node/cluster/cluster_control.h"

namespace cordwood::inspector {

// Each pointer may be null, and its target must outlive this object.
struct Peers {
  using Look = std::function<void(const broker::View&)>;

  const broker::View* own = nullptr;
  node::ClusterControl* cluster = nullptr;
  const broker::Config* config = nullptr;  // of the inspector's broker, also while that is stopped

  // Calls `look` and returns true if the broker runs in this process.
  bool look_at(NodeId id, const Look& look) const;
  // Calls `look` for every running broker, beginning with the inspector's own.
  void look_at_all(const Look& look) const;
  // Empty without `--brokers`.
  std::vector<node::LocalBroker> local_brokers() const;
  std::int32_t min_insync_replicas(const broker::metadata::Image& image, const std::string& topic) const;
};

}  // namespace cordwood::inspector
