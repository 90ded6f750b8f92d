#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "broker/metadata/features.h"
#include "broker/preflight/cluster_watch.h"
#include "broker/replication/partition_locator.h"
#include "cluster_testing.h"
#include "protocol/messages/alter_replica_log_dirs.h"
#include "protocol/messages/assign_replicas_to_dirs.h"
#include "protocol/messages/broker_heartbeat.h"
#include "protocol/messages/broker_registration.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/unregister_broker.h"

namespace cordwood::broker::simulation::member_test {
namespace {

using protocol::BrokerRegistrationRequest;
using protocol::ErrorCode;
using testing::ElementsAre;
using testing::HasSubstr;

const ClusterOptions kTwoDisks{.settings = {{"log.dirs", "/data,/data2"}},
                               .node_settings = {{kControllerId, {{"log.dirs", "/data"}}}}};

// Every name on a disk, with the contents of the files.
std::map<io::Path, ByteVector> contents_of(io::FileSystem& disk, const io::Path& directory = "/") {
  std::map<io::Path, ByteVector> all;
  for (const io::DirectoryEntry& entry : value_or_throw(disk.list(directory))) {
    const io::Path path = io::join(directory, entry.name);
    const bool is_file = entry.kind == io::DirectoryEntry::Kind::file;
    all[path] = is_file ? value_or_throw(io::read_file(disk, path)) : ByteVector();
    if (!is_file) all.merge(contents_of(disk, path));
  }
  return all;
}

std::string wait_for_failure(TestCluster& cluster, int node) {
  cluster.wait_until([&] { return cluster.machine(node).state() == MachineState::stopped; });
  return cluster.machine(node).failure().value_or(Error{Errc::io, "it did not fail"}).message();
}

// Starts the broker, expects that its disk stays as it was, and returns why it stopped.
std::string rejection_of(TestCluster& cluster, int node) {
  const auto before = contents_of(cluster.machine(node).disk());
  cluster.machine(node).start();
  const std::string message = wait_for_failure(cluster, node);
  EXPECT_TRUE(contents_of(cluster.machine(node).disk()) == before) << message;
  return message;
}

std::int64_t elapsed_ms(TestCluster& cluster, const std::function<void()>& action) {
  const MonotonicNs began = cluster.scheduler().monotonic();
  action();
  return (cluster.scheduler().monotonic() - began).value / 1'000'000;
}

// Collects the PreviousBrokerEpoch of each registration.
std::shared_ptr<std::vector<std::int64_t>> watch_registrations(TestCluster& cluster) {
  auto epochs = std::make_shared<std::vector<std::int64_t>>();
  cluster.links().intercept([epochs](Message& message) {
    if (message.is_request<BrokerRegistrationRequest>()) {
      epochs->push_back(message.decode_body<BrokerRegistrationRequest>().previous_broker_epoch);
    }
    return Fate::deliver;
  });
  return epochs;
}

Uuid recorded_directory(TestCluster& cluster, const TopicPartition& partition) {
  return cluster.state(partition).directories.front();
}

const storage::LogDirectory& directory_of(TestCluster& cluster, const TopicPartition& partition) {
  storage::LogManager& logs = cluster.broker(1).logs();
  return *std::ranges::find(logs.directories(), logs.directory_of(partition).value(), &storage::LogDirectory::id);
}

// Creates a topic that broker 1 leads from /data2, which does not hold the metadata log.
TopicPartition create_topic_on_second_disk(TestCluster& cluster) {
  cluster.create_topic("t", {{1, 2}, {1, 2}});
  TopicPartition partition{"t", PartitionId{0}};
  if (directory_of(cluster, partition).path != "/data2") partition.partition = PartitionId{1};
  EXPECT_EQ(directory_of(cluster, partition).path, "/data2");
  cluster.wait_until([&] { return recorded_directory(cluster, partition) == directory_of(cluster, partition).id; });
  return partition;
}

void move_log(TestCluster& cluster, const TopicPartition& partition, const std::string& path) {
  protocol::AlterReplicaLogDirsRequest request;
  request.dirs.push_back({path, {{partition.topic, {partition.partition.value}}}});
  const auto response = cluster.call<protocol::AlterReplicaLogDirsResponse>(1, request);
  ASSERT_EQ(response->results.at(0).partitions.at(0).error_code, ErrorCode::NONE);
}

TEST(MemberStart, AWrongClusterIdFormatsNothing) {
  TestCluster cluster({.brokers = 1}, TestCluster::Start::none);
  cluster.start(kControllerId);
  cluster.machine(1).config().cluster_id = "another-cluster";
  EXPECT_THAT(rejection_of(cluster, 1), HasSubstr("another-cluster"));
}

TEST(MemberStart, AnUnformattedDirectoryNeedsTheClusterId) {
  TestCluster cluster(kTwoDisks);
  cluster.stop(1);
  ASSERT_TRUE(cluster.machine(1).disk().remove_directory_tree("/data2"));
  const std::string id = *std::exchange(cluster.machine(1).config().cluster_id, std::nullopt);
  EXPECT_THAT(rejection_of(cluster, 1), HasSubstr("cordwood storage format --ignore-formatted -t " + id));
}

TEST(MemberStart, ADuplicateNodeIdChangesNothing) {
  TestCluster cluster({.settings = {{"initial.broker.registration.timeout.ms", "3000"}}});
  cluster.produce(cluster.create_topic("t", {{1, 2}}), {"a"});
  cluster.machine(1).crash();
  EXPECT_THAT(rejection_of(cluster, 1), HasSubstr("another broker with node.id=1 is running"));
}

TEST(MemberStart, ALateRegistrationOfAKilledProcessDoesNotEndTheStart) {
  TestCluster cluster({.brokers = 1});
  cluster.stop(1);
  cluster.run_for({10'000});
  std::optional<BrokerRegistrationRequest> late;
  bool is_held = true;
  cluster.links().intercept([&](Message& message) {
    if (!message.is_request<BrokerRegistrationRequest>()) {
      return is_held && late && message.from == NodeId{1} ? Fate::hold : Fate::deliver;
    }
    if (!late) late = message.decode_body<BrokerRegistrationRequest>();
    return Fate::deliver;
  });
  cluster.machine(1).start();
  cluster.wait_until([&] { return cluster.journal().count("registered with the controller") == 2; });
  late->incarnation_id = Uuid{1, 1};
  ASSERT_EQ(cluster.call<protocol::BrokerRegistrationResponse>(kControllerId, *late)->error_code, ErrorCode::NONE);
  is_held = false;
  cluster.wait_until([&] { return cluster.machine(1).has_become_ready(); });
  EXPECT_EQ(cluster.journal().count("registered with the controller"), 3U);
}

TEST(MemberStart, ALateRegistrationDoesNotEndTheStartAfterTheLogsHaveLoadedEither) {
  TestCluster cluster({.brokers = 1});
  const TopicPartition partition = cluster.create_topic("t", {{1}});
  cluster.stop(1);
  cluster.run_for({10'000});
  std::optional<BrokerRegistrationRequest> late;
  bool is_held = true;
  cluster.links().intercept([&](Message& message) {
    if (!late && message.is_request<BrokerRegistrationRequest>()) {
      late = message.decode_body<BrokerRegistrationRequest>();
    }
    return is_held && message.is_request<protocol::BrokerHeartbeatRequest>() ? Fate::hold : Fate::deliver;
  });
  cluster.machine(1).start();
  cluster.wait_until([&] {
    Broker* broker = cluster.machine(1).broker();
    return broker != nullptr && broker->partitions().find(partition) != nullptr;
  });
  late->incarnation_id = Uuid{1, 1};
  ASSERT_EQ(cluster.call<protocol::BrokerRegistrationResponse>(kControllerId, *late)->error_code, ErrorCode::NONE);
  cluster.run_for({100});
  is_held = false;
  cluster.wait_until([&] { return cluster.machine(1).has_become_ready(); });
  cluster.produce(partition, {"a"});
}

TEST(MemberStart, AnUnsupportedFeatureLevelChangesNothing) {
  TestCluster cluster({.brokers = 1});
  cluster.stop(1);
  cluster.run_for({10'000});
  cluster.links().intercept([](Message& message) {
    if (!message.is_request<BrokerRegistrationRequest>()) return Fate::deliver;
    auto request = message.decode_body<BrokerRegistrationRequest>();
    for (auto& feature : request.features) feature.max_supported_version = feature.min_supported_version;
    message.replace_body(request);
    return Fate::deliver;
  });
  EXPECT_THAT(rejection_of(cluster, 1), HasSubstr("UNSUPPORTED_VERSION"));
}

TEST(MemberStart, AnUnreachableControllerIsReportedSparinglyAndChangesNothing) {
  TestCluster cluster({.brokers = 1});
  cluster.stop(1);
  cluster.stop(kControllerId);
  EXPECT_THAT(rejection_of(cluster, 1), HasSubstr("controller:9093"));
  EXPECT_THAT(cluster.journal().count("cannot register yet"), testing::AllOf(testing::Ge(3U), testing::Le(7U)));
}

TEST(MemberStart, AStopEndsTheWaitForAController) {
  TestCluster cluster({.brokers = 1}, TestCluster::Start::none);
  cluster.machine(1).start();
  cluster.run_for({1'000});
  EXPECT_LT(elapsed_ms(cluster, [&] { cluster.stop(1); }), 100);
  EXPECT_THAT(contents_of(cluster.machine(1).disk()), testing::IsEmpty());
}

TEST(MemberStart, ARestartWaitsForNoHeartbeatInterval) {
  TestCluster cluster;
  const TopicPartition partition = cluster.create_topic("t", {{1, 2, 3}});
  cluster.produce(partition, {"a"});
  EXPECT_LT(elapsed_ms(cluster, [&] { cluster.stop(1); }), 200);
  EXPECT_EQ(cluster.leader(partition), 2);
  cluster.run_for({10'000});
  const auto rejoin = [&] {
    cluster.start(1);
    cluster.wait_until([&] { return cluster.isr(partition).size() == 3; });
  };
  EXPECT_LT(elapsed_ms(cluster, rejoin), 200);
}

TEST(MemberStart, OnlyACleanShutdownOfEveryDirectoryIsClaimed) {
  TestCluster cluster(kTwoDisks);
  const auto epochs = watch_registrations(cluster);
  const std::int64_t epoch = cluster.broker(1).broker_epoch();
  cluster.stop(1);
  cluster.start(1);
  EXPECT_EQ(epochs->back(), epoch);
  cluster.machine(1).crash(Crash::power_cut);
  cluster.start(1);
  EXPECT_EQ(epochs->back(), -1);
  cluster.stop(1);
  ASSERT_TRUE(cluster.machine(1).disk().remove_directory_tree("/data2"));
  cluster.start(1);
  EXPECT_EQ(epochs->back(), -1);
}

TEST(MemberStart, AStopBeforeTheLogsLoadKeepsTheShutdownClean) {
  TestCluster cluster({.brokers = 1});
  cluster.stop(1);
  const auto epochs = watch_registrations(cluster);
  const InterceptorId starve = cluster.links().intercept([&](Message& message) {
    const bool is_registered = cluster.machine(1).broker() != nullptr && cluster.broker(1).broker_epoch() >= 0;
    return is_registered && message.is_response_to<protocol::FetchRequest>() ? Fate::reset : Fate::deliver;
  });
  cluster.machine(1).start();
  cluster.wait_until([&] { return cluster.broker(1).broker_epoch() >= 0; });
  cluster.run_for({1'000});
  const std::int64_t epoch = cluster.broker(1).broker_epoch();
  EXPECT_TRUE(cluster.image()->brokers.at(NodeId{1}).fenced);
  cluster.stop(1);
  cluster.links().remove_interceptor(starve);
  cluster.start(1);
  EXPECT_EQ(epochs->back(), epoch);
}

TEST(MemberStart, AnOldCopyOfTheMetadataMakesNoLogStray) {
  TestCluster cluster({.brokers = 1});
  const TopicPartition partition = cluster.create_topic("t", {{1}});
  cluster.produce(partition, {"a"});
  cluster.stop(1);
  ASSERT_TRUE(cluster.machine(1).disk().remove_directory_tree("/data/__cluster_metadata-0"));
  cluster.start(1);
  EXPECT_THAT(cluster.consume(partition), ElementsAre("a"));
}

TEST(MemberStart, ASeparateMetadataDirectoryIsFormattedToo) {
  TestCluster cluster({.brokers = 1, .node_settings = {{1, {{"metadata.log.dir", "/meta"}}}}});
  const TopicPartition partition = cluster.create_topic("t", {{1}});
  cluster.produce(partition, {"a"});
  cluster.stop(1);
  const auto files = contents_of(cluster.machine(1).disk());
  EXPECT_TRUE(files.contains("/meta/meta.properties") && files.contains("/meta/__cluster_metadata-0"));
  EXPECT_FALSE(files.contains("/meta/.lock") || files.contains("/data/__cluster_metadata-0"));
  cluster.machine(1).config().cluster_id.reset();
  cluster.start(1);
  EXPECT_THAT(cluster.consume(partition), ElementsAre("a"));
}

TEST(MemberStart, MembersAndSingleNodesRejectEachOthersDirectories) {
  TestCluster cluster({.brokers = 1});
  cluster.stop(1);
  MemoryLogger logger;
  SeededRandom random(1);
  Config alone = cluster.machine(1).config();
  alone.is_cluster_member = false;
  const auto start_alone = [&] {
    return Broker::start({&cluster.machine(1).disk(), &cluster.scheduler(), &random, &logger}, alone);
  };
  const auto rejected = start_alone();
  ASSERT_FALSE(rejected);
  EXPECT_THAT(rejected.error().what, HasSubstr("node 1 cannot run it alone"));

  cluster.machine(1).wipe();
  ASSERT_TRUE(value_or_throw(start_alone())->shut_down());
  EXPECT_THAT(rejection_of(cluster, 1), HasSubstr("node 1 is the only controller of this metadata log"));
}

TEST(MemberSession, AFencedBrokerReturnsInTheSameEpoch) {
  TestCluster cluster;
  const std::int64_t epoch = cluster.broker(1).broker_epoch();
  cluster.machine(1).freeze();
  cluster.wait_until([&] { return cluster.image()->brokers.at(NodeId{1}).fenced; });
  cluster.machine(1).thaw();
  cluster.wait_until([&] { return !cluster.image()->brokers.at(NodeId{1}).fenced; });
  EXPECT_EQ(cluster.broker(1).broker_epoch(), epoch);
}

TEST(MemberSession, AnUnregisteredBrokerRegistersAgain) {
  TestCluster cluster;
  const TopicPartition partition = cluster.create_topic("t", {{1, 2}});
  const std::int64_t epoch = cluster.broker(1).broker_epoch();
  protocol::UnregisterBrokerRequest request;
  request.broker_id = 1;
  ASSERT_EQ(cluster.call<protocol::UnregisterBrokerResponse>(2, request)->error_code, ErrorCode::NONE);
  cluster.wait_until([&] { return cluster.broker(1).broker_epoch() > epoch; });
  cluster.produce(partition, {"a"});
  cluster.wait_until_in_sync(partition);
}

TEST(MemberSession, ABrokerStopsWhenAnotherHasTakenItsId) {
  TestCluster cluster({.brokers = 1});
  cluster.machine(1).freeze();
  cluster.run_for({15'000});
  BrokerRegistrationRequest other;
  other.broker_id = 1;
  other.cluster_id = *cluster.machine(1).config().cluster_id;
  other.incarnation_id = Uuid{1, 1};
  other.log_dirs = {Uuid{2, 2}};
  for (const auto& feature : metadata::supported_features()) {
    other.features.push_back({std::string(feature.name), feature.min, feature.max});
  }
  ASSERT_EQ(cluster.call<protocol::BrokerRegistrationResponse>(kControllerId, other)->error_code, ErrorCode::NONE);
  cluster.machine(1).thaw();
  EXPECT_THAT(wait_for_failure(cluster, 1), HasSubstr("another broker has registered with node.id=1"));
}

TEST(MemberSession, AHandOverWithoutAControllerGivesUpAndStillClosesCleanly) {
  TestCluster cluster;
  cluster.isolate(1);
  EXPECT_LT(elapsed_ms(cluster, [&] { cluster.stop(1); }), 5'100);
  EXPECT_EQ(cluster.journal().count("did not confirm the controlled shutdown"), 1U);
  EXPECT_TRUE(contents_of(cluster.machine(1).disk()).contains("/data/.kafka_cleanshutdown"));
}

TEST(MemberSession, AHandOverOutwaitsAFrozenBroker) {
  TestCluster cluster;
  cluster.create_topic("t", {{1, 2, 3}});
  cluster.machine(3).freeze();
  cluster.stop(1);
  EXPECT_EQ(cluster.journal().count("did not confirm the controlled shutdown"), 0U);
}

TEST(MemberSession, BrokersHandOutDistinctProducerIds) {
  TestCluster cluster;
  std::set<std::int64_t> ids;
  for (const int node : {1, 2, 1}) {
    protocol::InitProducerIdRequest request;
    request.transactional_id.reset();
    const auto response = cluster.call<protocol::InitProducerIdResponse>(node, request, 4);
    ASSERT_EQ(response->error_code, ErrorCode::NONE);
    ids.insert(response->producer_id);
  }
  EXPECT_THAT(ids, ElementsAre(0, 1, 1000));
}

TEST(MemberDirectories, APartitionWhoseLogIsBeingCreatedIsNoStorageError) {
  TestCluster cluster({.brokers = 1});
  std::vector<ErrorCode> errors;
  cluster.machine(1).disk_faults().before_each_call([&](io::FileCall call, const std::string& path) {
    if (call == io::FileCall::create && path.contains("t-0"))
      errors.push_back(cluster.broker(1).locator().locate("t", {0}).error);
  });
  cluster.create_topic("t", {{1}});
  cluster.machine(1).disk_faults().before_each_call(nullptr);
  EXPECT_THAT(errors,
              testing::AllOf(testing::Not(testing::IsEmpty()), testing::Each(ErrorCode::NOT_LEADER_OR_FOLLOWER)));
}

TEST(MemberDirectories, AFailedDirectoryCostsOnlyItsOwnLeaderships) {
  TestCluster cluster(kTwoDisks);
  const TopicPartition lost = create_topic_on_second_disk(cluster);
  cluster.produce(lost, {"a"});
  cluster.broker(1).logs().mark_offline("/data2", {Errc::io, "the disk has failed"});
  EXPECT_LT(elapsed_ms(cluster, [&] { cluster.wait_until([&] { return cluster.leader(lost) == 2; }); }), 100);
  cluster.run_for({60'000});
  EXPECT_EQ(cluster.leader({"t", PartitionId{1 - lost.partition.value}}), 1);
  EXPECT_THAT(cluster.consume(lost), ElementsAre("a"));
}

TEST(MemberDirectories, ALeaderThatCannotReportAFailureExits) {
  TestCluster cluster(kTwoDisks);
  create_topic_on_second_disk(cluster);
  cluster.isolate(1);
  cluster.broker(1).logs().mark_offline("/data2", {Errc::io, "the disk has failed"});
  EXPECT_THAT(wait_for_failure(cluster, 1), HasSubstr("log.dir.failure.timeout.ms"));
}

TEST(MemberDirectories, AReplacedDiskGetsANewIdAndIsRefilled) {
  TestCluster cluster(kTwoDisks);
  const TopicPartition partition = create_topic_on_second_disk(cluster);
  cluster.produce(partition, {"a"});
  const Uuid old_id = recorded_directory(cluster, partition);
  cluster.stop(1);
  ASSERT_TRUE(cluster.machine(1).disk().remove_directory_tree("/data2"));
  cluster.start(1);
  EXPECT_NE(recorded_directory(cluster, partition), old_id);
  EXPECT_EQ(recorded_directory(cluster, partition), directory_of(cluster, partition).id);
  cluster.wait_until_in_sync(partition);
  EXPECT_EQ(cluster.log_bytes(1, partition), cluster.log_bytes(2, partition));
}

TEST(MemberDirectories, ALogMovesOnlyAfterTheControllerKnows) {
  TestCluster cluster(kTwoDisks);
  const TopicPartition partition = create_topic_on_second_disk(cluster);
  cluster.produce(partition, {"a"});
  const Uuid source = recorded_directory(cluster, partition);
  bool is_holding = true;
  cluster.links().intercept([&](Message& message) {
    return is_holding && message.is_response_to<protocol::AssignReplicasToDirsRequest>() ? Fate::hold : Fate::deliver;
  });
  const auto is_recorded_truly = [&] {
    return recorded_directory(cluster, partition) == directory_of(cluster, partition).id;
  };
  move_log(cluster, partition, "/data");
  cluster.run_for({1'000});
  EXPECT_NE(recorded_directory(cluster, partition), source);
  EXPECT_EQ(directory_of(cluster, partition).id, source);

  // Cancelling the move corrects the record.
  move_log(cluster, partition, "/data2");
  cluster.run_for({1'000});
  is_holding = false;
  cluster.wait_until(is_recorded_truly);
  EXPECT_EQ(directory_of(cluster, partition).id, source);

  move_log(cluster, partition, "/data");
  cluster.wait_until([&] { return directory_of(cluster, partition).path == "/data"; });
  cluster.run_for({1'000});
  EXPECT_TRUE(is_recorded_truly());
  EXPECT_THAT(cluster.consume(partition), ElementsAre("a"));
}

TEST(MemberPreflight, WarnsAboutLaterAclsOnceAndRejectsOnlyItsOwnTieredReplicas) {
  TestCluster cluster;
  cluster.create_topic("ours", {{1}});
  cluster.create_topic("theirs", {{2}});
  MemoryLogger logger;
  preflight::ClusterWatch watch({&cluster.machine(1).disk(), nullptr, nullptr, &logger}, cluster.machine(1).config());
  const metadata::Image before = *cluster.image();
  ASSERT_TRUE(watch.check_first(before));

  metadata::Image after = before;
  after.acls[Uuid{1, 1}] = {};
  after.configs[{metadata::ResourceType::topic, "theirs"}]["remote.storage.enable"] = "true";
  EXPECT_TRUE(watch.check_change(before, after));
  EXPECT_TRUE(watch.check_change(after, after));
  EXPECT_THAT(logger.lines(), ElementsAre(HasSubstr("1 ACL")));

  after.configs[{metadata::ResourceType::topic, "ours"}]["remote.storage.enable"] = "true";
  const Result<void> rejected = watch.check_change(before, after);
  ASSERT_FALSE(rejected);
  EXPECT_THAT(rejected.error().what, HasSubstr("for 1 topic: ours"));
}

}  // namespace
}  // namespace cordwood::broker::simulation::member_test
