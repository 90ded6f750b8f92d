#include <deque>
#include <map>
#include <utility>

#include "late_marker_filter.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/txn_offset_commit.h"
#include "workload.h"

namespace cordwood::broker::simulation::randomized {
namespace {

constexpr std::int32_t kTransactionTimeoutMs = 2'500;

// A transaction is a list of steps. Each step sends one request, and is repeated after a retriable error.
class TransactionalProducer final : public Actor {
 public:
  TransactionalProducer(World& world, std::string name, TransactionVersion version)
      : Actor(world, std::move(name)), is_v2_(version == TransactionVersion::v2) {}

  // A new epoch, which aborts any open transaction.
  void start() override {
    steps_ = {[this] { init_producer_id(); }, [this] { begin(); }};
    run_step();
  }

 private:
  void run_step() {
    const std::function<void()> step = steps_.front();
    step();
  }

  template <class Response, class Request>
  void request(const TopicPartition& leader_of, const Request& message, std::int16_t version,
               std::function<ErrorCode(const Response&)> handle) {
    const NodeId node = leader(leader_of);
    const bool is_stale = world_.is_stale(node, leader_of);
    send<Response>(node, message, version, [this, is_stale, handle = std::move(handle)](const Response* response) {
      if (response == nullptr) has_lost_request_ = true;
      const ErrorCode error = response == nullptr ? ErrorCode::NETWORK_EXCEPTION : handle(*response);
      // A replaced leader lacks the batches and producer ids that its successor has acknowledged.
      const bool is_outdated = is_stale && (error == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER ||
                                            error == ErrorCode::INVALID_PRODUCER_ID_MAPPING);
      completed(Request::kName, is_outdated ? ErrorCode::NOT_LEADER_OR_FOLLOWER : error);
    });
  }

  void completed(const char* request_name, ErrorCode error) {
    switch (error) {
      case ErrorCode::NONE:
        steps_.pop_front();
        return run_step();
      // The coordinator has aborted the transaction after its timeout, or after a delayed InitProducerId.
      case ErrorCode::PRODUCER_FENCED:
      case ErrorCode::INVALID_PRODUCER_EPOCH:
      case ErrorCode::INVALID_TXN_STATE:
      case ErrorCode::TRANSACTION_ABORTABLE:
        ++world_.coverage["fenced producers"];
        return retry(error, [this] { start(); });
      default:
        expect_retriable(error, request_name);
        retry(error, [this] { run_step(); });
    }
  }

  void init_producer_id() {
    const protocol::InitProducerIdRequest message{.transactional_id = name(),
                                                  .transaction_timeout_ms = kTransactionTimeoutMs};
    request<protocol::InitProducerIdResponse>(world_.transactions, message, is_v2_ ? 5 : 4,
                                              [this](const auto& response) {
                                                if (response.error_code == ErrorCode::NONE)
                                                  set_epoch(response.producer_id, response.producer_epoch);
                                                return response.error_code;
                                              });
  }

  void set_epoch(std::int64_t producer_id, std::int16_t epoch) {
    producer_id_ = producer_id;
    epoch_ = epoch;
    sequences_.clear();
    has_lost_request_ = false;
  }

  void begin() {
    // In version 1, a delayed request of one transaction is valid in the next, and only a new epoch keeps it out.
    if (!is_v2_ && has_lost_request_) return start();
    transaction_ = world_.history.add_transaction(name());
    steps_.clear();
    if (!is_v2_) steps_.emplace_back([this] { add_partitions(); });
    for (const TopicPartition& partition : world_.data) plan_write(partition);
    if (world_.one_in(4)) plan_write(world_.any_of(world_.data));
    if (world_.one_in(2)) {
      if (!is_v2_) steps_.emplace_back([this] { add_offsets(); });
      steps_.emplace_back([this] { commit_offset(); });
    }
    steps_.emplace_back([this] { keep_open(); });
    if (!is_finishing_ && world_.one_in(8)) {
      steps_.emplace_back([this] { start(); });
    } else {
      steps_.emplace_back([this, commits = is_finishing_ || !world_.one_in(3)] { end(commits); });
      steps_.emplace_back([this] { pause_or_stop(300, [this] { begin(); }); });
    }
    run_step();
  }

