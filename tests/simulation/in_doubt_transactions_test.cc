// Transactions that stay open because a partition, or the coordinator's log, has lost its end.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "broker/handlers/transactional_requests_testing.h"
#include "cluster_testing.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/elect_leaders.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/list_transactions.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/txn_offset_commit.h"

namespace cordwood::broker::simulation::in_doubt_transactions_test {
namespace {

using namespace protocol;
namespace txn = transactional_testing;
using txn::End;
using Values = std::vector<std::string>;

enum class Loss { single_node_power_cut, cluster_power_cut, unclean_election };

constexpr DurationMs kTimeout{60'000};
constexpr const char* kUnknownOutcome = "no coordinator can prove its outcome";

// The second parameter is true for transaction version 2. In a cluster, the coordinator has brokers of its own.
class InDoubtTest : public testing::TestWithParam<std::tuple<Loss, bool>> {
 protected:
  static Loss loss() { return std::get<0>(GetParam()); }
  static bool bumps_epoch() { return std::get<1>(GetParam()); }
  static bool is_single_node() { return loss() == Loss::single_node_power_cut; }

  TopicPartition create(const std::string& topic, int leader) {
    return cluster_.create_topic(topic, is_single_node() ? Assignment{{1}} : Assignment{{leader, leader + 1}});
  }

  // Runs `writes`, and makes `partition` lose what it got meanwhile.
  void lose(const TopicPartition& partition, const std::function<void()>& writes) {
    if (loss() == Loss::unclean_election) {
      lose_in_election(partition, writes);
    } else {
      lose_in_power_cut(partition, writes);
    }
    for (const TopicPartition& each : {orders_, other_, offsets_, states_}) {
      cluster_.wait_until([&] { return cluster_.leader(each) != kNoLeader; });
    }
    cluster_.wait_for_metadata();
  }
  void lose_in_election(const TopicPartition& partition, const std::function<void()>& writes) {
    const int leader = cluster_.leader(partition);
    cluster_.stop(leader + 1);
    writes();
    cluster_.stop(leader);
    cluster_.start(leader + 1);
    const ElectLeadersRequest request{.election_type = 1, .topic_partitions = {{{partition.topic, {0}}}}};
    cluster_.call<ElectLeadersResponse>(leader + 1, request);
    cluster_.start(leader);
  }
  void lose_in_power_cut(const TopicPartition& partition, const std::function<void()>& writes) {
    const ByteCount kept = cluster_.log(cluster_.leader(partition), partition).size();
    const std::vector<NodeId> replicas = cluster_.state(partition).replicas;
    writes();
    for (const NodeId node : cluster_.simulation().brokers()) cluster_.machine(node.value).crash();
    const std::string path = fmt::format("/data/{}/{:020}.log", partition.to_string(), 0);
    for (const NodeId node : replicas) {
      cluster_.machine(node.value).disk().open(path, io::OpenMode::read_write).value()->truncate({kept.value}).value();
    }
    cluster_.simulation().start_all().value();
  }

  void retry(const std::function<ErrorCode()>& request) {
    ErrorCode error = request();
    for (int i = 0; i < 100 && (is_retriable(error) || error == ErrorCode::CONCURRENT_TRANSACTIONS); ++i) {
      cluster_.run_for({100});
      error = request();
    }
    ASSERT_EQ(error, ErrorCode::NONE);
  }
  void init() {
    retry([&] {
      const auto response =
          cluster_.call<InitProducerIdResponse>(cluster_.leader(states_), txn::init_request("id", kTimeout), 4);
      producer_ = {"id", response->producer_id, response->producer_epoch};
      return response->error_code;
    });
    sequences_.clear();
  }
  void add(const TopicPartition& partition) {
    if (bumps_epoch()) return;
    retry([&] {
      const auto response = cluster_.call<AddPartitionsToTxnResponse>(
          cluster_.leader(states_), txn::add_partition_request(producer_, partition), 3);
      return response->results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code;
    });
  }
  ErrorCode send(const TopicPartition& partition, const std::string& value) {
    const std::vector<std::pair<TopicPartition, ByteVector>> batches = {
        {partition, txn::one_record_batch(producer_, sequences_[partition], cluster_.scheduler().now(), "", value)}};
    ProduceRequest request = txn::produce_request(producer_, batches);
    request.timeout_ms = 30'000;
    const ErrorCode error =
        error_of(cluster_.send<ProduceResponse>(cluster_.leader(partition), request, bumps_epoch() ? 12 : 10));
    if (error == ErrorCode::NONE) ++sequences_[partition];
    return error;
  }
  void write(const TopicPartition& partition, const std::string& value) {
    add(partition);
    retry([&] { return send(partition, value); });
  }
  void commit_offset(std::int64_t offset) {
    if (!bumps_epoch()) {
      const AddOffsetsToTxnRequest add{"id", producer_.producer_id, producer_.epoch, "g"};
      retry([&] { return cluster_.call<AddOffsetsToTxnResponse>(cluster_.leader(states_), add, 3)->error_code; });
    }
    TxnOffsetCommitRequest request{"id", "g", producer_.producer_id, producer_.epoch};
    request.topics.push_back({.name = "orders", .partitions = {{.partition_index = 0, .committed_offset = offset}}});
    retry([&] {
      const auto response =
          cluster_.call<TxnOffsetCommitResponse>(cluster_.leader(offsets_), request, bumps_epoch() ? 5 : 3);
      return response->topics.at(0).partitions.at(0).error_code;
    });
  }
  void end(End how) {
    retry([&] {
      const auto response = cluster_.call<EndTxnResponse>(cluster_.leader(states_), txn::end_request(producer_, how),
                                                          bumps_epoch() ? 5 : 3);
      if (response->error_code == ErrorCode::NONE && bumps_epoch()) {
        producer_.epoch = response->producer_epoch;
        sequences_.clear();
      }
      return response->error_code;
    });
    cluster_.run_for({100});
  }

  void wait_until_stable(const TopicPartition& partition) {
    cluster_.wait_until([&] {
      const int leader = cluster_.leader(partition);
      const auto replica = leader == kNoLeader ? nullptr : cluster_.replica(leader, partition);
      return replica && replica->log()->last_stable_offset() == replica->log()->log_end_offset();
    });
    cluster_.run_for({100});
  }
  Values committed() {
    wait_until_stable(orders_);
    return cluster_.consume(orders_, Isolation::read_committed);
  }
  std::int64_t committed_offset() {
    wait_until_stable(offsets_);
    const OffsetFetchRequest request{.group_id = "g", .topics = {{{"orders", {0}}}}, .require_stable = true};
    return cluster_.call<OffsetFetchResponse>(cluster_.leader(offsets_), request, 7)
        ->topics.at(0)
        .partitions.at(0)
        .committed_offset;
  }
  std::size_t reports(const std::string& text = "has no marker") { return cluster_.journal().count(text); }

  void hold(const std::function<bool(const Message&)>& matches) {
    cluster_.links().intercept(
        [this, matches](const Message& message) { return is_held_ && matches(message) ? Fate::hold : Fate::deliver; });
  }
  // As a broker does for a principal that may not describe them.
  void hide_transactional_ids() {
    cluster_.links().intercept([](Message& message) {
      if (message.is_response_to<ListTransactionsRequest>()) message.replace_body(ListTransactionsResponse());
      return Fate::deliver;
    });
  }

  bool is_held_ = true;
  TestCluster cluster_{{.brokers = is_single_node() ? 1 : 4, .is_single_node = is_single_node()}};
  const TopicPartition orders_ = create("orders", 1);
  const TopicPartition other_ = create("other", 1);
  const TopicPartition offsets_ = create("__consumer_offsets", 1);
  const TopicPartition states_ = create("__transaction_state", 3);
  txn::Identity producer_;
  std::map<TopicPartition, std::int32_t> sequences_;
};

std::string name_of_case(const testing::TestParamInfo<InDoubtTest::ParamType>& info) {
  constexpr std::array kLosses = {"SingleNode", "ClusterPowerCut", "UncleanElection"};
  const auto [loss, bumps_epoch] = info.param;
  return std::string(kLosses.at(static_cast<std::size_t>(loss))) + (bumps_epoch ? "Version2" : "BeforeKip890");
}

INSTANTIATE_TEST_SUITE_P(Losses, InDoubtTest,
                         testing::Combine(testing::Values(Loss::single_node_power_cut, Loss::cluster_power_cut,
                                                          Loss::unclean_election),
                                          testing::Bool()),
                         name_of_case);

TEST_P(InDoubtTest, ALostCommitIsRepeatedIfTheCoordinatorsLogProvesIt) {
  init();
  write(orders_, "a");
  lose(orders_, [&] {
    end(End::commit);
    write(other_, "later");
    end(End::abort);
  });
  EXPECT_EQ(committed(), bumps_epoch() ? Values{"a"} : Values{});
  EXPECT_EQ(reports(bumps_epoch() ? "Committing it" : kUnknownOutcome), 1U);
  EXPECT_EQ(reports("(epoch 0) at offsets 0 to 0 has no marker"), 1U);
}

TEST_P(InDoubtTest, ALostAbortIsNotTakenForALaterCommit) {
  init();
  write(orders_, "aborted");
  lose(orders_, [&] {
    end(End::abort);
    write(other_, "later");
    end(End::commit);
  });
  EXPECT_EQ(committed(), Values{});
  write(orders_, "next");
  end(End::commit);
  EXPECT_EQ(committed(), Values{"next"});
}

TEST_P(InDoubtTest, PendingOffsetsEndInTheSameWay) {
  init();
  commit_offset(5);
  end(End::commit);
  commit_offset(6);
  lose(offsets_, [&] { end(End::commit); });
  EXPECT_EQ(committed_offset(), bumps_epoch() ? 6 : 5);
  commit_offset(7);
  end(End::commit);
  EXPECT_EQ(committed_offset(), 7);
}

TEST_P(InDoubtTest, ATransactionOfAForgottenProducerIsAborted) {
  lose(states_, [&] {
    init();
    write(orders_, "a");
  });
  EXPECT_EQ(committed(), Values{});
  EXPECT_EQ(reports(kUnknownOutcome), 1U);
}

TEST_P(InDoubtTest, ATransactionWhoseStartIsForgottenDoesNotGetThePreviousOutcome) {
  init();
  write(orders_, "a");
  end(End::commit);
  lose(states_, [&] { write(orders_, "never committed"); });
  EXPECT_EQ(committed(), Values{"a"});
  EXPECT_EQ(reports(kUnknownOutcome), 1U);
}

TEST_P(InDoubtTest, AForgottenPartitionSharesTheOutcomeOfItsEpoch) {
  init();
  write(other_, "known");
  lose(states_, [&] { write(orders_, "a"); });
  cluster_.run_for({3'000});
  end(End::commit);
  EXPECT_EQ(committed(), bumps_epoch() ? Values{"a"} : Values{});
  EXPECT_EQ(reports(), 1U);
}

TEST_P(InDoubtTest, AnOngoingTransactionGoesOnEvenIfNoBrokerListsIt) {
  hide_transactional_ids();
  init();
  write(orders_, "a");
  lose(orders_, [] {});
  cluster_.run_for({10'000});
  write(orders_, "b");
  end(End::commit);
  EXPECT_EQ(committed(), (Values{"a", "b"}));
  EXPECT_EQ(reports(), 0U);
}

class InDoubtOnASingleNodeTest : public InDoubtTest {};
INSTANTIATE_TEST_SUITE_P(Losses, InDoubtOnASingleNodeTest,
                         testing::Values(std::tuple(Loss::single_node_power_cut, false)), name_of_case);

TEST_P(InDoubtOnASingleNodeTest, TheNextTransactionOfTheSameEpochWaits) {
  init();
  lose(states_, [&] { write(orders_, "never committed"); });
  write(orders_, "next");
  end(End::commit);
  EXPECT_EQ(committed(), Values{"next"});
}

TEST_P(InDoubtOnASingleNodeTest, AnAbortThatKeepsTheEpochIsFlushed) {
  init();
  write(orders_, "aborted");
  commit_offset(5);
  Values synced;
  cluster_.machine(1).disk_faults().before_each_call([&](io::FileCall call, const std::string& path) {
    if (call == io::FileCall::sync && path.ends_with(".log")) synced.push_back(path);
  });
  end(End::abort);
  cluster_.machine(1).disk_faults().before_each_call(nullptr);
  for (const TopicPartition& each : {states_, orders_, offsets_}) {
    EXPECT_TRUE(std::ranges::any_of(synced, [&](const auto& path) { return path.contains(each.to_string()); }))
        << each.topic;
  }
}

class InDoubtInAClusterTest : public InDoubtTest {};
INSTANTIATE_TEST_SUITE_P(Losses, InDoubtInAClusterTest,
                         testing::Combine(testing::Values(Loss::unclean_election), testing::Bool()), name_of_case);

TEST_P(InDoubtInAClusterTest, NeitherRecordsNorTheCommitOfALaterEpochOvertakeTheCheck) {
  hold(&Message::is_request<ListTransactionsRequest>);
  init();
  write(orders_, "aborted");
  lose(orders_, [&] {
    end(End::abort);
    if (!bumps_epoch()) init();
  });
  add(orders_);
  EXPECT_EQ(send(orders_, "next"), ErrorCode::NOT_ENOUGH_REPLICAS);
  end(End::commit);
  cluster_.run_for({2'000});
  EXPECT_EQ(cluster_.log(2, orders_).log_end_offset(), Offset{1});
  is_held_ = false;
  write(orders_, "next");
  end(End::commit);
  EXPECT_EQ(committed(), Values{"next"});
}

TEST_P(InDoubtInAClusterTest, AFailoverDuringACommitReadsNoLog) {
  hold(&Message::is_request<WriteTxnMarkersRequest>);
  const std::uint64_t reads = cluster_.broker(3).requests_of(ListOffsetsRequest::kApiKey);
  init();
  write(orders_, "a");
  end(End::commit);
  cluster_.stop(1);
  cluster_.run_for({10'000});
  is_held_ = false;
  EXPECT_EQ(committed(), Values{"a"});
  EXPECT_EQ(reports(), 0U);
  EXPECT_EQ(cluster_.broker(3).requests_of(ListOffsetsRequest::kApiKey), reads);
}

TEST_P(InDoubtInAClusterTest, NothingIsAbortedWhileTheCoordinatorIsOffline) {
  init();
  write(orders_, "a");
  for (const int node : {4, 3, 1}) cluster_.stop(node);
  cluster_.run_for({20'000});
  cluster_.start(3);
  cluster_.wait_until([&] { return cluster_.leader(states_) == 3; });
  end(End::commit);
  EXPECT_EQ(committed(), Values{"a"});
}

TEST_P(InDoubtInAClusterTest, ACommitWhoseRequestLacksTheTransactionVersionTakesEffect) {
  cluster_.links().intercept([](Message& message) {
    if (!message.is_request<WriteTxnMarkersRequest>()) return Fate::deliver;
    auto request = message.decode_body<WriteTxnMarkersRequest>();
    request.markers.at(0).transaction_version = 0;
    message.replace_body(request);
    return Fate::deliver;
  });
  init();
  write(orders_, "a");
  cluster_.stop(1);
  end(End::commit);
  cluster_.run_for({1'000});
  write(orders_, "b");
  end(End::commit);
  EXPECT_EQ(committed(), (Values{"a", "b"}));
}

TEST_P(InDoubtInAClusterTest, ABrokerWithoutPermissionWarnsAndAbortsNothing) {
  init();
  write(orders_, "a");
  hide_transactional_ids();
  cluster_.links().intercept([](Message& message) {
    if (!message.is_response_to<ListOffsetsRequest>()) return Fate::deliver;
    auto response = message.decode_body<ListOffsetsResponse>();
    response.topics.at(0).partitions.at(0).error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    message.replace_body(response);
    return Fate::deliver;
  });
  cluster_.stop(1);
  cluster_.run_for({10'000});
  EXPECT_EQ(reports("may not read __transaction_state"), 1U);
  end(End::commit);
  EXPECT_EQ(committed(), Values{"a"});
}

}  // namespace
}  // namespace cordwood::broker::simulation::in_doubt_transactions_test
