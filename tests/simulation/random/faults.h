// Injects random faults and administrative changes, and starts machines again after they have stopped.
//
// It keeps within what Kafka guarantees with min.insync.replicas=2 and eligible leader replicas (KIP-966). A broker is
// suspect from an unclean stop until it is back in all of its ISRs. Any number of brokers may be suspect after kill -9.
// A broker that has lost data, through a power cut or a new disk, is the only suspect.
// A single node loses power only if it flushes every write. Runs with disk faults have further rules; see
// disk_faults.h.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "broker/simulation/client.h"
#include "disk_faults.h"
#include "world.h"

namespace cordwood::broker::simulation::randomized {

class FaultInjector {
 public:
  // Each run uses a random subset of the kinds of fault, so that rare combinations become dense in some runs.
  FaultInjector(World& world, DiskFaults& disks);

  void start();
  // Injects nothing more, and ends the faults that last.
  void heal();
  // Injects faults again after heal().
  void resume();
  // Call this every few dozen milliseconds.
  void supervise();

  // For a healed cluster: kills all brokers, tears the leaders' logs, and keeps one broker down until bring_back().
  // Returns that broker, or nothing if the fault model does not allow this at present.
  std::optional<NodeId> lose_one_broker_in_a_crash();
  void bring_back() { absent_.reset(); }
  // A controlled restart.
  void restart(NodeId node);
  // Whether a node is down, or is going to stop.
  bool has_outage() const;

 private:
  enum class Suspicion : std::uint8_t { none, unclean, lost_data };

  struct Outage {
    Suspicion suspicion = Suspicion::none;
    bool is_pending = false;  // The machine has been told to stop or to crash, and has not been started since.
    bool may_fail = false;    // Its disk returns errors.
    std::int64_t downtime_ms = 0;
    std::function<void()> while_stopped;
    std::optional<DurationMs> restart_at;
  };

  // Returns false if the fault is not possible at present.
  using Inject = bool (FaultInjector::*)();
  struct Kind {
    const char* name;
    int weight;
    Inject inject;
    bool fits_single_node = false;
  };

  void inject_next();
  NodeId victim();
  NodeId other_node(NodeId node);
  std::int64_t duration_ms();
  bool is_up(NodeId node);
  bool has_suspect(Suspicion at_least, std::optional<NodeId> except = std::nullopt) const;
  bool is_back_in_sync(NodeId node);
  void begin_outage(NodeId node, Suspicion suspicion, std::function<void()> while_stopped = {});
  void crash(NodeId node, Crash kind);
  void cut_link(NodeId from, NodeId to, LinkState state, std::int64_t for_ms);
  template <class Response, class Request>
  void administer(NodeId node, const Request& request);

  bool kill_broker();
  bool kill_all_brokers();
  bool cut_broker_power();
  bool wipe_broker();
  bool restart_broker();
  bool restart_controller();
  bool freeze();
  bool stall_thread();
  bool isolate_broker();
  bool cut_off_followers();
  bool cut_one_link();
  bool slow_down_link();
  bool reset_connections();
  bool lose_responses();
  bool reassign();
  bool elect_preferred_leaders();
  bool delete_records();

  bool fail_store_calls();
  bool corrupt_store_reads();
  bool cut_off_store();
  bool stall_store_calls();

  // The kinds that use DiskFaults.
  NodeId disk_victim();
  bool may_lose_data(NodeId node) const;
  bool stop_or_kill(NodeId node, Suspicion if_stopped, std::function<void()> while_stopped);
  std::optional<NodeId> broker_for_io_errors();
  void expect_io_errors(NodeId node);
  void back_up_regularly();
  bool damage_running_broker();
  bool damage_stopped_broker();
  bool damage_stopped_cluster();
  bool restore_backup();
  bool fill_disk();
  bool make_block_unreadable();
  bool fail_reads();
  bool fail_writes();

  World& world_;
  DiskFaults& disks_;
  SimulatedCluster& cluster_;
  SimulatedClient admin_;
  std::vector<Kind> kinds_;  // each as often as its weight
  std::map<NodeId, Outage> outages_;
  std::map<std::pair<NodeId, NodeId>, int> cuts_;  // by link: the number of faults that keep it down
  NodeId removable_replica_;
  // Disk faults strike only that broker. Otherwise no replica is removed, because it may hold the last intact copy.
  bool has_one_bad_disk_ = false;
  std::optional<NodeId> absent_;
  DurationMs loses_responses_until_;
  bool is_healed_ = false;
  bool is_injection_scheduled_ = false;
};

}  // namespace cordwood::broker::simulation::randomized
