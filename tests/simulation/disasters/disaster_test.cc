// Random faults that strike all replicas at once, checked against the four rules of recovery. See ../README.md.
#include <fmt/ranges.h>

#include <map>
#include <set>

#include "../../seeds.h"
#include "../inspection_testing.h"
#include "../random/replica_files.h"
#include "broker/replication/repair/replica_healer.h"
#include "disaster_load.h"
#include "offline/offline_testing.h"
#include "protocol/messages/alter_replica_log_dirs.h"
#include "protocol/messages/delete_records.h"
#include "protocol/messages/elect_leaders.h"

namespace cordwood::offline {
extern const cli::Command repair_command;
}  // namespace cordwood::offline

namespace cordwood::broker::simulation::randomized {
namespace {

using Batches = std::set<ByteVector>;
using Events = std::map<std::string, int>;
constexpr std::array kNodes{1, 2, 3};

class DisasterRun {
 public:
  DisasterRun(std::uint64_t seed, Events& events) : random_(seed), events_(events), cluster_(options(seed)) {}

  void run_disaster() {
    write();
    if (one_in(4)) delete_records();
    if (!allows_unclean_ && one_in(3)) give_up_a_history();
    if (one_in(2)) cluster_.run_for({1'200});
    const int leader = cluster_.leader(data_);
    truth_ = served_by(leader);
    stop_all();
    has_destroyed_ = false;
    for (int faults = below(3); faults > 0; --faults) one_in(4) ? change_checkpoint() : destroy_batches();
    intact_ = stored_batches();
    const std::size_t reports = loss_reports();

    cluster_.simulation().start_all().value();
    for (int commands = 0; !recovers(); ++commands) {
      ASSERT_LT(commands, 10) << "the operator's commands do not help";
      ASSERT_TRUE(has_destroyed_ && first_lost()) << "rule 4: waiting cannot save a record";
      call_operator();
    }
    check_records();
    if (first_lost()) note("losses of every copy");
    // After a crash, nothing may show that the last records existed.
    if (first_lost() && !crash_) EXPECT_GT(loss_reports(), reports) << "rule 4: the loss is not reported";
  }

 private:
  int below(std::size_t count) { return static_cast<int>(random_.below(count)); }
  bool one_in(std::size_t count) { return below(count) == 0; }
  io::MemFileSystem& disk(int node) { return cluster_.machine(node).disk(); }
  void note(const char* event, const std::string& detail = {}) {
    ++events_[event];
    cluster_.journal().note(fmt::format("{} {}", event, detail));
  }

  ClusterOptions options(std::uint64_t seed) {
    return {.seed = seed,
            .settings = {{"log.dirs", fmt::format("{}", fmt::join(log_dirs_, ","))},
                         {"min.insync.replicas", one_in(3) ? "1" : "2"},
                         {"unclean.leader.election.enable", allows_unclean_ ? "true" : "false"},
                         {"broker.heartbeat.interval.ms", "200"},
                         {"broker.session.timeout.ms", "600"},
                         {"replica.fetch.backoff.ms", "100"},
                         {"replica.socket.timeout.ms", "1000"},
                         {"replica.high.watermark.checkpoint.interval.ms", "500"},
                         {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "500"},
                         {"log.index.size.max.bytes", "1024"},
                         {"log.initial.task.delay.ms", "500"},
                         {"log.flush.offset.checkpoint.interval.ms", "1000"}},
            .node_settings = {{kControllerId, {{"log.dirs", "/data"}}}}};
  }

  // --- before the disaster ---

  void write_plain(int count) {
    for (int i = 0; i < count; ++i) load_.write_plain();
  }
  void write() {
    write_plain(1 + below(8));
    if (one_in(2)) return;
    load_.begin_session(one_in(2));
    for (int i = below(4); i >= 0; --i) {
      load_.write_transaction(one_in(2) ? transactional_testing::End::abort : transactional_testing::End::commit,
                              [this] { write_plain(below(4)); });
    }
    write_plain(below(8));
  }

  void delete_records() {
    const int leader = cluster_.leader(data_);
    const int offset = below(cluster_.log(leader, data_).log_end_offset().value);
    note("deletions", std::to_string(offset));
    const protocol::DeleteRecordsRequest request{.topics = {{data_.topic, {{0, offset}}}}, .timeout_ms = 5'000};
    cluster_.call<protocol::DeleteRecordsResponse>(leader, request);
  }

  // One replica stays away with the records that an unclean election has given up.
  void give_up_a_history() {
    const int winner = 1 + below(3);
    const int follower = 1 + (winner % 3);
    note("unclean elections", std::to_string(winner));
    cluster_.stop(winner);
    write_plain(1 + below(8));
    for (const int node : {follower, 6 - winner - follower}) cluster_.stop(node);
    cluster_.start(winner);
    const protocol::ElectLeadersRequest unclean{.election_type = 1, .topic_partitions = {{{data_.topic, {0}}}}};
    cluster_.call<protocol::ElectLeadersResponse>(winner, unclean);
    cluster_.start(follower);
    cluster_.wait_until([this] { return cluster_.isr(data_).size() == 2; });
    cluster_.wait_for_metadata();
    write_plain(below(4));
  }

  // --- the disaster ---

  void stop_all() {
    crash_ = one_in(3) ? std::nullopt : std::optional(one_in(3) ? Crash::process : Crash::power_cut);
    note(!crash_ ? "clean stops" : crash_ == Crash::process ? "kills" : "power cuts");
    for (const int node : kNodes) crash_ ? cluster_.machine(node).crash(*crash_) : cluster_.stop(node);
    cluster_.run_for({1 + below(1'000)});
  }

  io::Path log_dir_of(int node) {
    return disk(node).exists(io::join(log_dirs_.back(), data_.to_string())).value() ? log_dirs_.back()
                                                                                    : log_dirs_.front();
  }

  void change_checkpoint() {
    const int node = 1 + below(3);
    const std::array names{"log-start-offset-checkpoint", "replication-offset-checkpoint",
                           "recovery-point-offset-checkpoint"};
    const io::Path path = io::join(log_dir_of(node), names.at(below(names.size())));
    auto offsets = storage::read_offset_checkpoint(disk(node), path);
    if (!offsets || !offsets->contains(data_)) return;
    offsets->at(data_) = {below(100)};
    note("changed checkpoints", fmt::format("{} of broker {} to {}", path, node, offsets->at(data_)));
    storage::write_offset_checkpoint(disk(node), path, *offsets).value();
    // Nothing can tell a raised recovery point from flushed records.
    has_destroyed_ = has_destroyed_ || path.ends_with(names.back());
  }

  // Strikes the same batch on most replicas, each in its own way.
  void destroy_batches() {
    const ByteVector& victim = *std::next(truth_.begin(), below(truth_.size()));
    for (const int node : kNodes) {
      if (one_in(4)) continue;
      for (const StoredSegment& segment : ReplicaFiles::read(disk(node), data_, log_dir_of(node)).segments) {
        const auto batch = std::ranges::find(segment.batches, victim, &StoredBatch::bytes);
        if (batch != segment.batches.end()) destroy(node, segment.stem, *batch);
      }
    }
  }

  void destroy(int node, const std::string& stem, const StoredBatch& batch) {
    has_destroyed_ = true;
    const auto file = disk(node).open(stem + ".log", io::OpenMode::read_write).value();
    const int kind = below(4);
    note(std::array{"flipped bits", "zeroed batches", "shortened segments", "missing segments"}.at(kind),
         fmt::format("at offset {} on broker {}", batch.base_offset, node));
    if (kind == 0) file->write_at({batch.end() - 1}, ByteVector{batch.bytes.back() ^ std::byte{4}}).value();
    if (kind == 1) file->write_at({batch.position}, ByteVector(batch.bytes.size())).value();
    if (kind == 2) file->truncate({batch.position + (std::int64_t{30} * below(2))}).value();
    file->sync().value();  // The next power cut must not undo the fault.
    for (const char* suffix : {".log", ".index", ".timeindex", ".txnindex"}) {
      if (kind == 3) disk(node).remove_file(stem + suffix).has_value();
    }
  }

  // --- afterwards ---

  // It reads every replica, because a fault may lie where no start looks.
  bool is_served(const TopicPartition& partition) {
    bool is_sound = cluster_.leader(partition) != kNoLeader && cluster_.isr(partition).size() == kNodes.size();
    std::set<Offset> ends;
    for (const int node : kNodes) {
      const std::shared_ptr<Partition> replica = cluster_.replica(node, partition);
      is_sound = replica && try_read_whole_log(*replica->log()) && troubles(node).empty() && is_sound;
      if (replica) ends.insert({replica->log()->log_end_offset(), replica->log()->last_stable_offset()});
    }
    return is_sound && ends.size() == 1;
  }
  bool recovers() {
    for (int i = 0; i < 40; ++i) {
      cluster_.run_for({200});
      if (is_served(data_) && is_served(states_)) return true;
    }
    return false;
  }
  std::map<TopicPartition, ReplicaTrouble> troubles(int node) {
    return cluster_.broker(node).partitions().healer()->status().replicas;
  }

  // Does what the message says.
  void call_operator() {
    for (const int node : kNodes) {
      const ReplicaTrouble trouble = troubles(node)[data_];
      if (trouble.condition != ReplicaCondition::needs_operator) continue;
      if (trouble.problem.contains("stop this broker")) return run_repair(node);
      for (const int peer : kNodes) {
        if (trouble.problem.contains(fmt::format("stop broker {}", peer))) return run_repair(peer);
      }
      EXPECT_FALSE(allows_unclean_) << "rule 4: " << trouble.problem;
      note("runs of recover-partition", std::to_string(node));
      const protocol::AlterReplicaLogDirsRequest request{
          .dirs = {{std::string(kAcceptLossPath), {{data_.topic, {0}}}}}};
      cluster_.call<protocol::AlterReplicaLogDirsResponse>(node, request);
      return;
    }
    throw std::runtime_error("rule 4: the partition is not served, and no replica asks for the operator");
  }
  void run_repair(int node) {
    cluster_.stop(node);
    std::vector<std::string> arguments = log_dirs_;
    arguments.emplace_back("--accept-loss");
    const offline::CommandRun run =
        offline::run_command(offline::repair_command, arguments, disk(node), &cluster_.scheduler());
    note("runs of repair", run.out + run.err);
    cluster_.start(node);
  }

  std::size_t loss_reports() { return cluster_.journal().count("ERROR data-0: "); }

  Batches served_by(int node) {
    Batches batches;
    for (StoredBatch& batch : find_batches(cluster_.log_bytes(node, data_))) batches.insert(std::move(batch.bytes));
    return batches;
  }

  enum class Place : std::uint8_t { in_logs, anywhere };
  Batches stored_batches(Place place = Place::in_logs) {
    Batches batches;
    for (const int node : kNodes) add_batches(node, io::join(log_dir_of(node), data_.to_string()), place, batches);
    return batches;
  }
  void add_batches(int node, const io::Path& directory, Place place, Batches& batches) {
    const auto entries = disk(node).list(directory);
    if (!entries) return;
    for (const io::DirectoryEntry& entry : *entries) {
      const io::Path path = io::join(directory, entry.name);
      if (entry.kind == io::DirectoryEntry::Kind::directory && place == Place::anywhere)
        add_batches(node, path, place, batches);
      if (!entry.name.ends_with(".log") && !entry.name.contains(".log.from-")) continue;
      for (StoredBatch& batch : find_batches(io::read_file(disk(node), path).value()))
        batches.insert(std::move(batch.bytes));
    }
  }

  // A batch begins with its offset, so the sets are in the order of the log.
  std::optional<Offset> first_lost() const {
    const auto lost =
        std::ranges::find_if(truth_, [this](const ByteVector& batch) { return !intact_.contains(batch); });
    return lost == truth_.end() ? std::nullopt : std::optional(record::BatchView(*lost).base_offset());
  }

  void check_records() {
    cluster_.wait_for_metadata();
    const Batches served = served_by(cluster_.leader(data_));
    const Batches stored = stored_batches(Place::anywhere);
    for (const ByteVector& batch : served) {
      const record::BatchHeader header = record::BatchView(batch).header();
      if (header.is_control() || header.record_count == 0 || truth_.contains(batch)) continue;
      ADD_FAILURE() << "rule 1: offset " << header.base_offset.value << " was given up, deleted or never written";
    }
    for (const ByteVector& batch : truth_) {
      if (allows_unclean_ || !intact_.contains(batch) || served.contains(batch)) continue;
      const Offset offset = record::BatchView(batch).base_offset();
      // Like Kafka, recovery may end a log at an unflushed write that no replica has.
      EXPECT_TRUE(crash_ && first_lost().value_or(offset) < offset) << "rule 1: offset " << offset.value << " is lost";
      EXPECT_TRUE(stored.contains(batch)) << "rule 3: offset " << offset.value << " is not saved";
    }
    for (const std::string& value : cluster_.consume(data_, Isolation::read_committed)) {
      EXPECT_FALSE(value.starts_with(kAbortedPrefix)) << "rule 2: " << value;
    }
    for (const int node : kNodes)
      EXPECT_TRUE(allows_unclean_ || served_by(node) == served) << "broker " << node << " differs";
  }

  SeededRandom random_;
  Events& events_;
  const bool allows_unclean_ = one_in(5);
  const std::vector<std::string> log_dirs_ =
      one_in(3) ? std::vector<std::string>{"/data", "/more"} : std::vector<std::string>{"/data"};
  TestCluster cluster_;
  const TopicPartition states_ =
      cluster_.create_topic("__transaction_state", {{2, 3, 1}}, {{"cleanup.policy", "compact"}});
  const TopicPartition data_ =
      cluster_.create_topic("data", {{1, 2, 3}}, {{"internal.segment.bytes", std::to_string(500 + below(2'500))}});
  DisasterLoad load_{cluster_, data_, states_};

  // Of the last disaster.
  Batches truth_;   // All of them were acknowledged.
  Batches intact_;  // on some disk
  std::optional<Crash> crash_;
  bool has_destroyed_ = false;  // more than a power cut does
};

TEST(Disasters, KeepTheRulesOfRecovery) {
  Events events;
  for (Seeds seeds("simulation.disasters", 1, 40); seeds.next(); ++events["seeds"]) {
    DisasterRun run(seeds.current(), events);
    for (int i = 0; i < 2 && !HasFailure(); ++i) EXPECT_NO_THROW(run.run_disaster());
  }
  fmt::print("{}\n", events);
  if (!Seeds::are_fixed() || HasFailure()) return;
  for (const char* event : {"power cuts", "unclean elections", "changed checkpoints", "losses of every copy"}) {
    EXPECT_GT(events[event], 0) << event;
  }
}

}  // namespace
}  // namespace cordwood::broker::simulation::randomized
