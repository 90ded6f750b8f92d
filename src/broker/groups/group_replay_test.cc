// Appends records to __consumer_offsets as Kafka writes them, restarts the broker, and checks what clients get.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "broker/groups/consumer/records.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/record_codec.h"
#include "broker/groups/share/records.h"
#include "broker/groups/streams/records.h"
#include "broker/replication/partition.h"
#include "protocol/messages/consumer_group_heartbeat.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/find_coordinator.h"
#include "record/builder.h"
#include "record/control_record.h"

namespace cordwood::broker::groups::group_replay_test {
namespace {

using protocol::ErrorCode;
using record::ControlType;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;

class GroupReplayTest : public testing::Test {
 protected:
  GroupReplayTest() {
    broker_.create_topic("t");
    protocol::FindCoordinatorRequest find;
    find.coordinator_keys = {"g"};
    broker_.call<protocol::FindCoordinatorResponse>(find, 4);
  }

  void append(ByteVector batch) {
    const auto partition = broker_->partitions().find(kOffsetsTopic, PartitionId{0});
    ASSERT_EQ(partition->append(batch, storage::AppendOrigin::coordinator).code, ErrorCode::NONE);
  }

  void append(const EncodedRecord& encoded, const record::BatchOptions& options = {}) {
    record::BatchBuilder builder(options);
    builder.add(broker_.clock().now(), BytesView(encoded.key),
                encoded.value ? std::optional<BytesView>(*encoded.value) : std::nullopt);
    append(builder.build());
  }

  // A commit for t-0, or its tombstone.
  EncodedRecord offset_record(const std::string& group, std::optional<std::int64_t> offset) {
    OffsetRecord commit{group, {"t", PartitionId{0}}, std::nullopt};
    if (offset) {
      commit.value.emplace().offset = *offset;
      commit.value->commit_timestamp = broker_.clock().now().value;
    }
    return encode(commit, 3);
  }

  void commit(const std::string& group, std::int64_t offset) { append(offset_record(group, offset)); }

  void commit_in_transaction(std::int64_t producer, const std::string& group, std::int64_t offset) {
    record::BatchOptions options;
    options.producer_id = producer;
    options.producer_epoch = epoch_;
    options.base_sequence = 0;
    options.transactional = true;
    append(offset_record(group, offset), options);
  }

  void end_transaction(std::int64_t producer, ControlType type) {
    record::MarkerToWrite marker;
    marker.producer_id = ProducerId{producer};
    marker.producer_epoch = ProducerEpoch{epoch_};
    marker.type = type;
    marker.coordinator_epoch = 0;
    marker.timestamp = broker_.clock().now();
    append(record::make_marker_batch(marker));
  }

  static ByteVector foreign_key(std::int16_t type, std::string_view group) {
    ByteWriter key;
    key.i16(type);
    key.i16(static_cast<std::int16_t>(group.size()));
    key.text(group);
    return key.take();
  }
  void add_foreign(std::int16_t type, std::string_view group) { append({foreign_key(type, group), ByteVector(8)}); }
  void delete_foreign(std::int16_t type, std::string_view group) { append({foreign_key(type, group), std::nullopt}); }

  void add_consumer(const std::string& group, consumer::Change change) {
    const consumer::Record record{group, std::move(change)};
    append({consumer::encode_key(record), consumer::encode_value(record)});
  }
  void add_consumer_epoch(const std::string& group) {
    add_consumer(group, consumer::GroupEpochChange{consumer::GroupEpoch{.epoch = 5}});
  }
  // Member "m" has epoch 5.
  void add_consumer_member(const std::string& group, const std::string& topic) {
    consumer::Subscription subscription = consumer::blank_subscription();
    subscription.subscribed_topic_names = {topic};
    add_consumer(group, consumer::SubscriptionChange{"m", subscription});
    add_consumer(group, consumer::CurrentChange{"m", consumer::CurrentAssignment{.epoch = 5}});
  }

  template <class Record>
  void add_record(const Record& record) {
    append({encode_key(record), encode_value(record)});
  }
  void add_share_group(const std::string& group) {
    add_record(share::Record{group, share::GroupEpochChange{share::GroupEpoch{.epoch = 5}}});
  }
  void add_streams_group(const std::string& group) {
    add_record(streams::Record{group, streams::GroupEpochChange{streams::GroupEpoch{.epoch = 5}}});
  }
  void add_streams_member(const std::string& group) {
    add_record(streams::Record{group, streams::MetadataChange{"m", streams::blank_metadata()}});
    add_record(streams::Record{group, streams::CurrentChange{"m", streams::CurrentAssignment{.epoch = 5}}});
  }

