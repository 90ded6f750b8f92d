// MetadataObserver and RemoteControllerChannel against a quorum with failovers, which a sole controller cannot have.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>

#include "broker/metadata/log/metadata_log.h"
#include "broker/metadata/observer/active_controller.h"
#include "broker/metadata/observer/metadata_observer.h"
#include "broker/metadata/observer/remote_controller_channel.h"
#include "cluster_testing.h"
#include "io/faulty_file_system.h"
#include "io/memory_file_system.h"
#include "scripted_quorum.h"

namespace cordwood::broker::metadata::observer_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Health = ScriptedQuorum::Health;
using HeartbeatReply = Result<protocol::Reply<protocol::BrokerHeartbeatResponse>>;

constexpr const char* kLogDirectory = "/data/__cluster_metadata-0";

TopicRecord topic(const std::string& name) {
  return {name, Uuid{7, std::hash<std::string>()(name)}};
}

std::vector<std::string> topics_in(const Image& image) {
  std::vector<std::string> names;
  for (const auto& [name, state] : image.topics) names.push_back(name);
  return names;
}

class ObserverTest : public testing::Test {
 protected:
  ObserverTest() {
    config_.node_id = NodeId{9};
    config_.controllers = {{{}, "controller", 3}, {{}, "controller", 2}, {{}, "controller", 1}};
    quorum_.commit({FeatureLevelRecord{"metadata.version", 25}, topic("a")});
  }

