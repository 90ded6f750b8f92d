// Stops and starts the brokers of a cluster that runs in this process.
//
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "broker/metadata/image.h"
#include "broker/view.h"

namespace cordwood::node {

enum class BrokerAction : std::uint8_t {
  start,
  stop,  // a controlled shutdown, which hands the leaderships over first
  kill,  // as in a crash: nothing is handed over or flushed, and the next start recovers the logs
};

struct LocalBroker {
  enum class State : std::uint8_t { stopped, starting, running, stopping };

  NodeId id;
  State state = State::stopped;
  std::string address;  // "HOST:PORT" of the first listener; it stays the same across restarts
  std::vector<std::string> log_dirs;
  std::string inspector_url;  // empty if it has no inspector
  std::string failure;        // why it stopped by itself, or why its last start or stop failed; empty otherwise
};

class ClusterControl {
 public:
  using Done = std::function<void(Result<void>)>;

  virtual ~ClusterControl() = default;

  // Sorted by id.
  virtual std::vector<LocalBroker> brokers() const = 0;
  // The controller's metadata, which is there even if no broker runs.
  virtual std::shared_ptr<const broker::metadata::Image> image() const = 0;

  // Does not block. The actions on one broker run in order, and one that has nothing to do succeeds. `done` runs once,
  // on any thread. Errors: not_found for an unknown id, closed once the cluster stops, and those of a start or a stop.
  // Stopping a broker waits for its HTTP requests, so such a request must not wait for `done`.
  virtual void request(NodeId id, BrokerAction action, Done done) = 0;

  // Calls `look` and returns true if the broker is running. It does not stop before `look` has returned. Calls must not
  // be nested.
  virtual bool look_at(NodeId id, const std::function<void(const broker::View&)>& look) const = 0;
};

}  // namespace cordwood::node
