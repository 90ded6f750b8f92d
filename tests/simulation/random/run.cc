#include "run.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "../inspection_testing.h"
#include "base/random.h"
#include "faults.h"
#include "monitor.h"
#include "only_copy.h"
#include "operator_command.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/offset_fetch.h"
#include "remote_log/stores/faulty_store.h"
#include "remote_monitor.h"
#include "storage/health/log_integrity.h"
#include "workload.h"

namespace cordwood::broker::simulation::randomized {
namespace {

constexpr DurationMs kShortFaultPeriod{3'000};
constexpr DurationMs kShortDiskFaultPeriod{6'000};
constexpr DurationMs kLongFaultPeriod{12'000};
// Many times the longest timeout in the settings.
constexpr DurationMs kRecoveryTimeout{30'000};
constexpr DurationMs kMinRemoteRetention{2'000};
constexpr DurationMs kInspectionInterval{25};
constexpr std::size_t kMaxReportedEvents = 120;

bool is_tiered(std::uint64_t seed) {
  return seed >= kFirstTieredSeed;
}

bool has_disk_faults(std::uint64_t seed) {
  return is_tiered(seed) ? seed / 5 % 3 == 1 : seed >= kFirstDiskSeed;
}

bool is_long_run(std::uint64_t seed) {
  return seed % kFirstDiskSeed >= kFirstLongSeed;
}

bool is_single_node(std::uint64_t seed) {
  return is_tiered(seed) ? seed % 5 == 4 : seed >= kFirstSingleNodeSeed;
}

bool flushes_every_write(std::uint64_t seed) {
  return is_single_node(seed) && seed % 3 == 0;
}

bool runs_cleaner(std::uint64_t seed) {
  return has_disk_faults(seed) ? seed % 4 != 0 : seed % 4 == 3;
}

// Timeouts are about a tenth of Kafka's, so that a few seconds hold many elections.
Settings settings_for(std::uint64_t seed) {
  SeededRandom random(seed);
  Settings settings = {
      {"min.insync.replicas", is_single_node(seed) ? "1" : "2"},
      {"broker.heartbeat.interval.ms", "200"},
      {"broker.session.timeout.ms", "600"},
      {"request.timeout.ms", "700"},
      {"controller.quorum.request.timeout.ms", "500"},
      {"controller.quorum.fetch.timeout.ms", "1000"},
      {"controller.quorum.retry.backoff.ms", "100"},
      {"replica.lag.time.max.ms", "500"},
      {"replica.fetch.wait.max.ms", "300"},
      {"replica.fetch.backoff.ms", "100"},
      {"replica.socket.timeout.ms", "600"},
      {"replica.high.watermark.checkpoint.interval.ms", "1000"},
      {"offsets.commit.timeout.ms", "500"},
      {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "500"},
      {"log.index.size.max.bytes", "1024"},
      {"log.index.interval.bytes", "512"},
      {"log.initial.task.delay.ms", "500"},
      {"log.retention.check.interval.ms", "1500"},
      {"log.flush.offset.checkpoint.interval.ms", "1500"},
      {"log.flush.start.offset.checkpoint.interval.ms", "1500"},
      {"log.segment.delete.delay.ms", "300"},
      {"log.cleaner.dedupe.buffer.size", "1048576"},
      {"log.cleaner.backoff.ms", "700"},
      {"log.cleaner.min.compaction.lag.ms", runs_cleaner(seed) ? "0" : "86400000"},
      {"internal.metadata.log.segment.bytes", "16384"},
      {"log.cleaner.min.cleanable.ratio", "0.01"},
  };
  if (runs_cleaner(seed)) settings.emplace_back("log.roll.ms", "1000");
  if (has_disk_faults(seed)) settings.emplace_back("log.cleaner.delete.retention.ms", "1500");
  if (flushes_every_write(seed)) settings.emplace_back("log.flush.interval.messages", "1");
  if (random.below(3) == 0) settings.emplace_back("replica.fetch.max.bytes", "600");
  if (random.below(3) == 0) settings.emplace_back("num.replica.fetchers", "2");
  if (random.below(3) == 0) settings.emplace_back("metadata.log.max.record.bytes.between.snapshots", "1500");
  if (!is_tiered(seed)) return settings;
  settings.insert(settings.end(), {{"remote.log.manager.task.interval.ms", random.below(2) == 0 ? "100" : "400"},
                                   {"remote.log.manager.task.retry.backoff.ms", "50"},
                                   {"remote.log.manager.task.retry.backoff.max.ms", "500"},
                                   {"remote.fetch.max.wait.ms", "200"},
                                   {"log.retention.check.interval.ms", random.below(2) == 0 ? "150" : "700"}});
  if (random.below(3) == 0) settings.emplace_back("follower.fetch.last.tiered.offset.enable", "true");
  return settings;
}

ClusterOptions options_for(std::uint64_t seed) {
  return {.seed = seed,
          .brokers = is_single_node(seed) ? 1 : 3,
          .settings = settings_for(seed),
          .is_single_node = is_single_node(seed),
          .has_remote_storage = is_tiered(seed)};
}

class Run {
 public:
  Run(std::uint64_t seed, PlantedBug bug)
      : seed_(seed), bug_(bug), cluster_(SimulatedCluster::create(options_for(seed)).value()) {
    print_journal_on_request(cluster_->journal());
  }

  RunResult execute() {
    if (const Result<void> formed = form_cluster(); !formed) {
      world_.history.violated(Invariant::errors_are_expected, formed.error().message());
    } else {
      monitor_.emplace(world_);
      if (world_.is_tiered) remote_monitor_.emplace(world_);
      apply_load_and_faults();
      if (recover()) check_history();
      const bool has_one_copy = cluster_->is_single_node() && !world_.is_tiered;
      if (has_one_copy && !world_.history.violation()) damage_the_only_copy(world_, disks_, client_);
    }
    read_log_lines();
    const std::optional<Violation>& violation = world_.history.violation();
    return {violation, violation ? report(*violation) : "", world_.coverage, cluster_->scheduler().digest()};
  }

 private:
  Result<void> form_cluster() {
    TRY(cluster_->start_all());
    TopicConfigs configs = {
        {"internal.segment.bytes", std::to_string(world_.between(800, world_.is_tiered ? 2'500 : 6'000))}};
    if (world_.one_in(8) && !world_.flushes_every_write)
      configs["flush.messages"] = std::to_string(world_.between(1, 5));
    const bool is_alone = cluster_->is_single_node();
    TRY(client_.create_topic(world_.data[0].topic, is_alone ? Assignment{{1}, {1}} : Assignment{{1, 2, 3}, {2, 3, 1}},
                             world_.is_tiered ? with_tiering(configs) : configs));
    if (world_.has_disk_faults) {
      configs["cleanup.policy"] = "compact";
      TRY(client_.create_topic(world_.table.topic, is_alone ? Assignment{{1}} : Assignment{{3, 1, 2}}, configs));
    }
    // The first FindCoordinator of each type creates its internal topic.
    for (const std::int8_t key_type : std::initializer_list<std::int8_t>{0, 1}) {
      const protocol::FindCoordinatorRequest request{.key = "any", .key_type = key_type};
      TRY(client_.call<protocol::FindCoordinatorResponse>(NodeId{1}, request, 3));
    }
    const auto has_all_replicas = [this](NodeId node) {
      return world_.replica(node, world_.offsets) != nullptr && world_.replica(node, world_.transactions) != nullptr &&
             (!world_.is_tiered || world_.replica(node, world_.remote_metadata) != nullptr);
    };
    const auto is_formed = [&] { return std::ranges::all_of(cluster_->brokers(), has_all_replicas); };
    if (cluster_->scheduler().run_until(is_formed, kRecoveryTimeout)) return {};
    return Error{Errc::io, "the internal topics were not created"};
  }

  // The time limit also rolls the active segment, so that a log may have no local record at all.
  TopicConfigs with_tiering(TopicConfigs configs) {
    configs["remote.storage.enable"] = "true";
    configs["local.retention.ms"] = std::to_string(world_.between(100, kMinRemoteRetention.value));
    if (world_.one_in(2)) configs["local.retention.bytes"] = std::to_string(world_.between(1, 3'000));
    return configs;
  }

  void apply_load_and_faults() {
    for (const TopicPartition& partition : world_.data) {
      writers_.push_back(idempotent_producer(world_, partition));
      readers_.push_back(consumer(world_, partition, Isolation::read_uncommitted));
      readers_.push_back(consumer(world_, partition, Isolation::read_committed));
    }
    writers_.push_back(careless_producer(world_));
    writers_.push_back(offset_committer(world_));
    if (world_.has_disk_faults) writers_.push_back(table_writer(world_));
    const bool is_long = is_long_run(seed_);
    const bool prefers_v1 = world_.one_in(3);
    if (is_long || prefers_v1) add_transactional_producer("transactional-v1", TransactionVersion::v1);
    if (is_long || !prefers_v1) add_transactional_producer("transactional-v2", TransactionVersion::v2);
    for (const auto& actor : writers_) actor->start();
    for (const auto& actor : readers_) actor->start();
    plant(world_, bug_);
    faults_.start();
    const bool needs_segments = world_.has_disk_faults || world_.is_tiered;
    run_for(is_long ? kLongFaultPeriod : needs_segments ? kShortDiskFaultPeriod : kShortFaultPeriod);
  }

  // Retention does not spare the last batch of a producer, so it begins when the idempotent ones have finished.
  bool apply_retention_and_faults() {
    if (!world_.is_tiered || world_.one_in(2)) return true;
    const DurationMs retention{world_.between(kMinRemoteRetention.value, cluster_->scheduler().elapsed().value)};
    cluster_->journal().note(fmt::format("set retention.ms to {}", retention));
    remote_monitor_->allow_retention(retention);
    const protocol::IncrementalAlterConfigsRequest request{
        .resources = {{static_cast<std::int8_t>(metadata::ResourceType::topic),
                       world_.data[0].topic,
                       {{"retention.ms", 0, std::to_string(retention.value)}}}}};
    const auto is_set = [&] {
      const auto reply = client_.call<protocol::IncrementalAlterConfigsResponse>(NodeId{1}, request, 1);
      return reply && reply->message.responses.at(0).error_code == ErrorCode::NONE;
    };
    if (!expect(is_set, "retention.ms cannot be changed")) return false;
    ++world_.coverage["periods of remote retention"];
    writers_.push_back(careless_producer(world_));
    writers_.back()->start();
    faults_.resume();
    run_for(kShortFaultPeriod);
    faults_.heal();
    return expect([this] { return !faults_.has_outage(); }, "a node does not stop") && finish(writers_) && settle() &&
           repair_hidden_damage();
  }

  bool finish_uploads() {
    return !world_.is_tiered || expect([this] { return remote_monitor_->is_settled(); },
                                       "a closed segment is not uploaded, or a deleted one stays in the store");
  }

  void run_for(DurationMs duration) {
    run_until([] { return false; }, duration);
  }

  void add_transactional_producer(const std::string& name, TransactionVersion version) {
    writers_.push_back(transactional_producer(world_, name, version));
    group_offsets_[name] = -1;
  }

  // Ends early at a violation.
  bool run_until(const std::function<bool()>& condition, DurationMs timeout) {
    for (DurationMs waited{0}; waited < timeout && !world_.history.violation(); waited += kInspectionInterval) {
      if (condition()) return true;
      cluster_->scheduler().run_for(kInspectionInterval);
      monitor_->inspect();
      if (remote_monitor_) remote_monitor_->inspect();
      faults_.supervise();
    }
    return false;
  }

  bool recover() {
    if (world_.history.violation()) return false;
    faults_.heal();
    if (world_.has_disk_faults && !end_disk_faults()) return false;
    return finish(writers_) && settle() && repair_hidden_damage() && apply_retention_and_faults() && finish(readers_) &&
           read_group_offsets() && finish_uploads() && settle();
  }

  bool expect(const std::function<bool()>& condition, const std::string& otherwise) {
    if (run_until(condition, kRecoveryTimeout)) return true;
    world_.history.violated(Invariant::cluster_recovers, otherwise);
    return false;
  }

  // Some runs end with the one case that needs the operator.
  bool end_disk_faults() {
    if (!expect([this] { return !faults_.has_outage(); }, "a node does not stop")) return false;
    if (cluster_->is_single_node() || !world_.one_in(4)) return true;
    run_for({1'500});
    const std::optional<NodeId> absent = faults_.lose_one_broker_in_a_crash();
    if (!absent) return true;
    run_for({3'000});
    for (const TopicPartition& partition : recover_offline_partitions(world_, disks_, client_, *absent)) {
      const auto has_leader = [&] { return cluster_->image()->partition(partition)->leader.has_value(); };
      if (!expect(has_leader, partition.to_string() + " stays offline after the operator's command")) return false;
    }
    faults_.bring_back();
    return true;
  }

  // A fault may lie where no client reads and the scrubber has not been yet. A file that is still open hides its
  // removal until the next start.
  bool repair_hidden_damage() {
    if (!world_.has_disk_faults) return true;
    for (const NodeId node : cluster_->brokers()) {
      const auto is_repaired = [&] {
        disks_.read_all_logs();
        return !disks_.has_damage(node);
      };
      if (run_until(is_repaired, {2'000})) continue;
      faults_.restart(node);
      if (!expect(is_repaired, fmt::format("the files of broker {} stay damaged", node))) return false;
    }
    return settle();
  }

  bool finish(const std::vector<std::unique_ptr<Actor>>& actors) {
    for (const auto& actor : actors) actor->finish();
    if (run_until([&] { return std::ranges::all_of(actors, &Actor::is_done); }, kRecoveryTimeout)) return true;
    for (const auto& actor : actors) {
      if (actor->is_done()) continue;
      world_.history.violated(Invariant::cluster_recovers, fmt::format("{} makes no progress; its last error was {}",
                                                                       actor->name(), name_of(actor->last_error())));
    }
    return false;
  }

  bool settle() {
    const auto is_running = [this](NodeId node) { return cluster_->machine(node).state() == MachineState::running; };
    const auto is_settled = [&] {
      return (cluster_->is_single_node() || is_running(kController)) &&
             std::ranges::all_of(cluster_->brokers(), is_running) && monitor_->is_settled();
    };
    if (run_until(is_settled, kRecoveryTimeout)) return true;
    world_.history.violated(Invariant::cluster_recovers, "a node is down, a replica lags, or a transaction stays open");
    return false;
  }

  bool read_group_offsets() {
    for (auto& entry : group_offsets_) {
      protocol::OffsetFetchRequest request{.group_id = entry.first, .require_stable = true};
      request.topics.emplace().push_back({world_.data[0].topic, {0}});
      const auto has_read = [&] {
        const NodeId node = cluster_->image()->partition(world_.offsets)->leader.value_or(NodeId{1});
        const auto reply = client_.call<protocol::OffsetFetchResponse>(node, request, 7);
        if (!reply || reply->message.error_code != ErrorCode::NONE) return false;
        const auto& result = reply->message.topics.at(0).partitions.at(0);
        entry.second = result.committed_offset;
        return result.error_code == ErrorCode::NONE;
      };
      if (run_until(has_read, kRecoveryTimeout)) continue;
      world_.history.violated(Invariant::cluster_recovers, fmt::format("the offset of {} stays unstable", entry.first));
      return false;
    }
    return true;
  }

  // A read of a replica that has a fault fails.
  bool are_all_readable() {
    for (const TopicPartition& partition : world_.partitions) {
      const std::vector<NodeId> nodes = cluster_->image()->partition(partition)->replicas;
      for (const NodeId node : nodes) {
        const storage::PartitionLog& log = *world_.replica(node, partition)->log();
        if (try_read_whole_log(log)) continue;
        world_.history.violated(
            Invariant::cluster_recovers,
            fmt::format("broker {} cannot read {}: {}", node, partition.to_string(), log.integrity().health().cause));
        return false;
      }
    }
    return true;
  }

  void check_history() {
    if (!are_all_readable()) return;
    monitor_->compare_replicas(runs_cleaner(seed_));
    if (world_.has_disk_faults) monitor_->check_table();
    if (remote_monitor_) remote_monitor_->compare_producers();
    const History::Totals totals = world_.history.check(group_offsets_);
    world_.coverage["acknowledged batches"] = totals.acknowledged;
    world_.coverage["committed transactions"] = totals.committed_transactions;
    world_.coverage["aborted transactions"] = totals.aborted_transactions;
  }

  void read_log_lines() {
    for (const Journal::Entry& entry : cluster_->journal().entries()) {
      if (entry.text.contains("truncated the log")) ++world_.coverage["truncations"];
      // The follower fetches such records again within a millisecond, so the monitor rarely sees that they were gone.
      if (entry.text.contains("Committed records up to offset") ||
          (entry.text.contains("lacks committed offsets") && !runs_cleaner(seed_))) {
        world_.history.violated(Invariant::visible_is_final, entry.to_string());
      }
      if (entry.text.contains(": copied offsets")) ++world_.coverage["copied ranges"];
      if (entry.text.contains(": copied the whole log")) ++world_.coverage["copied logs"];
      if (entry.text.contains(" before: ")) ++world_.coverage["crashes at a disk write"];
      if (entry.text.contains("stay in remote storage")) ++world_.coverage["remote starts"];
      if (entry.text.contains(": copied offsets") && entry.text.contains("remote storage")) {
        ++world_.coverage["ranges copied from the store"];
      }
    }
    if (world_.is_tiered) world_.coverage["store faults"] = cluster_->remote_store().injected_faults();
  }

  std::string report(const Violation& violation) {
    std::vector<std::string> events;
    for (const Journal::Entry& entry : cluster_->journal().entries()) {
      const bool is_event = !entry.severity || entry.severity == Severity::error || entry.text.contains("truncated") ||
                            entry.text.contains("until it is repaired") || entry.text.contains(": copied ") ||
                            entry.text.contains("restarted the log");
      if (is_event) events.push_back(entry.to_string());
    }
    std::string text = fmt::format("Seed {} violates \"{}\" at {} ms: {}\n", seed_, to_string(violation.invariant),
                                   cluster_->scheduler().elapsed(), violation.detail);
    for (std::size_t i = events.size() - std::min(events.size(), kMaxReportedEvents); i < events.size(); ++i) {
      text += events[i] + "\n";
    }
    if (monitor_) text += monitor_->describe_replicas();
    if (remote_monitor_) text += remote_monitor_->describe_segments();
    for (const NodeId node : cluster_->brokers()) text += disks_.describe_damage(node);
    return text + fmt::format(
                      "Repeat it with all logs: CORDWOOD_SIMULATION_SEEDS={} CORDWOOD_SIMULATION_LOG=1 simulation_test "
                      "--gtest_filter='*ChosenSeeds'\n",
                      seed_);
  }

  std::uint64_t seed_;
  PlantedBug bug_;
  std::unique_ptr<SimulatedCluster> cluster_;
  World world_{*cluster_, has_disk_faults(seed_), flushes_every_write(seed_), is_tiered(seed_)};
  SimulatedClient client_{*cluster_, "checker", {2'000}};
  DiskFaults disks_{world_};
  FaultInjector faults_{world_, disks_};
  std::optional<Monitor> monitor_;
  std::optional<RemoteMonitor> remote_monitor_;
  std::vector<std::unique_ptr<Actor>> writers_;
  std::vector<std::unique_ptr<Actor>> readers_;
  std::map<std::string, std::int64_t> group_offsets_;
};

}  // namespace

RunResult run_seed(std::uint64_t seed, PlantedBug bug) {
  return Run(seed, bug).execute();
}

}  // namespace cordwood::broker::simulation::randomized