  ErrorCode join_classic(const std::string& group) {
    protocol::JoinGroupRequest request;
    request.group_id = group;
    request.session_timeout_ms = 10'000;
    request.protocol_type = "consumer";
    request.protocols.emplace_back().name = "range";
    return broker_.call<protocol::JoinGroupResponse>(request, 5)->error_code;
  }

  ErrorCode commit_as(const std::string& group, const std::string& member, std::int32_t epoch) {
    protocol::OffsetCommitRequest request;
    request.group_id = group;
    request.member_id = member;
    request.generation_id_or_member_epoch = epoch;
    request.topics.emplace_back().name = "t";
    request.topics.back().partitions.emplace_back().committed_offset = 9;
    return broker_.call<protocol::OffsetCommitResponse>(request, 9)->topics.at(0).partitions.at(0).error_code;
  }

  // Returns "<id> <type>" for each group.
  std::vector<std::string> listed(std::vector<std::string> types = {}) {
    std::vector<std::string> groups;
    const auto response =
        broker_.call<protocol::ListGroupsResponse>(protocol::ListGroupsRequest{.types_filter = std::move(types)}, 5);
    for (const auto& group : response->groups) groups.push_back(group.group_id + " " + group.group_type);
    return groups;
  }

  std::int64_t committed(const std::string& group) {
    protocol::OffsetFetchRequest request;
    request.group_id = group;
    auto& topic = request.topics.emplace().emplace_back();
    topic.name = "t";
    topic.partition_indexes = {0};
    return broker_.call<protocol::OffsetFetchResponse>(request, 7)->topics.at(0).partitions.at(0).committed_offset;
  }

  ErrorCode delete_group(const std::string& group) {
    protocol::DeleteGroupsRequest request;
    request.groups_names = {group};
    return broker_.call<protocol::DeleteGroupsResponse>(request, 2)->results.at(0).error_code;
  }

  ErrorCode delete_offset(const std::string& group) {
    protocol::OffsetDeleteRequest request;
    request.group_id = group;
    request.topics.emplace_back().name = "t";
    request.topics.back().partitions.emplace_back().partition_index = 0;
    return broker_.call<protocol::OffsetDeleteResponse>(request, 0)->error_code;
  }

  void expire_after_retention() {
    broker_.clock().advance(DurationMs{8LL * 24 * 3600 * 1000});
    broker_->groups().expire();
  }

  Offset log_end() { return broker_->partitions().find(kOffsetsTopic, PartitionId{0})->log()->log_end_offset(); }

  std::vector<std::string> log_lines_with(std::string_view part) {
    std::vector<std::string> lines = broker_.logger().lines();
    std::erase_if(lines, [&](const std::string& line) { return !line.contains(part); });
    return lines;
  }

  TestBroker& broker() { return broker_; }
  void bump_producer_epoch() { ++epoch_; }

