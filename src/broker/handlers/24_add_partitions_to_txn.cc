// AddPartitionsToTxn (key 24), versions 0-5: v2 PRODUCER_FENCED, v3 flexible.
//
// Up to v3 a client adds partitions to its own transaction. From v4 on the leader of a partition adds or verifies
// partitions for many transactions at once (KIP-890). The partitions of one transaction are added together or not at
// all.
#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/topic_name.h"
#include "broker/transactions/coordinator.h"
#include "protocol/messages/add_partitions_to_txn.h"

namespace cordwood::broker {
namespace {

using protocol::AddPartitionsToTxnRequest;
using protocol::AddPartitionsToTxnResponse;
using protocol::ErrorCode;

constexpr std::int16_t kFirstAddPartitionsVersionForBrokers = 4;

// The two forms of the request and the response have the same fields in different types, so the functions below take
// the topics as template parameters. The results double as the list of partitions to work on.

template <class ResultTopic, class RequestTopic>
std::vector<ResultTopic> results_for(std::vector<RequestTopic> topics) {
  std::vector<ResultTopic> results(topics.size());
  for (std::size_t i = 0; i < topics.size(); ++i) {
    results[i].name = std::move(topics[i].name);
    for (const std::int32_t index : topics[i].partitions) {
      results[i].results_by_partition.emplace_back().partition_index = index;
    }
  }
  return results;
}

template <class ResultTopic>
void set_add_results(std::vector<ResultTopic>& results, const transactions::Reply& reply, std::int16_t version) {
  std::size_t position = 0;
  for (ResultTopic& topic : results) {
    for (auto& partition : topic.results_by_partition) {
      const ErrorCode error = reply.error_of_partition(position++);
      partition.partition_error_code = version < 2 ? transactions::without_producer_fenced(error) : error;
    }
  }
}

// Kafka collects results that can differ by partition in a map, so a partition that is named twice has one result.
template <class ResultTopic>
void merge_repeated_partitions(std::vector<ResultTopic>& results) {
  std::map<std::string, std::map<std::int32_t, ErrorCode>> errors;
  for (const ResultTopic& topic : results) {
    if (topic.results_by_partition.empty()) continue;
    auto& of_topic = errors[topic.name];
    for (const auto& partition : topic.results_by_partition) {
      of_topic[partition.partition_index] = partition.partition_error_code;
    }
  }
  results.clear();
  for (const auto& [name, of_topic] : errors) {
    ResultTopic& topic = results.emplace_back();
    topic.name = name;
    for (const auto& [index, error] : of_topic) topic.results_by_partition.push_back({index, error});
  }
}

// A broker has authorized its client already, and it may name __consumer_offsets.
bool may_add_topic(const Exchange& exchange, const std::string& topic) {
  if (exchange.version() >= kFirstAddPartitionsVersionForBrokers) return true;
  return !metadata::is_internal_topic(topic) &&
         authorise(exchange, Operation::write, Resource::topic, topic) == Verdict::allowed;
}

// Returns false if a partition is unauthorized or unknown. `results` is then final.
template <class ResultTopic>
bool check_added_partitions(const Exchange& exchange, const metadata::Image& image, std::vector<ResultTopic>& results) {
  bool are_all_valid = true;
  for (ResultTopic& topic : results) {
    const bool is_allowed = may_add_topic(exchange, topic.name);
    const std::shared_ptr<const metadata::TopicState> state = image.topic(topic.name);
    for (auto& partition : topic.results_by_partition) {
      const bool exists = state && state->partitions.contains(PartitionId{partition.partition_index});
      partition.partition_error_code = !is_allowed ? ErrorCode::TOPIC_AUTHORIZATION_FAILED
                                       : !exists   ? ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                                                   : ErrorCode::OPERATION_NOT_ATTEMPTED;
      are_all_valid = are_all_valid && is_allowed && exists;
    }
  }
  if (!are_all_valid) merge_repeated_partitions(results);
  return are_all_valid;
}

template <class ResultTopic>
std::vector<TopicPartition> partitions_of_results(const std::vector<ResultTopic>& results) {
  std::vector<TopicPartition> partitions;
  for (const ResultTopic& topic : results) {
    for (const auto& partition : topic.results_by_partition) {
      partitions.push_back({topic.name, PartitionId{partition.partition_index}});
    }
  }
  return partitions;
}

void add_partitions_for_client(Broker& broker, Exchange exchange, AddPartitionsToTxnRequest request) {
  std::string& id = request.v3_and_below_transactional_id;
  AddPartitionsToTxnResponse response;
  auto& results = response.results_by_topic_v3_and_below;
  results = results_for<AddPartitionsToTxnResponse::Topic>(std::move(request.v3_and_below_topics));
  if (authorise(exchange, Operation::write, Resource::transactional_id, id) == Verdict::denied) {
    set_add_results(results, transactions::Reply::failure(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
                    exchange.version());
    return exchange.answer(response);
  }
  if (!check_added_partitions(exchange, *broker.image(), results)) return exchange.answer(response);

  transactions::AddPartitions command;
  command.producer = {ProducerId{request.v3_and_below_producer_id}, ProducerEpoch{request.v3_and_below_producer_epoch}};
  command.partitions = partitions_of_results(results);
  auto respond = [exchange = std::move(exchange),
                  response = std::move(response)](const transactions::Reply& reply) mutable {
    set_add_results(response.results_by_topic_v3_and_below, reply, exchange.version());
    exchange.answer(response);
  };
  broker.transactions().submit(std::move(id), std::move(command), std::move(respond));
}

// Each transaction fills in its own result, on any thread. The last one to finish sends the response.
struct BatchOfAddedPartitions {
  BatchOfAddedPartitions(Exchange request, std::size_t count) : exchange(std::move(request)), unfinished(count + 1) {
    response.results_by_transaction.resize(count);
  }
  void finish_one() {
    if (--unfinished == 0) exchange.answer(response);
  }

  Exchange exchange;
  AddPartitionsToTxnResponse response;
  std::atomic<std::size_t> unfinished;  // the handler counts as one
};

void add_partitions_for_broker(Broker& broker, Exchange exchange, AddPartitionsToTxnRequest request) {
  if (authorise(exchange, Operation::cluster_action, Resource::cluster, kClusterResource) == Verdict::denied) {
    AddPartitionsToTxnResponse response;
    response.error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    return exchange.answer(response);
  }
  const auto batch = std::make_shared<BatchOfAddedPartitions>(std::move(exchange), request.transactions.size());
  const std::shared_ptr<const metadata::Image> image = broker.image();
  for (std::size_t i = 0; i < request.transactions.size(); ++i) {
    AddPartitionsToTxnRequest::Transaction& transaction = request.transactions[i];
    batch->response.results_by_transaction[i].transactional_id = transaction.transactional_id;
    auto& results = batch->response.results_by_transaction[i].topic_results;
    results = results_for<AddPartitionsToTxnResponse::TransactionTopic>(std::move(transaction.topics));
    if (!check_added_partitions(batch->exchange, *image, results)) {
      batch->finish_one();
      continue;
    }

    const transactions::ProducerIdAndEpoch producer{ProducerId{transaction.producer_id},
                                                    ProducerEpoch{transaction.producer_epoch}};
    transactions::Command command;
    if (transaction.verify_only) {
      merge_repeated_partitions(results);
      command = transactions::VerifyPartitions{producer, partitions_of_results(results)};
    } else {
      command =
          transactions::AddPartitions{producer, partitions_of_results(results), transactions::TransactionVersion::v2};
    }
    broker.transactions().submit(std::move(transaction.transactional_id), std::move(command),
                                 [batch, &results](const transactions::Reply& reply) {
                                   set_add_results(results, reply, batch->exchange.version());
                                   batch->finish_one();
                                 });
  }
  batch->finish_one();
}

}  // namespace

void handle_add_partitions_to_txn(Broker& broker, Exchange exchange) {
  AddPartitionsToTxnRequest request;
  if (!exchange.decode(request)) return;
  if (exchange.version() < kFirstAddPartitionsVersionForBrokers) {
    return add_partitions_for_client(broker, std::move(exchange), std::move(request));
  }
  add_partitions_for_broker(broker, std::move(exchange), std::move(request));
}

}  // namespace cordwood::broker
