#include "faults.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <utility>

#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/elect_leaders.h"
#include "remote_log/stores/faulty_store.h"

namespace cordwood::broker::simulation::randomized {

FaultInjector::FaultInjector(World& world, DiskFaults& disks)
    : world_(world),
      disks_(disks),
      cluster_(world.cluster),
      admin_(world.cluster, "admin", {1'000}),
      removable_replica_(world.any_broker()) {
  const Kind all[] = {
      {"kills", 3, &FaultInjector::kill_broker, true},
      {"kills of all brokers", 1, &FaultInjector::kill_all_brokers},
      {"power cuts", 4, &FaultInjector::cut_broker_power, world.flushes_every_write},
      {"wiped disks", 3, &FaultInjector::wipe_broker},
      {"controlled restarts", 3, &FaultInjector::restart_broker, true},
      {"controller restarts", 2, &FaultInjector::restart_controller},
      {"freezes", 3, &FaultInjector::freeze, true},
      {"stalled threads", 3, &FaultInjector::stall_thread, true},
      {"isolated brokers", 4, &FaultInjector::isolate_broker},
      {"cut off followers", 3, &FaultInjector::cut_off_followers},
      {"cut links", 3, &FaultInjector::cut_one_link, true},
      {"slow links", 3, &FaultInjector::slow_down_link, true},
      {"reset connections", 2, &FaultInjector::reset_connections, true},
      {"periods of lost responses", 2, &FaultInjector::lose_responses, true},
      {"reassignments", 3, &FaultInjector::reassign},
      {"preferred elections", 4, &FaultInjector::elect_preferred_leaders},
      {"record deletions", 5, &FaultInjector::delete_records, true},
  };
  const auto choose_some = [this](std::span<const Kind> kinds) {
    for (const Kind& kind : kinds) {
      if (world_.one_in(3) || (cluster_.is_single_node() && !kind.fits_single_node)) continue;
      kinds_.insert(kinds_.end(), static_cast<std::size_t>(kind.weight), kind);
    }
  };
  while (kinds_.empty()) choose_some(all);
  if (world_.has_disk_faults) {
    const Kind of_disks[] = {
        {"faults of running disks", 10, &FaultInjector::damage_running_broker, true},
        {"faults of stopped disks", 8, &FaultInjector::damage_stopped_broker, true},
        {"faults in a stopped cluster", 4, &FaultInjector::damage_stopped_cluster},
        {"stops for a restore", 4, &FaultInjector::restore_backup},
        {"full disks", 3, &FaultInjector::fill_disk, true},
        {"bad sectors", 6, &FaultInjector::make_block_unreadable},
        {"read errors", 2, &FaultInjector::fail_reads, true},
        {"write errors", 3, &FaultInjector::fail_writes, true},
    };
    choose_some(of_disks);
    has_one_bad_disk_ = world_.one_in(5);
  }
  if (world_.is_tiered) {
    const Kind of_tiering[] = {
        {"periods of store errors", 6, &FaultInjector::fail_store_calls, true},
        {"corrupt store reads", 4, &FaultInjector::corrupt_store_reads, true},
        {"store outages", 3, &FaultInjector::cut_off_store, true},
        {"stalled store calls", 5, &FaultInjector::stall_store_calls, true},
        {"wiped disks", 4, &FaultInjector::wipe_broker},
    };
    choose_some(of_tiering);
  }
  for (const NodeId node : cluster_.brokers()) outages_[node] = {};
  if (!cluster_.is_single_node()) outages_[kController] = {};
}

void FaultInjector::start() {
  if (world_.one_in(2)) {
    const Stalls stalls{.one_in = static_cast<std::uint64_t>(world_.between(10, 100)),
                        .max_duration = {world_.between(2, 60)}};
    for (const auto& [node, outage] : outages_) cluster_.machine(node).set_stalls(stalls);
  }
  cluster_.links().intercept([this](const Message& message) {
    const bool is_lost =
        message.is_response && cluster_.scheduler().elapsed() < loses_responses_until_ && world_.one_in(4);
    if (!is_lost) return Fate::deliver;
    return world_.one_in(4) ? Fate::swallow : Fate::reset;
  });
  if (world_.has_disk_faults && !cluster_.is_single_node()) back_up_regularly();
  // Disk faults need some segments first.
  world_.after(world_.between(50, 300) + (world_.has_disk_faults ? 1'000 : 0), [this] { inject_next(); });
}

void FaultInjector::inject_next() {
  is_injection_scheduled_ = !is_healed_;
  if (is_healed_) return;
  constexpr int kAttempts = 5;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const Kind kind = world_.any_of(kinds_);
    if (!(this->*kind.inject)()) continue;
    ++world_.coverage[kind.name];
    break;
  }
  world_.after(world_.one_in(4) ? world_.between(0, 20) : world_.between(100, 600), [this] { inject_next(); });
}

void FaultInjector::resume() {
  is_healed_ = false;
  cluster_.journal().note("resume the faults");
  if (!is_injection_scheduled_) inject_next();
}

void FaultInjector::heal() {
  is_healed_ = true;
  cluster_.journal().note("heal everything");
  cluster_.links().heal();
  disks_.free_all_space();
  if (world_.is_tiered) cluster_.remote_store().heal();
  loses_responses_until_ = {0};
  for (const auto& [node, outage] : outages_) {
    cluster_.machine(node).thaw();
    cluster_.machine(node).set_stalls({});
  }
}

void FaultInjector::supervise() {
  const DurationMs now = cluster_.scheduler().elapsed();
  if (world_.has_disk_faults) disks_.supervise();
  for (auto& [node, outage] : outages_) {
    Machine& machine = cluster_.machine(node);
    if (machine.failure() && !outage.may_fail) {
      return world_.history.violated(Invariant::errors_are_expected,
                                     fmt::format("{} failed: {}", machine.name(), machine.failure()->message()));
    }
    if (outage.suspicion != Suspicion::none && is_back_in_sync(node)) outage.suspicion = Suspicion::none;
    if (machine.state() != MachineState::stopped) continue;
    if (!outage.restart_at) {
      outage.restart_at = now + DurationMs{outage.downtime_ms};
      if (outage.while_stopped) outage.while_stopped();
    }
    if ((now < *outage.restart_at && !is_healed_) || node == absent_) continue;
    outage = {.suspicion = outage.suspicion};
    machine.start();
  }
}

// Usually a leader, because faults matter most there.
NodeId FaultInjector::victim() {
  const std::optional<NodeId> leader = cluster_.image()->partition(world_.any_of(world_.partitions))->leader;
  return leader && !world_.one_in(3) ? *leader : world_.any_broker();
}

NodeId FaultInjector::other_node(NodeId node) {
  std::vector<NodeId> others = cluster_.brokers();
  if (!cluster_.is_single_node()) others.push_back(kController);
  others.push_back(kClients);
  std::erase(others, node);
  return world_.any_of(others);
}

// On both sides of the session timeout and of replica.lag.time.max.ms.
std::int64_t FaultInjector::duration_ms() {
  return world_.one_in(3) ? world_.between(0, 400) : world_.between(400, 1'800);
}

bool FaultInjector::is_up(NodeId node) {
  return !outages_[node].is_pending && cluster_.machine(node).state() != MachineState::stopped;
}

bool FaultInjector::has_suspect(Suspicion at_least, std::optional<NodeId> except) const {
  return std::ranges::any_of(
      outages_, [&](const auto& entry) { return entry.first != except && entry.second.suspicion >= at_least; });
}

bool FaultInjector::is_back_in_sync(NodeId node) {
  const Machine& machine = cluster_.machine(node);
  if (!is_up(node) || machine.state() != MachineState::running) return false;
  const std::shared_ptr<const metadata::Image> image = cluster_.image();
  if (image->brokers.at(node).epoch != machine.broker()->broker_epoch()) return false;
  return std::ranges::all_of(world_.partitions, [&](const TopicPartition& partition) {
    const metadata::PartitionState& state = *image->partition(partition);
    // A sole member may have been elected as the last known leader, and then has the only complete copy.
    return state.isr.size() > 1 && std::ranges::count(state.isr, node) == std::ranges::count(state.replicas, node);
  });
}

void FaultInjector::begin_outage(NodeId node, Suspicion suspicion, std::function<void()> while_stopped) {
  Outage& outage = outages_[node];
  outage = {.suspicion = std::max(outage.suspicion, suspicion),
            .is_pending = true,
            .downtime_ms = duration_ms() / 2,
            .while_stopped = std::move(while_stopped)};
}

void FaultInjector::crash(NodeId node, Crash kind) {
  Machine& machine = cluster_.machine(node);
  if (world_.one_in(2)) return machine.crash(kind);
  machine.crash_at_disk_write(world_.between(1, 12), kind);
  world_.after(300, [&machine, kind, starts = machine.starts()] {
    if (machine.starts() == starts && machine.state() != MachineState::stopped) machine.crash(kind);
  });
}

bool FaultInjector::kill_broker() {
  const NodeId node = victim();
  if (!is_up(node) || has_suspect(Suspicion::lost_data, node)) return false;
  begin_outage(node, Suspicion::unclean);
  crash(node, Crash::process);
  return true;
}

bool FaultInjector::kill_all_brokers() {
  if (has_suspect(Suspicion::lost_data)) return false;
  for (const NodeId node : cluster_.brokers()) {
    if (!is_up(node)) continue;
    begin_outage(node, Suspicion::unclean);
    crash(node, Crash::process);
  }
  return true;
}

bool FaultInjector::cut_broker_power() {
  const NodeId node = victim();
  if (!is_up(node) || has_suspect(Suspicion::unclean, node) || disks_.has_damage_besides(node)) return false;
  begin_outage(node, Suspicion::lost_data);
  crash(node, Crash::power_cut);
  return true;
}

bool FaultInjector::wipe_broker() {
  const NodeId node = victim();
  if (!is_up(node) || has_suspect(Suspicion::unclean, node) || disks_.has_damage_besides(node)) return false;
  Machine& machine = cluster_.machine(node);
  begin_outage(node, Suspicion::lost_data, [&machine] { machine.wipe(); });
  if (world_.one_in(2)) {
    machine.stop();
  } else {
    machine.crash();
  }
  return true;
}

// A clean stop leaves nothing unsynced, so the power cut after it does not make the broker suspect.
bool FaultInjector::restart_broker() {
  const NodeId node = victim();
  Machine& machine = cluster_.machine(node);
  if (!is_up(node) || machine.state() != MachineState::running) return false;
  begin_outage(node, Suspicion::none, [&machine] { machine.crash(Crash::power_cut); });
  machine.stop();
  return true;
}

// The controller syncs before it responds, so it may lose power at any time.
bool FaultInjector::restart_controller() {
  if (!is_up(kController)) return false;
  begin_outage(kController, Suspicion::none);
  if (world_.one_in(4)) {
    cluster_.machine(kController).stop();
  } else {
    crash(kController, world_.one_in(2) ? Crash::process : Crash::power_cut);
  }
  return true;
}

bool FaultInjector::freeze() {
  Machine& machine = cluster_.machine(world_.one_in(5) && !cluster_.is_single_node() ? kController : victim());
  if (machine.state() == MachineState::stopped || machine.is_frozen()) return false;
  machine.freeze();
  world_.after(duration_ms(), [&machine] { machine.thaw(); });
  return true;
}

bool FaultInjector::stall_thread() {
  Machine& machine = cluster_.machine(victim());
  const auto [thread, name] = world_.any_of<std::pair<Thread, const char*>>({{Thread::event_loop, "event loop"},
                                                                             {Thread::timers, "timers"},
                                                                             {Thread::io, "I/O pool"},
                                                                             {Thread::background, "background work"}});
  const DurationMs duration{duration_ms()};
  cluster_.journal().note(fmt::format("stall the {} of {} for {} ms", name, machine.name(), duration));
  machine.stall(thread, duration);
  return true;
}

void FaultInjector::cut_link(NodeId from, NodeId to, LinkState state, std::int64_t for_ms) {
  ++cuts_[{from, to}];
  cluster_.links().set_state(from, to, state);
  world_.after(for_ms, [this, from, to] {
    if (--cuts_[{from, to}] == 0) cluster_.links().set_state(from, to, LinkState::up);
  });
}

bool FaultInjector::isolate_broker() {
  const NodeId node = victim();
  const LinkState state = world_.one_in(3) ? LinkState::rejecting : LinkState::black_hole;
  const std::int64_t duration = duration_ms();
  cluster_.journal().note(fmt::format("isolate broker{} for {} ms", node, duration));
  for (const auto& [other, outage] : outages_) {
    if (other == node) continue;
    cut_link(node, other, state, duration);
    cut_link(other, node, state, duration);
  }
  return true;
}

// The leader still reaches the controller, so it shrinks the ISR.
bool FaultInjector::cut_off_followers() {
  const NodeId node = victim();
  const std::int64_t duration = duration_ms();
  cluster_.journal().note(fmt::format("cut broker{} off from the other brokers for {} ms", node, duration));
  for (const NodeId other : cluster_.brokers()) {
    if (other != node) cut_link(node, other, LinkState::black_hole, duration);
  }
  return true;
}

bool FaultInjector::cut_one_link() {
  NodeId from = victim();
  NodeId to = other_node(from);
  if (world_.one_in(2)) std::swap(from, to);
  const std::int64_t duration = duration_ms();
  cluster_.journal().note(fmt::format("cut the link from {} to {} for {} ms", from, to, duration));
  cut_link(from, to, world_.one_in(3) ? LinkState::rejecting : LinkState::black_hole, duration);
  return true;
}

bool FaultInjector::slow_down_link() {
  NodeId from = victim();
  NodeId to = other_node(from);
  if (world_.one_in(2)) std::swap(from, to);
  const DurationMs delay{world_.between(20, 500)};
  const std::int64_t duration = duration_ms();
  cluster_.journal().note(
      fmt::format("delay the link from {} to {} by up to {} ms for {} ms", from, to, delay, duration));
  cluster_.links().set_delay(from, to, {.max = to_ns(delay)});
  world_.after(duration, [this, from, to] { cluster_.links().set_delay(from, to, {}); });
  return true;
}

bool FaultInjector::reset_connections() {
  const NodeId node = victim();
  const NodeId other = other_node(node);
  cluster_.journal().note(fmt::format("reset the connections between {} and {}", node, other));
  cluster_.network().reset_connections(node, other);
  return true;
}

bool FaultInjector::lose_responses() {
  const DurationMs duration{duration_ms() / 2};
  cluster_.journal().note(fmt::format("lose responses for {} ms", duration));
  loses_responses_until_ = cluster_.scheduler().elapsed() + duration;
  return true;
}

// The outcome does not matter: the invariants must hold whether or not the request takes effect.
template <class Response, class Request>
void FaultInjector::administer(NodeId node, const Request& request) {
  admin_.disconnect(node);
  admin_.send<Response>(node, request, Request::kMaxVersion, [](const auto& /*outcome*/) {});
}

// One run always removes the same broker. Swapping one replica for another may complete with a single copy in sync.
bool FaultInjector::reassign() {
  const TopicPartition partition = world_.any_of(world_.partitions);
  std::vector<std::int32_t> replicas;
  const bool shrinks = world_.one_in(2) && (!world_.has_disk_faults || has_one_bad_disk_);
  for (const NodeId node : cluster_.brokers()) {
    if (shrinks && node == removable_replica_) continue;
    replicas.insert(replicas.begin() + world_.between(0, std::ssize(replicas)), node.value);
  }
  cluster_.journal().note(fmt::format("reassign {} to {}", partition.to_string(), replicas));
  protocol::AlterPartitionReassignmentsRequest request;
  request.topics.push_back({partition.topic, {{partition.partition.value, replicas}}});
  administer<protocol::AlterPartitionReassignmentsResponse>(world_.any_broker(), request);
  return true;
}

bool FaultInjector::elect_preferred_leaders() {
  const std::shared_ptr<const metadata::Image> image = cluster_.image();
  const bool is_needed = std::ranges::any_of(world_.partitions, [&](const TopicPartition& partition) {
    return image->partition(partition)->leader != image->partition(partition)->replicas.front();
  });
  if (!is_needed) return false;
  cluster_.journal().note("elect the preferred leaders");
  administer<protocol::ElectLeadersResponse>(world_.any_broker(),
                                             protocol::ElectLeadersRequest{.topic_partitions = std::nullopt});
  return true;
}

bool FaultInjector::delete_records() {
  const TopicPartition partition = world_.any_of(world_.data);
  const Offset start = world_.history.requested_log_start(partition);
  const Offset limit = world_.history.deletable_end(partition);
  const std::optional<NodeId> leader = cluster_.image()->partition(partition)->leader;
  if (limit <= start || !leader || !disks_.may_delete_records(*leader, partition)) return false;
  const Offset offset{world_.between(start.value + 1, limit.value)};
  world_.history.deletion_requested(partition, offset);
  cluster_.journal().note(fmt::format("delete the records of {} below {}", partition.to_string(), offset));
  protocol::DeleteRecordsRequest request{.timeout_ms = 500};
  request.topics.push_back({partition.topic, {{partition.partition.value, offset.value}}});
  administer<protocol::DeleteRecordsResponse>(*leader, request);
  return true;
}

// --- the remote store ---

bool FaultInjector::fail_store_calls() {
  remote_log::FaultRates rates;
  for (int* rate : {&rates.error_before, &rates.error_after, &rates.missing}) {
    if (world_.one_in(2)) *rate = static_cast<int>(world_.between(20, 180));
  }
  const std::int64_t duration = duration_ms();
  cluster_.journal().note(
      fmt::format("for {} ms, fail {} of 1000 store calls before and {} after their effect, and {} reads", duration,
                  rates.error_before, rates.error_after, rates.missing));
  cluster_.remote_store().set_rates(rates);
  world_.after(duration, [this] { cluster_.remote_store().set_rates({}); });
  return true;
}

bool FaultInjector::corrupt_store_reads() {
  const remote_log::FaultRule rule{
      .fault = world_.one_in(3) ? remote_log::StoreFault::truncated : remote_log::StoreFault::corrupt,
      .key_part =
          world_.any_of<std::string>({".log", ".log", ".index", ".txnindex", ".snapshot", ".leader_epoch_checkpoint"}),
      .times = world_.between(1, 4)};
  cluster_.journal().note(fmt::format("spoil the next {} reads of {} objects", rule.times, rule.key_part));
  cluster_.remote_store().add_rule(rule);
  return true;
}

bool FaultInjector::cut_off_store() {
  const std::int64_t duration = duration_ms();
  cluster_.journal().note(fmt::format("cut the store off for {} ms", duration));
  cluster_.remote_store().set_unreachable(true);
  world_.after(duration, [this] { cluster_.remote_store().set_unreachable(false); });
  return true;
}

// The broker may lose its leaderships between two steps of an upload or a deletion.
bool FaultInjector::stall_store_calls() {
  Machine& machine = cluster_.machine(victim());
  const DurationMs duration{duration_ms()};
  const std::int64_t delay = world_.between(0, 100);
  cluster_.journal().note(
      fmt::format("in {} ms, stall the calls of {} to the store for {} ms", delay, machine.name(), duration));
  world_.after(delay, [&machine, duration] { machine.stall(Thread::remote, duration); });
  return true;
}

// --- the outages around disk faults ---

NodeId FaultInjector::disk_victim() {
  return has_one_bad_disk_ ? removable_replica_ : victim();
}

// A power cut or a new disk may have taken the second copy of a committed batch.
bool FaultInjector::may_lose_data(NodeId node) const {
  return !has_suspect(Suspicion::lost_data, node) && (!has_one_bad_disk_ || node == removable_replica_);
}

bool FaultInjector::stop_or_kill(NodeId node, Suspicion if_stopped, std::function<void()> while_stopped) {
  if (!is_up(node) || has_suspect(Suspicion::lost_data, node)) return false;
  const bool stops = cluster_.machine(node).state() == MachineState::running && world_.one_in(2);
  begin_outage(node, stops ? if_stopped : Suspicion::unclean, [this, node, while_stopped = std::move(while_stopped)] {
    while_stopped();
    if (world_.one_in(4)) disks_.run_tool(node);
  });
  stops ? cluster_.machine(node).stop() : crash(node, Crash::process);
  return true;
}

bool FaultInjector::damage_running_broker() {
  const NodeId node = disk_victim();
  return cluster_.machine(node).state() == MachineState::running && may_lose_data(node) && disks_.damage(node);
}

bool FaultInjector::damage_stopped_broker() {
  const NodeId node = disk_victim();
  return stop_or_kill(node, Suspicion::none, [this, node] {
    for (std::int64_t count = world_.between(1, 3); count > 0 && may_lose_data(node); --count) disks_.damage(node);
  });
}

bool FaultInjector::damage_stopped_cluster() {
  if (has_suspect(Suspicion::lost_data)) return false;
  for (const NodeId node : cluster_.brokers()) {
    stop_or_kill(node, Suspicion::none, [this, node] {
      for (std::int64_t count = world_.between(0, 4); count > 0 && may_lose_data(node); --count) disks_.damage(node);
    });
  }
  return true;
}

void FaultInjector::back_up_regularly() {
  if (is_healed_) return;
  disks_.back_up(world_.any_broker());
  world_.after(world_.between(200, 1'200), [this] { back_up_regularly(); });
}

// A restored broker knows that it may lack records, so other brokers may be suspect at the same time.
bool FaultInjector::restore_backup() {
  const NodeId node = disk_victim();
  if (!disks_.has_backup(node) || disks_.has_damage_besides(node)) return false;
  const bool has_stopped = stop_or_kill(node, Suspicion::unclean, [this, node] {
    if (may_lose_data(node)) disks_.restore(node);
  });
  if (has_stopped && world_.one_in(3)) kill_all_brokers();
  return has_stopped;
}

bool FaultInjector::fill_disk() {
  // Compilers evaluate arguments in different orders, and both of these draw random numbers.
  const DurationMs duration{world_.between(500, 4'000)};
  disks_.fill(victim(), duration);
  return true;
}

std::optional<NodeId> FaultInjector::broker_for_io_errors() {
  const NodeId node = disk_victim();
  if (!is_up(node) || cluster_.machine(node).state() != MachineState::running || !may_lose_data(node)) return {};
  return node;
}

// A broker whose only log directory fails exits. If it does not, it is restarted, which ends the errors.
void FaultInjector::expect_io_errors(NodeId node) {
  begin_outage(node, Suspicion::unclean);
  outages_[node].may_fail = true;
  Machine& machine = cluster_.machine(node);
  world_.after(world_.between(500, 2'500), [this, &machine, starts = machine.starts()] {
    if (machine.starts() != starts || machine.state() == MachineState::stopped) return;
    world_.one_in(2) ? machine.stop() : machine.crash();
  });
}

bool FaultInjector::make_block_unreadable() {
  const std::optional<NodeId> node = broker_for_io_errors();
  if (!node || !disks_.make_block_unreadable(*node)) return false;
  expect_io_errors(*node);
  return true;
}

bool FaultInjector::fail_reads() {
  const std::optional<NodeId> node = broker_for_io_errors();
  if (!node) return false;
  disks_.fail_reads(*node);
  expect_io_errors(*node);
  return true;
}

bool FaultInjector::fail_writes() {
  const std::optional<NodeId> node = broker_for_io_errors();
  if (!node) return false;
  disks_.fail_writes(*node);
  expect_io_errors(*node);
  return true;
}

std::optional<NodeId> FaultInjector::lose_one_broker_in_a_crash() {
  const auto is_running = [this](NodeId node) { return is_up(node); };
  if (has_suspect(Suspicion::lost_data) || !std::ranges::all_of(cluster_.brokers(), is_running)) return {};
  for (const NodeId node : cluster_.brokers()) {
    begin_outage(node, Suspicion::unclean);
    cluster_.machine(node).crash();
  }
  for (const NodeId node : cluster_.brokers()) {
    if (may_lose_data(node)) disks_.tear_led_logs(node);
  }
  absent_ = world_.any_broker();
  return absent_;
}

void FaultInjector::restart(NodeId node) {
  if (!is_up(node)) return;
  begin_outage(node, Suspicion::none);
  cluster_.machine(node).stop();
}

bool FaultInjector::has_outage() const {
  return std::ranges::any_of(outages_, [](const auto& entry) { return entry.second.is_pending; });
}

}  // namespace cordwood::broker::simulation::randomized