  void open() {
    observer_ = *MetadataObserver::open({files_.get(), &clock_, &random_, &logger_}, config_, quorum_,
                                        {.cluster_id = "cluster",
                                         .metadata_dir = "/data",
                                         .executor = &metadata_thread_,
                                         .on_fatal = [this](const Error& error) { fatal_ = error.message(); }});
    observer_->add_listener([this](const Image&, const auto& after) { published_.push_back(topics_in(*after)); });
    channel_ =
        std::make_unique<RemoteControllerChannel>(clock_, quorum_, observer_->active_controller(), config_.node_id);
    run_for(200);
  }
  void start() {
    open();
    observer_->start();
    run_for(1'000);
  }
  // Ends the process. What it had scheduled is dropped, as by a stopped loop.
  void stop() {
    channel_.reset();
    observer_.reset();
    quorum_.stop();
    published_.clear();
  }
  void cut_power(std::uint64_t seed) {
    std::unique_ptr<io::MemFileSystem> survivor = disk_->crash_clone(seed);
    stop();
    files_ = std::make_unique<io::FaultyFileSystem>(*survivor);
    disk_ = std::move(survivor);
  }
  void run_for(int milliseconds) {
    for (int elapsed = 0; elapsed < milliseconds; elapsed += 10) {
      while (quorum_.run_ready() + (metadata_thread_is_stuck_ ? 0 : metadata_thread_.run_ready()) > 0) {
      }
      clock_.advance(DurationMs{10});
    }
  }
  void send_heartbeat(std::optional<HeartbeatReply>& reply, DurationMs timeout = DurationMs{30'000}) {
    call_controller<protocol::BrokerHeartbeatResponse>(*channel_, ControllerLane::heartbeat,
                                                       protocol::BrokerHeartbeatRequest(), timeout,
                                                       [&reply](HeartbeatReply result) { reply = std::move(result); });
  }
  void make_leader_snapshot(const std::vector<std::string>& topics) {
    SnapshotContent content{.records = {{FeatureLevelRecord{"metadata.version", 25}, 0}}};
    for (const std::string& name : topics) content.records.push_back({topic(name), 0});
    quorum_.snapshot_id = SnapshotId{quorum_.end(), quorum_.epoch};
    io::MemFileSystem scratch;
    ASSERT_TRUE(write_snapshot_file(scratch, "/snapshot", content, *quorum_.snapshot_id, clock_.now(), clock_.now()));
    const std::shared_ptr<io::File> file = *scratch.open("/snapshot", io::OpenMode::read);
    quorum_.snapshot.resize(static_cast<std::size_t>(file->size()->value));
    ASSERT_TRUE(file->read_at(FilePosition{0}, quorum_.snapshot));
  }
  std::vector<std::string> topics() const { return topics_in(*observer_->image()); }
  std::vector<std::string> topics_on_disk() { return topics_in(load_metadata(*disk_, "/data", logger_)->image); }

  ManualClock clock_;
  SeededRandom random_{1};
  MemoryLogger logger_;
  std::unique_ptr<io::MemFileSystem> disk_ = std::make_unique<io::MemFileSystem>(&clock_);
  std::unique_ptr<io::FaultyFileSystem> files_ = std::make_unique<io::FaultyFileSystem>(*disk_);
  Config config_;
  ScriptedQuorum quorum_{clock_};
  ManualExecutor metadata_thread_{clock_};
  bool metadata_thread_is_stuck_ = false;
  std::unique_ptr<MetadataObserver> observer_;
  std::unique_ptr<RemoteControllerChannel> channel_;
  std::vector<std::vector<std::string>> published_;
  std::string fatal_;
};

TEST_F(ObserverTest, TheChannelWorksBeforeAnythingIsWritten) {
  quorum_.max_heartbeat_version = 1;
  open();
  std::optional<HeartbeatReply> reply;
  send_heartbeat(reply);
  run_for(100);
  ASSERT_TRUE(reply && *reply);
  EXPECT_EQ((*reply)->version, 1);
  EXPECT_THAT(files_->trace(), IsEmpty());
  EXPECT_EQ(observer_->applied_offset(), -1);
}

TEST_F(ObserverTest, AnUnreachableQuorumIsNamedWhenACallExpires) {
  for (auto& [id, health] : quorum_.nodes) health = Health::down;
  open();
  std::optional<HeartbeatReply> reply;
  send_heartbeat(reply, DurationMs{500});
  run_for(600);
  ASSERT_TRUE(reply && !*reply);
  EXPECT_THAT(reply->error().message(),
              HasSubstr("controller:3, controller:2, controller:1 (last error: connection refused)"));
}

TEST_F(ObserverTest, AnotherClusterIsFatalAtStart) {
  for (auto& [id, health] : quorum_.nodes) health = Health::other_cluster;
  open();
  EXPECT_THAT(fatal_, HasSubstr("controller:3 belongs to another cluster"));
  EXPECT_THAT(files_->trace(), IsEmpty());
}

TEST_F(ObserverTest, OneForeignControllerDoesNotStopARunningBroker) {
  start();
  quorum_.nodes[1] = Health::other_cluster;
  quorum_.elect(2);
  quorum_.commit({topic("b")});
  run_for(500);
  EXPECT_EQ(fatal_, "");
  EXPECT_THAT(topics(), ElementsAre("a", "b"));
}

TEST_F(ObserverTest, NoOpsAdvanceTheOffsetWithoutANewImage) {
  start();
  const std::shared_ptr<const Image> image = observer_->image();
  quorum_.commit({NoOpRecord()});
  run_for(100);
  EXPECT_EQ(observer_->applied_offset(), quorum_.end().value - 1);
  EXPECT_EQ(observer_->image(), image);
  EXPECT_EQ(published_.size(), 1);
}

TEST_F(ObserverTest, AnUncommittedTailIsNeverAppliedNotEvenAfterARestart) {
  quorum_.append({topic("lost")});
  start();
  EXPECT_THAT(topics_on_disk(), ElementsAre("a", "lost"));
  EXPECT_THAT(published_, ElementsAre(ElementsAre("a")));
  ASSERT_TRUE(observer_->close());
  stop();
  quorum_.elect(2);
  quorum_.commit({topic("b")});
  start();
  EXPECT_THAT(published_, ElementsAre(ElementsAre("a", "b")));
  EXPECT_THAT(topics_on_disk(), ElementsAre("a", "b"));
  const QuorumState state = **read_quorum_state(*disk_, kLogDirectory);
  EXPECT_EQ(state.leader, NodeId{2});
  EXPECT_EQ(state.leader_epoch, 2);
}

TEST_F(ObserverTest, NeverFetchesUnderAVotersId) {
  config_.node_id = NodeId{2};
  make_leader_snapshot({"a"});
  start();
  quorum_.elect(2);
  quorum_.commit({topic("b")});
  run_for(1'000);
  EXPECT_THAT(topics(), ElementsAre("a", "b"));
  EXPECT_THAT(quorum_.acknowledged, ElementsAre(testing::Key(-1)));
  EXPECT_TRUE(logger_.contains("node.id=2 is also the id of a voter"));
}

TEST_F(ObserverTest, StopsUsingItsIdBeforeItAcknowledgesAVoterWithThatId) {
  start();
  const Offset before = quorum_.end();
  EXPECT_EQ(quorum_.acknowledged.at(9), before);
  quorum_.add_voter(9);
  run_for(1'000);
  EXPECT_EQ(quorum_.acknowledged.at(9), before);
  EXPECT_EQ(quorum_.acknowledged.at(-1), quorum_.end());
}

TEST_F(ObserverTest, ChecksTheVotersOfAStaticQuorumInEachEpoch) {
  start();
  quorum_.nodes[9] = Health::down;
  quorum_.elect(1);
  quorum_.acknowledged.clear();
  run_for(1'000);
  EXPECT_THAT(quorum_.acknowledged, ElementsAre(testing::Pair(-1, quorum_.end())));
  quorum_.nodes.erase(9);
  quorum_.elect(2);
  run_for(1'000);
  EXPECT_EQ(quorum_.acknowledged.at(9), quorum_.end());
}

TEST_F(ObserverTest, FollowsWithoutAnIdIfItMayNotDescribeTheQuorum) {
  quorum_.denies_describe = true;
  start();
  EXPECT_THAT(topics(), ElementsAre("a"));
  EXPECT_THAT(quorum_.acknowledged, ElementsAre(testing::Key(-1)));
}

TEST_F(ObserverTest, CallsLeaveAFrozenControllerEvenIfTheMetadataThreadIsStuck) {
  config_.controllers = {{{}, "controller", 1}, {{}, "controller", 3}};
  start();
  metadata_thread_is_stuck_ = true;
  run_for(100);
  quorum_.nodes[1] = Health::frozen;
  std::optional<HeartbeatReply> reply;
  send_heartbeat(reply);
  quorum_.elect(2);
  run_for(3'000);
  ASSERT_TRUE(reply && *reply);
  EXPECT_EQ(observer_->epoch(), 2);
  metadata_thread_is_stuck_ = false;
  run_for(100);
  EXPECT_EQ(observer_->applied_offset(), quorum_.end().value - 1);
}

TEST_F(ObserverTest, RequestsGoToTheLeadersOwnEndpointAndNotToASharedName) {
  config_.controllers = {{{}, "controller", 100}};
  quorum_.routes[100] = 1;
  start();
  quorum_.routes[100] = 2;
  std::vector<ControllerLane> served;
  for (const ControllerLane lane : {ControllerLane::heartbeat, ControllerLane::alter_partition,
                                    ControllerLane::directories, ControllerLane::forwarding}) {
    call_controller<protocol::BrokerHeartbeatResponse>(*channel_, lane, protocol::BrokerHeartbeatRequest(),
                                                       DurationMs{1'000}, [&served, lane](const HeartbeatReply& reply) {
                                                         if (reply) served.push_back(lane);
                                                       });
  }
  run_for(200);
  EXPECT_EQ(served.size(), 4);
  EXPECT_EQ(observer_->active_controller().status().address, "controller:1");
}

TEST_F(ObserverTest, TheBootstrapAddressServesIfTheLeadersEndpointLeadsElsewhere) {
  config_.controllers = {{{}, "controller", 100}};
  quorum_.routes = {{100, 1}, {1, 3}};
  quorum_.nodes[3] = Health::other_cluster;
  start();
  std::optional<HeartbeatReply> reply;
  send_heartbeat(reply);
  run_for(100);
  EXPECT_TRUE(reply && *reply);
  EXPECT_EQ(fatal_, "");
  EXPECT_EQ(observer_->active_controller().status().address, "controller:100");
}

TEST_F(ObserverTest, RequestsThatKeepFailingAreReportedAndStartASearch) {
  config_.controllers = {{{}, "controller", 1}, {{}, "controller", 100}};
  quorum_.routes[100] = 1;
  start();
  quorum_.routes[1] = 2;  // The fetcher's open connection still leads to node 1.
  std::optional<HeartbeatReply> reply;
  send_heartbeat(reply);
  run_for(2'000);
  EXPECT_EQ(observer_->active_controller().status().problem, "");
  bool was_reported = false;
  for (int step = 0; step < 500 && !reply; ++step) {
    run_for(10);
    was_reported =
        was_reported || observer_->active_controller().status().problem == "controller:1 is not the active controller";
  }
  EXPECT_TRUE(was_reported);
  EXPECT_TRUE(logger_.contains("Requests to the active controller keep failing"));
  EXPECT_TRUE(reply && *reply);
  EXPECT_EQ(observer_->active_controller().status().problem, "");
}

TEST_F(ObserverTest, ATransactionTakesEffectAtItsEndOrNotAtAll) {
  start();
  quorum_.commit({topic("b"), BeginTransactionRecord(), topic("c")});
  run_for(100);
  EXPECT_THAT(topics(), ElementsAre("a", "b"));
  EXPECT_EQ(observer_->applied_offset(), 2);
  quorum_.commit({topic("d"), EndTransactionRecord(), BeginTransactionRecord(), topic("aborted")});
  run_for(100);
  quorum_.elect(2);
  quorum_.commit({AbortTransactionRecord()});
  run_for(500);
  EXPECT_THAT(topics(), ElementsAre("a", "b", "c", "d"));
  EXPECT_EQ(observer_->applied_offset(), quorum_.end().value - 1);
}

TEST_F(ObserverTest, ACorruptBatchIsNeverAppended) {
  start();
  for (const std::size_t position : {record::kBaseOffset + 7, record::kBatchLength, record::kPartitionLeaderEpoch,
                                     record::kMagic, record::kHeaderSize + 3}) {
    const Offset end = quorum_.end();
    quorum_.damage = [position](ByteVector& bytes) { bytes[position] ^= std::byte{0x40}; };
    quorum_.commit({topic(std::to_string(position))});
    run_for(100);
    EXPECT_EQ(observer_->metadata_log()->log_end_offset(), end) << position;
    quorum_.damage = nullptr;
    run_for(1'100);
    EXPECT_EQ(observer_->applied_offset(), end.value) << position;
  }
}

TEST_F(ObserverTest, ASnapshotReplacesTheLogOnceItArrivesIntact) {
  config_.controller_quorum_fetch_snapshot_max_bytes = ByteCount{50};
  start();
  quorum_.elect(1);
  quorum_.commit({topic("b")});
  make_leader_snapshot({"a", "b"});
  quorum_.commit({topic("c")});
  quorum_.damage = [](ByteVector& bytes) { bytes.back() ^= std::byte{1}; };
  run_for(500);
  EXPECT_THAT(*list_snapshots(*disk_, kLogDirectory), IsEmpty());
  quorum_.damage = nullptr;
  run_for(1'500);
  EXPECT_THAT(topics(), ElementsAre("a", "b", "c"));
  EXPECT_EQ(observer_->metadata_log()->log_start_offset(), quorum_.snapshot_id->end_offset);
  EXPECT_THAT(topics_on_disk(), ElementsAre("a", "b", "c"));
}

TEST_F(ObserverTest, ItsOwnSnapshotsHoldOnlyCommittedRecordsAndExpire) {
  config_.metadata_log_max_record_bytes_between_snapshots = ByteCount{1};
  config_.metadata_max_retention_bytes = ByteCount{1};
  start();
  quorum_.commit({topic("b")});
  quorum_.append({topic("uncommitted")});
  run_for(100);
  EXPECT_THAT(*list_snapshots(*disk_, kLogDirectory), ElementsAre(SnapshotId{quorum_.high_watermark, 1}));
  EXPECT_THAT(topics_in((*load_newest_snapshot(*disk_, kLogDirectory, logger_))->image), ElementsAre("a", "b"));
}

TEST_F(ObserverTest, ANewerMetadataVersionIsFatal) {
  start();
  quorum_.commit({FeatureLevelRecord{"metadata.version", 99}});
  run_for(100);
  EXPECT_THAT(fatal_, HasSubstr("needs metadata.version at level 99"));
  EXPECT_EQ(observer_->image()->metadata_version(), 25);
}

TEST_F(ObserverTest, AnUnknownFeatureIsFatal) {
  start();
  quorum_.commit({FeatureLevelRecord{"future.version", 1}});
  run_for(100);
  EXPECT_THAT(fatal_, HasSubstr("the unknown feature future.version"));
  EXPECT_EQ(published_.size(), 1);
}

TEST_F(ObserverTest, AQuorumThatLostCommittedRecordsIsFatal) {
  const Offset before = quorum_.end();
  quorum_.commit({topic("b")});
  start();
  quorum_.high_watermark = before;
  quorum_.elect(2);
  run_for(500);
  EXPECT_THAT(fatal_, HasSubstr("The controllers have lost metadata"));
  EXPECT_THAT(topics_on_disk(), ElementsAre("a", "b"));
}

TEST_F(ObserverTest, AQuorumThatLostAppliedRecordsIsFatalAfterARestartToo) {
  const Offset before = quorum_.end();
  quorum_.commit({topic("b")});
  start();
  stop();
  quorum_.high_watermark = before;
  quorum_.elect(2);
  start();
  EXPECT_THAT(fatal_, HasSubstr("the controller is older than this broker"));
  EXPECT_THAT(topics_on_disk(), ElementsAre("a", "b"));
}

TEST_F(ObserverTest, ALocalRecordInPlaceOfTheRegistrationIsFatalInsteadOfAHang) {
  const auto registration = [&] { return RegisterBrokerRecord{.broker_id = 9, .broker_epoch = quorum_.end().value}; };
  quorum_.commit({registration()});
  quorum_.commit({topic("b")});
  start();
  stop();
  ASSERT_TRUE(disk_->remove_file(io::join(kLogDirectory, "applied-position")));
  quorum_.batches.pop_back();
  const RegisterBrokerRecord second = registration();
  quorum_.commit({second});
  open();
  observer_->start(second.broker_epoch);
  run_for(1'000);
  EXPECT_THAT(fatal_, HasSubstr("where the local metadata log has another record"));
}

TEST_F(ObserverTest, ASnapshotDoesNotHideThatProducerIdsWentBack) {
  quorum_.commit({ProducerIdsRecord{9, 1, 1000}});
  start();
  stop();
  quorum_.commit({topic("b")});
  make_leader_snapshot({"a", "b"});
  start();
  EXPECT_THAT(fatal_, HasSubstr("knows the producer id 999"));
  EXPECT_THAT(published_, IsEmpty());
}

TEST_F(ObserverTest, ALogFromALaterEpochThanTheQuorumsIsFatal) {
  quorum_.elect(1);
  start();
  stop();
  quorum_.batches.pop_back();
  quorum_.epoch = 1;
  start();
  EXPECT_THAT(fatal_,
              HasSubstr("has records of epoch 2, but the controller quorum at controller:1 is only in epoch 1"));
}

TEST_F(ObserverTest, AFullDiskSuspendsOnlyTheLocalCopy) {
  start();
  files_->arm(
      {.counted = io::FileCall::write, .fail_at = 1, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = ENOSPC});
  quorum_.commit({topic("b")});
  run_for(100);
  EXPECT_THAT(topics(), ElementsAre("a", "b"));
  files_->disarm();
  quorum_.append({topic("c")});
  clock_.advance(DurationMs{60'000});
  run_for(100);
  EXPECT_EQ(fatal_, "");
  EXPECT_THAT(topics_on_disk(), ElementsAre("a", "b", "c"));
}

// Each round has a truncation and a snapshot download, and the power fails at a different file operation.
TEST_F(ObserverTest, RecoversFromAPowerCutAtAnyPoint) {
  config_.metadata_log_max_record_bytes_between_snapshots = ByteCount{400};
  std::vector<std::string> committed{"a"};
  for (std::uint64_t round = 1; round <= 60; ++round) {
    SCOPED_TRACE(round);
    quorum_.append({topic("uncommitted")});
    start();
    ASSERT_EQ(fatal_, "");
    ASSERT_THAT(published_, ElementsAre(committed));
    files_->arm({.fail_at = static_cast<std::int64_t>(round), .repeat = io::Fault::Repeat::from_then_on});
    quorum_.elect(1);
    run_for(100);
    committed.push_back(fmt::format("t{:02}", round));
    quorum_.commit({topic(committed.back())});
    if (round % 3 != 0) make_leader_snapshot(committed);
    run_for(100);
    cut_power(round);
    fatal_.clear();
  }
}

TEST(ObserverInCluster, AMemberStartsWithAHoleInItsMetadataLog) {
  simulation::TestCluster cluster;
  const TopicPartition partition = cluster.create_topic("t", {{1}});
  cluster.produce(partition, {"kept"});
  cluster.machine(1).crash();
  io::FileSystem& disk = cluster.machine(1).disk();
  std::size_t damaged = 0;
  for (const io::DirectoryEntry& entry : *disk.list(kLogDirectory)) {
    if (!entry.name.ends_with(".log")) continue;
    const std::shared_ptr<io::File> file = *disk.open(io::join(kLogDirectory, entry.name), io::OpenMode::read_write);
    if (file->write_at(FilePosition{0}, ByteVector(record::kHeaderSize))) ++damaged;
  }
  ASSERT_EQ(damaged, 1);
  cluster.start(1);
  EXPECT_EQ(cluster.journal().count("Fetching the metadata log from the controller again"), 1);
  EXPECT_THAT(cluster.consume(partition), ElementsAre("kept"));
}

}  // namespace
}  // namespace cordwood::broker::metadata::observer_test