 private:
  TestBroker broker_;
  std::int16_t epoch_ = 0;
};

TEST_F(GroupReplayTest, MarkersDecideTheOffsetsOfTheirOwnProducer) {
  commit("aborted", 10);
  commit("mixed", 10);
  commit_in_transaction(1, "eos", 90);
  commit_in_transaction(2, "aborted", 90);
  commit_in_transaction(1, "mixed", 90);
  commit_in_transaction(3, "open", 90);
  end_transaction(1, ControlType::commit);
  end_transaction(2, ControlType::abort);
  end_transaction(2, ControlType::commit);
  broker().restart();
  EXPECT_EQ(committed("eos"), 90);
  EXPECT_EQ(committed("mixed"), 90);
  EXPECT_EQ(committed("aborted"), 10);
  EXPECT_EQ(committed("open"), -1);
}

TEST_F(GroupReplayTest, TheLaterRecordWinsWhateverTheOrderOfMarkers) {
  commit_in_transaction(1, "plain-later", 90);
  commit("plain-later", 10);
  commit_in_transaction(1, "two-producers", 70);
  commit_in_transaction(2, "two-producers", 20);
  commit_in_transaction(1, "deleted", 90);
  append(offset_record("deleted", std::nullopt));
  end_transaction(2, ControlType::commit);
  end_transaction(1, ControlType::commit);
  broker().restart();
  EXPECT_EQ(committed("plain-later"), 10);
  EXPECT_EQ(committed("two-producers"), 20);
  EXPECT_EQ(committed("deleted"), -1);
}

TEST_F(GroupReplayTest, ATransactionWithoutAMarkerIsNotCommittedByTheNextOne) {
  commit_in_transaction(1, "lost-marker", 90);
  bump_producer_epoch();
  commit_in_transaction(1, "next", 20);
  end_transaction(1, ControlType::commit);
  broker().restart();
  EXPECT_EQ(committed("lost-marker"), -1);
  EXPECT_EQ(committed("next"), 20);
}

TEST_F(GroupReplayTest, GroupsWithUndecidedOffsetsDoNotExpire) {
  commit("mixed", 10);
  commit_in_transaction(1, "mixed", 90);
  commit_in_transaction(1, "eos", 90);
  broker().restart();
  const Offset end = log_end();
  expire_after_retention();
  EXPECT_EQ(log_end(), end);
  EXPECT_EQ(committed("mixed"), 10);
  end_transaction(1, ControlType::commit);
  broker().restart();
  EXPECT_EQ(committed("mixed"), 90);
  EXPECT_EQ(committed("eos"), 90);
}

TEST_F(GroupReplayTest, DeletedUndecidedOffsetsDoNotComeBackWithTheCommit) {
  for (const char* group : {"group-deleted", "offset-deleted", "kept"}) commit_in_transaction(1, group, 90);
  broker().restart();
  EXPECT_EQ(delete_group("group-deleted"), ErrorCode::NONE);
  EXPECT_EQ(delete_offset("offset-deleted"), ErrorCode::NONE);
  end_transaction(1, ControlType::commit);
  commit_in_transaction(1, "topic-deleted", 90);
  broker().restart();
  EXPECT_EQ(committed("group-deleted"), -1);
  EXPECT_EQ(committed("offset-deleted"), -1);
  EXPECT_EQ(committed("kept"), 90);

  protocol::DeleteTopicsRequest request;
  request.topic_names = {"t"};
  request.timeout_ms = 30'000;
  broker().call<protocol::DeleteTopicsResponse>(request, 5);
  end_transaction(1, ControlType::commit);
  broker().restart();
  EXPECT_EQ(committed("topic-deleted"), -1);
}

TEST_F(GroupReplayTest, UnservedGroupsAreReportedOnceAndNeverTombstoned) {
  add_foreign(99, "new-type");
  append({encode(GroupRecordOf{"new-version", std::nullopt}, 3).key, to_vector(as_bytes("\x7f\x7f"))});
  const std::vector<std::string> with_offsets = {"new-type", "new-version"};
  for (const std::string& group : with_offsets) commit(group, 7);
  broker().restart();
  EXPECT_THAT(log_lines_with("groups of a type that"),
              ElementsAre(AllOf(testing::StartsWith("WARN"), HasSubstr(": new-type, new-version."))));
  const Offset end = log_end();
  expire_after_retention();
  for (const std::string& group : with_offsets) {
    EXPECT_EQ(delete_group(group), ErrorCode::NON_EMPTY_GROUP) << group;
    EXPECT_EQ(delete_offset(group), ErrorCode::NON_EMPTY_GROUP) << group;
    EXPECT_EQ(committed(group), 7) << group;
  }
  EXPECT_EQ(log_end(), end);
}

TEST_F(GroupReplayTest, AGroupIsProtectedUntilItsLastUnknownRecordIsDeleted) {
  for (const char* group : {"deleted", "kept"}) {
    add_foreign(98, group);
    add_foreign(99, group);
    commit(group, 7);
    delete_foreign(99, group);
  }
  delete_foreign(98, "deleted");
  broker().restart();
  expire_after_retention();
  EXPECT_EQ(committed("deleted"), -1);
  EXPECT_EQ(committed("kept"), 7);
}

TEST_F(GroupReplayTest, OnlyClassicConsumersMayTakeOverAndOnlyAnEmptyStreamsGroup) {
  add_streams_group("empty");
  commit("empty", 7);
  add_streams_group("running");
  add_streams_member("running");
  add_share_group("share");
  broker().restart();
  const Offset end = log_end();
  for (const std::string group : {"empty", "running", "share"}) {
    protocol::ConsumerGroupHeartbeatRequest request;
    request.group_id = group;
    request.member_id = "m";
    request.rebalance_timeout_ms = 10'000;
    request.subscribed_topic_names = {"t"};
    request.topic_partitions.emplace();
    EXPECT_EQ(broker().call<protocol::ConsumerGroupHeartbeatResponse>(request, 1)->error_message,
              "Group " + group + " is not a consumer group.");
    const protocol::DescribeGroupsRequest describe{.groups = {group}};
    EXPECT_EQ(broker().call<protocol::DescribeGroupsResponse>(describe, 6)->groups.at(0).error_message,
              "Group " + group + " is not a classic group.");
  }
  EXPECT_EQ(join_classic("share"), ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
  EXPECT_EQ(join_classic("running"), ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
  EXPECT_EQ(log_end(), end);
  EXPECT_EQ(join_classic("empty"), ErrorCode::MEMBER_ID_REQUIRED);
  broker().restart();
  EXPECT_THAT(listed(), ElementsAre("empty classic", "share share", "running streams"));
  EXPECT_THAT(listed({"Share"}), ElementsAre("share share"));
  EXPECT_EQ(committed("empty"), 7);
}

TEST_F(GroupReplayTest, AStreamsGroupHasOffsetsAndExpiresButAShareGroupDoesNeither) {
  add_streams_group("empty");
  add_streams_group("running");
  add_streams_member("running");
  add_share_group("share");
  broker().restart();
  EXPECT_EQ(commit_as("share", "", -1), ErrorCode::GROUP_ID_NOT_FOUND);
  EXPECT_EQ(delete_offset("share"), ErrorCode::GROUP_ID_NOT_FOUND);
  EXPECT_EQ(commit_as("running", "", -1), ErrorCode::UNKNOWN_MEMBER_ID);
  EXPECT_EQ(commit_as("running", "m", 6), ErrorCode::STALE_MEMBER_EPOCH);
  EXPECT_EQ(commit_as("running", "m", 5), ErrorCode::NONE);
  EXPECT_EQ(delete_group("running"), ErrorCode::NON_EMPTY_GROUP);
  EXPECT_EQ(commit_as("empty", "", -1), ErrorCode::NONE);
  EXPECT_EQ(committed("empty"), 9);
  expire_after_retention();
  EXPECT_EQ(committed("empty"), -1);
  EXPECT_THAT(listed(), AllOf(testing::Contains("share share"), testing::Not(testing::Contains("empty streams"))));
  EXPECT_EQ(delete_group("share"), ErrorCode::NONE);
  broker().restart();
  EXPECT_THAT(listed({"share"}), ElementsAre());
}

// Earlier releases wrote no tombstones for the streams group.
TEST_F(GroupReplayTest, AStreamsGroupThatAClassicOneReplacedIsDeletedWithIt) {
  add_streams_group("g");
  add_streams_member("g");
  append(encode(GroupRecordOf{"g", GroupMetadataValue{.protocol_type = "consumer", .generation = 3}}, 3));
  commit("g", 7);
  broker().restart();
  EXPECT_THAT(listed(), ElementsAre("g classic"));
  EXPECT_EQ(committed("g"), 7);
  const Offset end = log_end();
  EXPECT_EQ(delete_group("g"), ErrorCode::NONE);
  // The offset, the classic group, three keys of the streams member and three of its group.
  EXPECT_EQ((log_end() - end).value, 8);
  broker().restart();
  EXPECT_THAT(listed(), ElementsAre());
}

TEST_F(GroupReplayTest, TheLastTypeWinsWhenCompactionHasRemovedTheTombstones) {
  const auto add_classic = [&](const std::string& id) {
    append(encode(GroupRecordOf{id, GroupMetadataValue{.protocol_type = "consumer", .generation = 3}}, 3));
  };
  commit("offsets-first", 7);
  add_consumer_epoch("offsets-first");
  add_classic("upgraded");
  add_consumer_member("upgraded", "t");
  add_consumer_epoch("downgraded");
  add_consumer_member("downgraded", "t");
  add_classic("downgraded");
  add_consumer("only-tombstones", consumer::SubscriptionChange{"m", std::nullopt});
  add_consumer("only-tombstones", consumer::GroupEpochChange{});
  add_consumer_epoch("orphaned");
  commit("orphaned", 8);
  add_consumer("orphaned", consumer::GroupEpochChange{});
  broker().restart();
  EXPECT_THAT(listed(),
              ElementsAre("downgraded classic", "orphaned classic", "offsets-first consumer", "upgraded consumer"));
  EXPECT_THAT(listed({"Consumer"}), ElementsAre("offsets-first consumer", "upgraded consumer"));
  EXPECT_EQ(committed("offsets-first"), 7);
  EXPECT_EQ(committed("orphaned"), 8);
  const auto described =
      broker().call<protocol::DescribeGroupsResponse>(protocol::DescribeGroupsRequest{.groups = {"upgraded"}}, 6);
  EXPECT_EQ(described->groups.at(0).error_message, "Group upgraded is not a classic group.");
}

TEST_F(GroupReplayTest, ConsumerGroupsKeepOnlyTheOffsetsThatTheySubscribeTo) {
  for (const char* group : {"empty", "deleted", "subscribed", "elsewhere"}) {
    add_consumer_epoch(group);
    commit(group, 7);
  }
  add_consumer_member("subscribed", "t");
  add_consumer_member("elsewhere", "other");
  broker().restart();
  EXPECT_EQ(delete_group("subscribed"), ErrorCode::NON_EMPTY_GROUP);
  EXPECT_EQ(delete_group("deleted"), ErrorCode::NONE);
  EXPECT_EQ(delete_offset("subscribed"), ErrorCode::NONE) << "the partition has the error";
  EXPECT_EQ(committed("subscribed"), 7);
  // Old commits let the offsets expire while the sessions of the members last.
  for (const char* group : {"empty", "subscribed", "elsewhere"}) {
    append(
        encode(OffsetRecord{group, {"t", PartitionId{0}}, OffsetCommitValue{.offset = 7, .commit_timestamp = 1}}, 3));
  }
  broker().restart();
  broker()->groups().expire();
  for (int run = 0; run < 2; ++run) {
    EXPECT_THAT(listed(), ElementsAre("elsewhere consumer", "subscribed consumer"));
    EXPECT_EQ(committed("subscribed"), 7);
    for (const char* group : {"empty", "deleted", "elsewhere"}) EXPECT_EQ(committed(group), -1) << group;
    broker().restart();
  }
}

TEST_F(GroupReplayTest, AConsumerGroupChecksWhoCommitsAndFetches) {
  add_consumer_epoch("g");
  add_consumer_member("g", "t");
  broker().restart();
  const auto commit_as = [&](const char* member, std::int32_t epoch) {
    protocol::OffsetCommitRequest request{.group_id = "g", .generation_id_or_member_epoch = epoch, .member_id = member};
    request.topics.emplace_back().name = "t";
    request.topics.back().partitions.emplace_back().committed_offset = epoch;
    return broker().call<protocol::OffsetCommitResponse>(request, 9)->topics.at(0).partitions.at(0).error_code;
  };
  const auto fetch_as = [&](const char* member, std::int32_t epoch) {
    protocol::OffsetFetchRequest request;
    request.groups.push_back({.group_id = "g", .member_id = member, .member_epoch = epoch});
    return broker().call<protocol::OffsetFetchResponse>(request, 9)->groups.at(0).error_code;
  };
  EXPECT_EQ(commit_as("m", 5), ErrorCode::NONE);
  EXPECT_EQ(commit_as("m", 4), ErrorCode::STALE_MEMBER_EPOCH) << "the partition is not assigned to it";
  EXPECT_EQ(commit_as("other", 5), ErrorCode::UNKNOWN_MEMBER_ID);
  EXPECT_EQ(fetch_as("m", 5), ErrorCode::NONE);
  EXPECT_EQ(fetch_as("m", 4), ErrorCode::STALE_MEMBER_EPOCH);
  EXPECT_EQ(committed("g"), 5);
  EXPECT_THAT(listed(), ElementsAre("g consumer"));
}

}  // namespace
}  // namespace cordwood::broker::groups::group_replay_test
