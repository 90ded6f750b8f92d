// A controller-only node for clusters that run on one machine: `cordwood --brokers 3`, demos and the simulation.
//
// It is the sole voter of its quorum, keeps its metadata log in a Kafka-format directory, and serves Kafka's controller
// protocol to brokers. A response is sent only after its records are flushed, and brokers fetch only flushed records.
// It starts no thread, except to look up the host name in a quota. It authorizes requests, but its caller authenticates
// them. See docs/contributing/internals/cluster.md.
//
// On a full disk, changes fail with KAFKA_STORAGE_ERROR, although deletions and configuration changes may use a
// reserve. After any other write error, the controller closes every connection until it is restarted.
//
// Thread safety: all work runs on the executor. Each method says where it may be called.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/executor.h"
#include "base/result.h"
#include "base/types.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "protocol/exchange.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker {

// Where the brokers run. It decides what a starting controller assumes about the brokers in its metadata.
enum class BrokerLocation : std::uint8_t {
  // As in Kafka: they may have outlived the previous controller, so each unfenced broker gets a new session.
  other_processes,
  // They stopped with the previous controller. They are fenced at once and may register again without waiting, and
  // each partition returns to its last leader. A cluster without SCRAM users gets those of first_scram_users.h.
  same_process,
};

class ControllerNode {
 public:
  // Locks the directory, formats it if it is empty, replays the metadata and begins a new epoch.
  //
  // From `config` it takes node_id (which no broker should share), the directory (metadata_log_dir, or else the first
  // of log_dirs), controller_listener (the address at which brokers reach it), cluster_id (random if absent), the
  // defaults for topics, broker_session_timeout_ms, and the settings for snapshots, leader rebalancing, the
  // authorizer, mutation quotas and delegation tokens.
  // `executor` may wait for the disk. It and `environment` must outlive the node.
  // Errors: invalid (the directory of another node, cluster or quorum), locked, unsupported, corrupt, io.
  static Result<std::unique_ptr<ControllerNode>> open(storage::LogEnvironment environment, Executor& executor,
                                                      Config config,
                                                      BrokerLocation brokers = BrokerLocation::other_processes);
  // Without shut_down(), this leaves the directory as a crash would. No function of the executor may be running on
  // another thread; those that are still queued do nothing.
  ~ControllerNode();
  ControllerNode(const ControllerNode&) = delete;
  ControllerNode& operator=(const ControllerNode&) = delete;

  // Any thread. Never blocks: the response is sent later, from the executor.
  void handle(protocol::Request request);
  // Any thread. Drops the fetches of this connection that wait for records.
  void disconnected(const protocol::Peer& peer);

  // Any thread. Declares that the broker's process has ended. The broker is fenced, and a request that is handed in
  // after this call may register it again. `done` runs on any thread once image() shows the fencing, or once the node
  // has failed or shut down.
  void expire_session(NodeId broker, std::function<void()> done = {});

  // Responds to waiting requests, closes the metadata log and unlocks the directory. Later requests get no response.
  // Call it on the executor, or while no other thread runs the executor. Idempotent.
  Result<void> shut_down();

  // Any thread. The image holds flushed records only.
  std::shared_ptr<const metadata::Image> image() const;
  const std::string& cluster_id() const;
  NodeId node_id() const;

 private:
  class Impl;
  explicit ControllerNode(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace cordwood::broker
