// One broker of a LocalCluster, across its restarts.
//
// Thread safety: safe for all threads. Starts and stops run on a thread of its own, one after the other.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <shared_mutex>
#include <string>

#include "base/executor.h"
#include "base/mutex.h"
#include "node/cluster/cluster_control.h"
#include "node/cluster/prefix_logger.h"
#include "node/node.h"

namespace cordwood::node {

class LocalMember {
 public:
  // These run on the member's thread. Each may be empty.
  struct Hooks {
    std::function<void(Node&)> before_start;
    std::function<void(const broker::Config&)> after_stop;  // also after a start that failed
  };

  // Binds the listeners, and keeps their ports until it is destroyed. Touches no file. Errors: those of Node::bind().
  static Result<std::unique_ptr<LocalMember>> bind(const storage::LogEnvironment& environment, broker::Config config,
                                                   broker::Broker::StartOptions options, Hooks hooks);
  ~LocalMember();
  LocalMember(const LocalMember&) = delete;
  LocalMember& operator=(const LocalMember&) = delete;

  // See ClusterControl.
  void request(BrokerAction action, ClusterControl::Done done);
  bool use_if_running(const std::function<void(broker::Broker&)>& use) const;
  LocalBroker status() const;

  // Waits until the broker has acted on the metadata below `end_offset`, is not running, or `timeout` has passed.
  void wait_for_metadata(Offset end_offset, DurationMs timeout) const;

  // Abandons a start, and closes the logs cleanly without a hand-over. Later requests fail with Errc::closed.
  void close(ClusterControl::Done done);

 private:
  using Stop = std::function<Result<void>(Node&)>;

  LocalMember(const storage::LogEnvironment& environment, broker::Config config, broker::Broker::StartOptions options,
              Hooks hooks);
  Result<void> reserve_ports();
  Result<void> start();
  Result<void> stop(const Stop& how);
  void discard_node(const Result<void>& outcome);
  void watch(broker::Broker& broker);
  void fail(const std::string& why);
  void set_state(LocalBroker::State state, const Result<void>& outcome = {});

  PrefixLogger logger_;
  storage::LogEnvironment environment_;
  broker::Broker::StartOptions options_;
  const Hooks hooks_;
  std::atomic<bool> is_closed_ = false;

  // Only the member's thread uses these two. While the broker is stopped, the node is bound but not started.
  broker::Config config_;
  std::unique_ptr<Node> node_;

  // use_if_running() shares it. The member's thread takes it alone to change the pointer.
  mutable std::shared_mutex running_mu_;
  broker::Broker* running_ = nullptr;

  mutable Mutex status_mu_;
  LocalBroker status_ GUARDED_BY(status_mu_);
  Offset metadata_end_ GUARDED_BY(status_mu_){0};
  mutable ConditionVariable status_changed_;

  ThreadExecutor thread_;
};

}  // namespace cordwood::node
