#include "cluster_testing.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <exception>
#include <iostream>

namespace cordwood::protocol {
void PrintTo(ErrorCode code, std::ostream* out) {
  *out << name_of(code);
}
}  // namespace cordwood::protocol

namespace cordwood::broker::simulation {
namespace {

constexpr std::size_t kPrintedJournalEntries = 150;

}  // namespace

protocol::ErrorCode error_of(const Pending<protocol::ProduceResponse>& produce) {
  return produce.get()->responses.at(0).partition_responses.at(0).error_code;
}

TestCluster::TestCluster(const ClusterOptions& options, Start start)
    : cluster_(value_or_throw(SimulatedCluster::create(options))) {
  print_journal_on_request(journal());
  if (start == Start::none) return;
  if (const Result<void> started = cluster_->start_all(); !started) {
    throw std::runtime_error(started.error().message() + "\n" + journal().tail(kPrintedJournalEntries));
  }
}

TestCluster::~TestCluster() {
  if (!testing::Test::HasFailure() && std::uncaught_exceptions() == 0) return;
  std::cerr << "The end of the cluster's log, at " << scheduler().elapsed().value << " ms:\n"
            << journal().tail(kPrintedJournalEntries);
}

void TestCluster::wait_until(const std::function<bool()>& condition, DurationMs timeout, std::source_location caller) {
  if (run_until(condition, timeout)) return;
  throw std::runtime_error(
      fmt::format("{}:{}: the condition did not hold within {} ms", caller.file_name(), caller.line(), timeout));
}

Broker& TestCluster::broker(int node) {
  Broker* running = machine(node).broker();
  if (running == nullptr) throw std::runtime_error(fmt::format("broker {} is stopped", node));
  return *running;
}

ControllerNode& TestCluster::controller() {
  ControllerNode* running = machine(kControllerId).controller();
  if (running == nullptr) throw std::runtime_error("the controller is stopped");
  return *running;
}

void TestCluster::start(int node) {
  Machine& target = machine(node);
  target.start();
  wait_until([&] { return target.state() != MachineState::starting; });
  if (target.failure()) throw std::runtime_error(target.name() + " did not start: " + target.failure()->message());
}

void TestCluster::stop(int node) {
  Machine& target = machine(node);
  target.stop();
  wait_until([&] { return target.state() == MachineState::stopped; }, {600'000});
  if (target.failure()) throw std::runtime_error(target.name() + " did not stop: " + target.failure()->message());
}

metadata::PartitionState TestCluster::state(const TopicPartition& partition) {
  const std::shared_ptr<const metadata::Image> current = image();
  const metadata::PartitionState* found = current->partition(partition);
  if (found == nullptr) throw std::runtime_error("there is no partition " + partition.to_string());
  return *found;
}

int TestCluster::leader(const TopicPartition& partition) {
  return state(partition).leader.value_or(NodeId{kNoLeader}).value;
}

std::vector<int> TestCluster::isr(const TopicPartition& partition) {
  std::vector<int> members;
  for (const NodeId member : state(partition).isr) members.push_back(member.value);
  std::ranges::sort(members);
  return members;
}

void TestCluster::wait_for_metadata() {
  wait_until([this] {
    return std::ranges::all_of(cluster_->brokers(), [this](NodeId node) {
      const Machine& member = machine(node.value);
      if (member.state() != MachineState::running || member.is_frozen()) return true;
      return member.broker()->image()->next_offset >= image()->next_offset;
    });
  });
  // A broker publishes an image before its parts have applied it.
  run_for({1});
}

std::shared_ptr<Partition> TestCluster::replica(int node, const TopicPartition& partition) {
  const Machine& member = machine(node);
  if (member.broker() == nullptr || !member.has_become_ready()) return nullptr;
  return member.broker()->partitions().find(partition);
}

storage::PartitionLog& TestCluster::log(int node, const TopicPartition& partition) {
  const std::shared_ptr<Partition> found = replica(node, partition);
  if (found == nullptr) throw std::runtime_error(fmt::format("broker {} has no {}", node, partition.to_string()));
  return *found->log();
}

ByteVector TestCluster::log_bytes(int node, const TopicPartition& partition) {
  return read_whole_log(log(node, partition));
}

void TestCluster::wait_until_in_sync(const TopicPartition& partition) {
  wait_until([&] {
    const metadata::PartitionState current = state(partition);
    if (!current.leader || current.isr.size() != current.replicas.size()) return false;
    const std::shared_ptr<Partition> leading = replica(current.leader->value, partition);
    return leading != nullptr && std::ranges::all_of(current.replicas, [&](NodeId node) {
             const std::shared_ptr<Partition> copy = replica(node.value, partition);
             const Offset end = leading->log()->log_end_offset();
             return copy != nullptr && copy->log()->log_end_offset() == end && copy->log()->high_watermark() == end;
           });
  });
}

SimulatedClient& TestCluster::connect(const std::string& client_id) {
  return *clients_.emplace_back(std::make_unique<SimulatedClient>(*cluster_, client_id));
}

TopicPartition TestCluster::create_topic(const std::string& topic, const Assignment& assignment,
                                         const TopicConfigs& configs) {
  value_or_throw(connect().create_topic(topic, assignment, configs));
  return {topic, PartitionId{0}};
}

int TestCluster::wait_for_leader(const TopicPartition& partition) {
  wait_until([&] {
    const metadata::PartitionState current = state(partition);
    const std::shared_ptr<Partition> leading = current.leader ? replica(current.leader->value, partition) : nullptr;
    return leading != nullptr && leading->check_leader(current.leader_epoch) == protocol::ErrorCode::NONE;
  });
  return leader(partition);
}

Offset TestCluster::produce(const TopicPartition& partition, const std::vector<std::string>& values, Acks acks) {
  const NodeId node{wait_for_leader(partition)};
  const SimulatedClient::Produced produced = value_or_throw(connect().produce(node, partition, values, acks));
  if (produced.error != protocol::ErrorCode::NONE) {
    throw std::runtime_error(fmt::format("produce to {}: {}", partition.to_string(), name_of(produced.error)));
  }
  return produced.base_offset;
}

Pending<protocol::ProduceResponse> TestCluster::send_produce(int node, const TopicPartition& partition,
                                                             const std::vector<std::string>& values, Acks acks,
                                                             DurationMs timeout, SimulatedClient* client) {
  const ByteVector batch = make_batch(values, scheduler().now());
  return send<protocol::ProduceResponse>(node, produce_request(partition, batch, acks, timeout), kProduceVersion,
                                         client);
}

SimulatedClient::Fetched TestCluster::fetch(int node, const TopicPartition& partition, Offset offset,
                                            Isolation isolation) {
  return value_or_throw(connect().fetch(NodeId{node}, partition, offset, isolation));
}

std::vector<std::string> TestCluster::consume(const TopicPartition& partition, Isolation isolation) {
  const int node = wait_for_leader(partition);
  std::vector<std::string> values;
  for (Offset offset = log(node, partition).log_start_offset();;) {
    const SimulatedClient::Fetched fetched = fetch(node, partition, offset, isolation);
    if (fetched.error != protocol::ErrorCode::NONE) {
      throw std::runtime_error(fmt::format("fetch from {}: {}", partition.to_string(), name_of(fetched.error)));
    }
    if (fetched.next_offset == offset) return values;
    for (const FetchedRecord& fetched_record : fetched.records) values.push_back(fetched_record.value);
    offset = fetched.next_offset;
  }
}

}  // namespace cordwood::broker::simulation