  void add_partitions() {
    protocol::AddPartitionsToTxnRequest message;
    message.v3_and_below_transactional_id = name();
    message.v3_and_below_producer_id = producer_id_;
    message.v3_and_below_producer_epoch = epoch_;
    auto& topic = message.v3_and_below_topics.emplace_back();
    topic.name = world_.data[0].topic;
    for (const TopicPartition& partition : world_.data) topic.partitions.push_back(partition.partition.value);
    request<protocol::AddPartitionsToTxnResponse>(world_.transactions, message, 3, [this](const auto& response) {
      const auto& result = response.results_by_topic_v3_and_below.at(0).results_by_partition.at(0);
      if (result.partition_error_code == ErrorCode::NONE) late_markers_.transaction_began(producer_id_, epoch_);
      return result.partition_error_code;
    });
  }

  void plan_write(const TopicPartition& partition) {
    std::int32_t& sequence = sequences_[partition];
    Batch batch = new_batch(
        {.partition = partition, .transaction = transaction_},
        {.producer_id = producer_id_, .producer_epoch = epoch_, .base_sequence = sequence, .transactional = true});
    sequence += batch.records;
    steps_.emplace_back([this, partition, batch = std::move(batch)] {
      protocol::ProduceRequest message = produce_request(partition, batch.bytes, Acks::all, kProduceTimeout);
      message.transactional_id = name();
      request<protocol::ProduceResponse>(partition, message, is_v2_ ? 12 : 11,
                                         [this, write = batch.write, records = batch.records](const auto& response) {
                                           const auto& result = response.responses.at(0).partition_responses.at(0);
                                           if (result.error_code == ErrorCode::NONE)
                                             world_.history.acknowledged(write, {result.base_offset}, records);
                                           return result.error_code;
                                         });
    });
  }

  void add_offsets() {
    const protocol::AddOffsetsToTxnRequest message{
        .transactional_id = name(), .producer_id = producer_id_, .producer_epoch = epoch_, .group_id = name()};
    request<protocol::AddOffsetsToTxnResponse>(world_.transactions, message, 3,
                                               [](const auto& response) { return response.error_code; });
  }

  void commit_offset() {
    world_.history.transaction(transaction_).commits_offset = true;
    protocol::TxnOffsetCommitRequest message{
        .transactional_id = name(), .group_id = name(), .producer_id = producer_id_, .producer_epoch = epoch_};
    auto& topic = message.topics.emplace_back();
    topic.name = world_.data[0].topic;
    topic.partitions.emplace_back().committed_offset = static_cast<std::int64_t>(transaction_);
    request<protocol::TxnOffsetCommitResponse>(world_.offsets, message, is_v2_ ? 5 : 4, [](const auto& response) {
      return response.topics.at(0).partitions.at(0).error_code;
    });
  }

  // Readers and faults get a chance to meet the open transaction.
  void keep_open() {
    world_.after(is_finishing_ ? 0 : world_.between(0, 500), [this] { completed("", ErrorCode::NONE); });
  }

  void end(bool commits) {
    world_.history.transaction(transaction_).is_commit_requested = commits;
    const protocol::EndTxnRequest message{
        .transactional_id = name(), .producer_id = producer_id_, .producer_epoch = epoch_, .committed = commits};
    request<protocol::EndTxnResponse>(world_.transactions, message, is_v2_ ? 5 : 4,
                                      [this, commits](const auto& response) {
                                        if (response.error_code != ErrorCode::NONE) return response.error_code;
                                        world_.history.transaction(transaction_).is_commit_acknowledged = commits;
                                        if (is_v2_) set_epoch(response.producer_id, response.producer_epoch);
                                        return ErrorCode::NONE;
                                      });
  }

  bool is_v2_;
  std::deque<std::function<void()>> steps_;
  std::int64_t producer_id_ = -1;
  std::int16_t epoch_ = -1;
  std::map<TopicPartition, std::int32_t> sequences_;
  bool has_lost_request_ = false;  // in this epoch; it may still arrive
  TransactionId transaction_ = 0;
  LateMarkerFilter late_markers_{world_};  // idle in version 2
};

}  // namespace

std::unique_ptr<Actor> transactional_producer(World& world, std::string name, TransactionVersion version) {
  return std::make_unique<TransactionalProducer>(world, std::move(name), version);
}

}  // namespace cordwood::broker::simulation::randomized
