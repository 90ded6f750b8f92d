#include "workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <stdexcept>
#include <utility>

#include "broker/maintenance.h"
#include "broker/metadata/topic_name.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/list_transactions.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/txn_offset_commit.h"

namespace cordwood::transaction_crash {

using namespace broker::transactional_testing;
using protocol::ErrorCode;
using Kind = Step::Kind;

namespace {

constexpr DurationMs kShortTimeout{1'000};
constexpr DurationMs kLongTimeout{600'000};
// Longer than a timeout and the interval at which the coordinator looks for them.
constexpr DurationMs kTimeoutMargin{11'000};

TopicPartition offsets_log() {
  return {std::string(broker::metadata::kConsumerOffsets), PartitionId{0}};
}

void require_none(ErrorCode error, const std::string& what) {
  if (error != ErrorCode::NONE)
    throw std::runtime_error(fmt::format("{} failed with {}", what, protocol::name_of(error)));
}

// Builds a script from phases. Within a phase, the steps of different actors interleave at random.
class ScriptWriter {
 public:
  explicit ScriptWriter(std::uint64_t seed) : random_(seed) {}

  void play(std::size_t producer, std::initializer_list<Kind> kinds) {
    std::deque<Step>& actor = actors_.emplace_back();
    for (const Kind kind : kinds) {
      Step& step = actor.emplace_back(Step{kind, producer});
      // The compacted partition gets most writes, so that each compaction has something to remove.
      if (random_.below(4) > 0) step.partitions.push_back(kCompactedPartition);
      if (step.partitions.empty() || random_.below(3) > 0)
        step.partitions.push_back(random_.below(kCompactedPartition));
    }
  }

  void roll(const TopicPartition& log) { actors_.push_back({{.kind = Kind::roll, .log = log}}); }

  void compact_all() {
    for (const TopicPartition& log : compacted_logs()) {
      actors_.push_back({{.kind = Kind::roll, .log = log}, {.kind = Kind::compact, .log = log}});
    }
  }

  void end_phase() {
    while (!actors_.empty()) {
      const auto actor = actors_.begin() + static_cast<std::ptrdiff_t>(random_.below(actors_.size()));
      script_.push_back(std::move(actor->front()));
      actor->pop_front();
      if (actor->empty()) actors_.erase(actor);
    }
  }

  std::vector<Step> take() && { return std::move(script_); }

 private:
  SeededRandom random_;
  std::vector<std::deque<Step>> actors_;
  std::vector<Step> script_;
};

}  // namespace

std::vector<Step> make_script(std::uint64_t seed) {
  using enum Step::Kind;
  ScriptWriter writer(seed);
  writer.play(kOldProducer, {initialize, write, commit_offset, commit, late_write, write, commit_offset, abort});
  writer.play(kNewProducer, {initialize, write, commit_offset, commit, late_write, write, commit_offset, abort});
  writer.play(kIdempotentProducer, {initialize, write});
  writer.end_phase();

  // The first compaction meets open transactions.
  writer.play(kImpatientProducer, {initialize, write, commit_offset});
  writer.play(seed % 2 == 0 ? kNewProducer : kOldProducer, {write, initialize, late_write});
  writer.roll(data_partition(0));
  writer.compact_all();
  writer.end_phase();

  writer.play(kImpatientProducer, {time_out, late_write});
  writer.play(kOldProducer, {write, commit_offset});
  writer.play(kNewProducer, {commit_offset, write, commit});
  writer.end_phase();

  writer.play(kOldProducer, {write, commit});
  writer.compact_all();
  writer.end_phase();
  return std::move(writer).take();
}

std::vector<TopicPartition> compacted_logs() {
  const TopicPartition transaction_log{std::string(broker::metadata::kTransactionState), PartitionId{0}};
  return {data_partition(kCompactedPartition), offsets_log(), transaction_log};
}

std::string group_of(std::size_t producer) {
  return fmt::format("group-{}", producer);
}

ClientState Clients::initial_state(std::uint64_t seed) {
  ClientState state;
  for (std::size_t i = 0; i < kTransactionalProducers; ++i) {
    state.producers[i].identity.transactional_id = fmt::format("producer-{}", i);
  }
  state.producers[kNewProducer].bumps_epoch = true;
  state.producers[kImpatientProducer].bumps_epoch = seed % 2 == 1;
  return state;
}

Clients::Clients(SimulatedBroker& broker, ClientState state, Publish publish)
    : broker_(broker), state_(std::move(state)), publish_(std::move(publish)) {}

void Clients::perform(const Step& step) {
  prepare(step);
  send_step();
}

void Clients::prepare(const Step& step) {
  ClientState::Producer& producer = state_.producers[step.producer];
  History& history = state_.history;
  const bool is_in_transaction =
      step.producer != kIdempotentProducer && (step.kind == Kind::write || step.kind == Kind::commit_offset);
  if (is_in_transaction && !producer.transaction) {
    producer.transaction = history.transactions.size();
    history.transactions.push_back({.producer = step.producer});
  }
  if (step.kind == Kind::write) {
    for (const std::size_t partition : step.partitions) {
      history.writes.push_back({partition, fmt::format("key-{}", history.writes.size() % 3), producer.transaction});
    }
  }
  if (step.kind == Kind::commit_offset) history.transactions[*producer.transaction].has_offset = true;
  if (step.kind == Kind::commit) history.transactions[*producer.transaction].commit = History::Commit::requested;
  state_.in_flight = step;
  if (publish_) publish_(state_);
}

// Every step can be sent again from the state that prepare() has left.
void Clients::send_step() {
  const Step step = *state_.in_flight;
  ClientState::Producer& producer = state_.producers[step.producer];
  const ClientState::Producer before = producer;
  switch (step.kind) {
    case Kind::initialize:
      initialize(producer, step.producer == kImpatientProducer ? kShortTimeout : kLongTimeout);
      break;
    case Kind::write:
      write(step);
      break;
    case Kind::commit_offset:
      commit_offset(step.producer);
      break;
    case Kind::commit:
    case Kind::abort:
      end(producer, step.kind == Kind::commit ? End::commit : End::abort);
      break;
    case Kind::time_out:
      broker_.clock().advance(kShortTimeout + kTimeoutMargin);
      // The coordinator lists the abort before it is flushed. Only its completion proves that no crash can undo it.
      wait_for_no_transaction({"Ongoing", "PrepareAbort", "PrepareEpochFence"}, {producer.identity.producer_id});
      producer.transaction.reset();
      break;
    case Kind::late_write:
      late_write(step);
      break;
    case Kind::roll:
    case Kind::compact:
      maintain(step);
      break;
  }
  if (before.transaction && !producer.transaction) {
    producer.previous_identity = before.identity;
    producer.previous_sequence = before.next_sequence;
  }
  state_.in_flight.reset();
  if (publish_) publish_(state_);
}

void Clients::retry(const std::string& what, const std::function<ErrorCode()>& attempt) {
  ErrorCode error = ErrorCode::NONE;
  broker_.run_until([&] { return (error = attempt()) != ErrorCode::CONCURRENT_TRANSACTIONS; }, what);
  require_none(error, what);
}

void Clients::initialize(ClientState::Producer& producer, DurationMs timeout) {
  retry("InitProducerId", [&] {
    const auto response =
        broker_.call<protocol::InitProducerIdResponse>(init_request(producer.identity.transactional_id, timeout), 5);
    producer.identity.producer_id = response.producer_id;
    producer.identity.epoch = response.producer_epoch;
    return response.error_code;
  });
  producer.next_sequence = {};
  producer.transaction.reset();
}

void Clients::write(const Step& step) {
  ClientState::Producer& producer = state_.producers[step.producer];
  std::vector<History::Write>& writes = state_.history.writes;
  const std::size_t first = writes.size() - step.partitions.size();
  std::vector<std::pair<TopicPartition, ByteVector>> batches;
  for (std::size_t i = first; i < writes.size(); ++i) {
    const TopicPartition partition = data_partition(writes[i].partition);
    batches.emplace_back(partition, one_record_batch(producer.identity, producer.next_sequence[writes[i].partition],
                                                     broker_.clock().now(), writes[i].key, std::to_string(i)));
    if (producer.bumps_epoch || !producer.transaction) continue;
    retry("AddPartitionsToTxn", [&] {
      const auto response = broker_.call<protocol::AddPartitionsToTxnResponse>(
          add_partition_request(producer.identity, partition), kClientAddPartitions);
      return response.results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code;
    });
  }
  retry("Produce", [&] {
    const auto response = broker_.call<protocol::ProduceResponse>(produce_request(producer.identity, batches),
                                                                  producer.bumps_epoch ? kNewProduce : kOldProduce);
    for (std::size_t i = first; i < writes.size(); ++i) {
      const auto& result = response.responses.at(i - first).partition_responses.at(0);
      if (result.error_code != ErrorCode::NONE) return result.error_code;
      writes[i].offset = result.base_offset;
    }
    return ErrorCode::NONE;
  });
  for (const std::size_t partition : step.partitions) ++producer.next_sequence[partition];
}

void Clients::commit_offset(std::size_t index) {
  const ClientState::Producer& producer = state_.producers[index];
  const Identity& identity = producer.identity;
  if (!producer.bumps_epoch) {
    const protocol::AddOffsetsToTxnRequest add{identity.transactional_id, identity.producer_id, identity.epoch,
                                               group_of(index)};
    retry("AddOffsetsToTxn", [&] { return broker_.call<protocol::AddOffsetsToTxnResponse>(add, 3).error_code; });
  }
  protocol::TxnOffsetCommitRequest request;
  request.transactional_id = identity.transactional_id;
  request.group_id = group_of(index);
  request.producer_id = identity.producer_id;
  request.producer_epoch = identity.epoch;
  auto& topic = request.topics.emplace_back();
  topic.name = data_partition(0).topic;
  topic.partitions.emplace_back().committed_offset = static_cast<std::int64_t>(*producer.transaction);
  retry("TxnOffsetCommit", [&] {
    const auto response = broker_.call<protocol::TxnOffsetCommitResponse>(request, producer.bumps_epoch ? 5 : 3);
    return response.topics.at(0).partitions.at(0).error_code;
  });
}

void Clients::end(ClientState::Producer& producer, End end) {
  protocol::EndTxnResponse response;
  retry("EndTxn", [&] {
    response = broker_.call<protocol::EndTxnResponse>(end_request(producer.identity, end),
                                                      producer.bumps_epoch ? kNewEndTxn : kOldEndTxn);
    return response.error_code;
  });
  if (end == End::commit) state_.history.transactions[*producer.transaction].commit = History::Commit::acknowledged;
  producer.transaction.reset();
  if (!producer.bumps_epoch) return;
  producer.identity.producer_id = response.producer_id;
  producer.identity.epoch = response.producer_epoch;
  producer.next_sequence = {};
}

// Before the markers are written, a late batch may still join its transaction, as it may in Kafka.
void Clients::late_write(const Step& step) {
  wait_for_markers();
  const ClientState::Producer& producer = state_.producers[step.producer];
  const std::size_t partition = step.partitions.front();
  const std::vector<std::pair<TopicPartition, ByteVector>> batches{
      {data_partition(partition), one_record_batch(producer.previous_identity, producer.previous_sequence[partition],
                                                   broker_.clock().now(), "late", "late")}};
  const auto response = broker_.call<protocol::ProduceResponse>(produce_request(producer.previous_identity, batches),
                                                                producer.bumps_epoch ? kNewProduce : kOldProduce);
  const ErrorCode error = response.responses.at(0).partition_responses.at(0).error_code;
  if (error != ErrorCode::INVALID_TXN_STATE && error != ErrorCode::INVALID_PRODUCER_EPOCH) {
    throw std::runtime_error(fmt::format("a late batch got {}", protocol::name_of(error)));
  }
}

void Clients::maintain(const Step& step) {
  const broker::Maintenance maintenance(broker_.broker());
  if (step.kind == Kind::roll) {
    maintenance.roll(step.log).value();
  } else {
    maintenance.compact(step.log).value();
  }
}

bool Clients::has_no_transaction(const std::vector<std::string>& states,
                                 const std::vector<std::int64_t>& producer_ids) {
  protocol::ListTransactionsRequest request;
  request.state_filters = states;
  request.producer_id_filters = producer_ids;
  const auto response = broker_.call<protocol::ListTransactionsResponse>(request, 0);
  require_none(response.error_code, "ListTransactions");
  return response.transaction_states.empty();
}

void Clients::wait_for_no_transaction(const std::vector<std::string>& states,
                                      const std::vector<std::int64_t>& producer_ids) {
  broker_.run_until([&] { return has_no_transaction(states, producer_ids); },
                    "the end of the transactions in state " + states.front());
}

void Clients::wait_for_markers() {
  wait_for_no_transaction({"PrepareCommit", "PrepareAbort", "PrepareEpochFence"}, {});
}

void Clients::recover(Recovery recovery) {
  if (recovery == Recovery::resume && state_.in_flight) send_step();
  for (std::size_t i = 0; i < kTransactionalProducers; ++i) {
    if (recovery == Recovery::fence) perform({Kind::initialize, i});
    if (recovery == Recovery::resume && state_.producers[i].transaction) perform({Kind::commit, i});
  }
  if (recovery == Recovery::time_out) broker_.clock().advance(kLongTimeout + kTimeoutMargin);
  wait_for_no_transaction({"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"}, {});
}

Observation Clients::observe() {
  Observation observation;
  const auto read = [&](const TopicPartition& partition, std::vector<FetchedRecord>& records) {
    for (std::int64_t offset = 0; offset >= 0;) {
      const auto response =
          broker_.call<protocol::FetchResponse>(read_committed_request(partition, offset), kFetchByName);
      const auto& fetched = response.responses.at(0).partitions.at(0);
      require_none(fetched.error_code, "Fetch from " + partition.to_string());
      offset = read_fetched(fetched, records);
      if (offset >= 0 || fetched.last_stable_offset == fetched.high_watermark) continue;
      observation.unstable.push_back(
          fmt::format("{} is stable only up to offset {}", partition.to_string(), fetched.last_stable_offset));
    }
  };
  for (std::size_t i = 0; i < kPartitionCount; ++i) read(data_partition(i), observation.records[i]);
  std::vector<FetchedRecord> offset_records;
  read(offsets_log(), offset_records);

  for (std::size_t i = 0; i < kTransactionalProducers; ++i) {
    protocol::OffsetFetchRequest request;
    request.group_id = group_of(i);
    request.topics.emplace().push_back({data_partition(0).topic, {0}});
    request.require_stable = true;
    const auto response = broker_.call<protocol::OffsetFetchResponse>(request, 7);
    require_none(response.error_code, "OffsetFetch");
    const auto& fetched = response.topics.at(0).partitions.at(0);
    observation.group_offsets[i] = fetched.committed_offset;
    if (fetched.error_code == ErrorCode::UNSTABLE_OFFSET_COMMIT) {
      observation.unstable.push_back(group_of(i) + " has a pending offset");
    } else {
      require_none(fetched.error_code, "OffsetFetch");
    }
  }
  return observation;
}

}  // namespace cordwood::transaction_crash
