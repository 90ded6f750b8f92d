#include "broker/preflight/voter_log.h"

#include <gtest/gtest.h>

#include "base/clock.h"
#include "broker/metadata/log/metadata_batch.h"
#include "broker/metadata/log/metadata_log.h"
#include "broker/preflight/metadata_check.h"
#include "io/memory_file_system.h"

namespace cordwood::broker::preflight::voter_log_test {
namespace {

constexpr const char* kLog = "/data/__cluster_metadata-0";
constexpr Uuid kOurDirectory{7, 1};

std::vector<metadata::Voter> voters(std::initializer_list<std::uint16_t> ids) {
  std::vector<metadata::Voter> all;
  for (const std::uint16_t id : ids) all.push_back({.id = NodeId{id}, .directory_id = Uuid{7, id}});
  return all;
}

class VoterLog : public testing::Test {
 protected:
  VoterLog() { fs_.create_directories(kLog).value(); }

  void append(const metadata::ControlRecord& record) {
    const ByteVector batch = metadata::encode_batch(std::span(&record, 1), {end_, 1, clock_.now()});
    segment_.insert(segment_.end(), batch.begin(), batch.end());
    end_ = next(end_);
  }
  void write_snapshot(metadata::SnapshotId id, const std::vector<metadata::Voter>& quorum) {
    metadata::write_snapshot_file(fs_, io::join(kLog, metadata::snapshot_file_name(id)),
                                  {.kraft_version = 1, .voters = quorum}, id, clock_.now(), clock_.now())
        .value();
  }
  bool is_rejected(Uuid directory = kOurDirectory) {
    io::write_file_atomically(fs_, io::join(kLog, "00000000000000000000.log"), segment_).value();
    Findings findings;
    reject_voters_log(fs_, "/data", {"cluster", NodeId{1}, directory}, findings);
    return !findings.empty() && findings.front().rejects_start();
  }

  ManualClock clock_;
  io::MemFileSystem fs_{&clock_};
  ByteVector segment_;
  Offset end_{0};
};

TEST_F(VoterLog, TheLatestVotersOfADynamicQuorumCount) {
  EXPECT_FALSE(is_rejected());
  write_snapshot({}, voters({1, 2, 3}));
  EXPECT_TRUE(is_rejected());
  EXPECT_FALSE(is_rejected(Uuid{8, 8})) << "the voter has another disk";
  append(metadata::to_record(voters({2, 3})));
  EXPECT_FALSE(is_rejected());
  write_snapshot({Offset{5}, 1}, voters({1, 2}));
  EXPECT_TRUE(is_rejected());
}

TEST_F(VoterLog, AStaticQuorumIsInTheQuorumStateOrInTheLog) {
  metadata::write_quorum_state(fs_, kLog, {.version = 0, .voters = {NodeId{1}, NodeId{2}}}).value();
  EXPECT_TRUE(is_rejected());
  metadata::write_quorum_state(fs_, kLog, {.version = 0, .voters = {NodeId{2}}}).value();
  EXPECT_FALSE(is_rejected());
  metadata::LeaderChangeMessage change;
  change.voters.emplace_back().voter_id = 1;
  append(change);
  EXPECT_TRUE(is_rejected());
}

TEST_F(VoterLog, ACorruptLogIsStillTheVoters) {
  for (int i = 0; i < 3; ++i) append(metadata::to_record(voters({1, 2})));
  segment_.at(segment_.size() / 2) ^= std::byte{1};
  io::write_file_atomically(fs_, io::join(kLog, metadata::kQuorumStateFile), as_bytes("{")).value();
  EXPECT_TRUE(is_rejected());
}

TEST_F(VoterLog, ABrokersCopyMayNameItsNodeAsAVoter) {
  append(metadata::to_record(voters({1, 2})));
  for (const int version : {0, 1}) {
    metadata::write_quorum_state(fs_, kLog, {.version = version, .is_brokers_copy = true}).value();
    EXPECT_FALSE(is_rejected());
  }
}

TEST_F(VoterLog, ACopyStaysOneWithoutItsQuorumStateButNotOnceKafkaHasRunOnIt) {
  append(metadata::to_record(voters({1})));
  io::write_file_atomically(fs_, io::join(kLog, "applied-position"), as_bytes("")).value();
  io::write_file_atomically(fs_, io::join(kLog, metadata::kQuorumStateFile), as_bytes("")).value();
  EXPECT_FALSE(is_rejected());
  MemoryLogger logger;
  EXPECT_TRUE(is_observers_copy(metadata::load_metadata(fs_, "/data", logger).value(), NodeId{1}));
  metadata::write_quorum_state(fs_, kLog, {}).value();
  EXPECT_TRUE(is_rejected());
}

}  // namespace
}  // namespace cordwood::broker::preflight::voter_log_test
