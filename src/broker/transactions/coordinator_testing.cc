#include "broker/transactions/coordinator_testing.h"

#include <future>
#include <thread>

#include "broker/metadata/features.h"
#include "broker/metadata/topic_name.h"
#include "broker/role/topic_creator.h"
#include "broker/transactions/coordinator.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"
#include "record/control_record.h"

namespace cordwood::broker::transactions {

using protocol::ErrorCode;

std::string batches_of(Broker& broker, const std::string& topic) {
  const auto log = broker.logs().find({topic, PartitionId{0}});
  if (!log) fail_test("there is no log of " + topic);
  if (log->log_end_offset() == Offset{0}) return "";
  const storage::ReadResult read =
      log->read({.from = Offset{0}, .max_bytes = {MiB}, .limit = storage::ReadLimit::log_end}).value();
  ByteVector bytes(static_cast<std::size_t>(read.range.size.value));
  bytes.resize(read.range.source->read_at(read.range.position, bytes).value());
  std::string text;
  for (BytesView rest = bytes; !rest.empty();) {
    const record::BatchView batch = record::BatchView::parse(rest).value();
    rest = rest.subspan(batch.bytes().size());
    if (!text.empty()) text += ' ';
    text += batch.header().is_control() ? to_string(record::read_marker(batch).value()->type) : "data";
  }
  return text;
}

void step_until(const std::function<void()>& step, const std::function<bool()>& condition) {
  const SystemClock clock;
  const MonotonicNs deadline = clock.monotonic() + to_ns(DurationMs{60'000});
  for (step(); !condition(); step()) {
    if (clock.monotonic() > deadline) fail_test("the awaited condition did not come about");
    std::this_thread::yield();
  }
}

Config TransactionalBroker::config() {
  Config config = TestBroker::test_config();
  config.transaction_state_log_num_partitions = 1;
  return config;
}

TransactionalBroker::TransactionalBroker(const std::map<std::string, std::string>& topic_configs)
    : broker_(std::make_unique<TestBroker>(config())) {
  timers_ = std::make_unique<ManualExecutor>(broker_->clock());
  broker_->start_options.timer_executor = timers_.get();
  broker_->restart();
  broker_->create_topic("a", 1, topic_configs);
  broker_->create_topic("b", 1, topic_configs);
  const auto created = std::make_shared<std::promise<ErrorCode>>();
  broker().topic_creator().create(std::string(metadata::kTransactionState),
                                  [created](ErrorCode error) { created->set_value(error); });
  if (created->get_future().get() != ErrorCode::NONE) fail_test("__transaction_state was not created");
}

void TransactionalBroker::advance(DurationMs by) {
  broker_->clock().advance(by);
  do {
    broker_->step();
  } while (timers_->run_ready() > 0);
}

void TransactionalBroker::set_transaction_version(std::int16_t level) {
  const auto applied = std::make_shared<std::promise<void>>();
  broker().controller().submit([level, applied](const metadata::Image& image) {
    metadata::FeatureLevelRecord feature;
    feature.name = metadata::kTransactionVersion;
    feature.feature_level = level;
    metadata::Controller::Decision decision;
    decision.records.push_back(metadata::record_for(image.metadata_version(), feature));
    decision.done = [applied](const auto& /*image*/) { applied->set_value(); };
    return decision;
  });
  applied->get_future().wait();
}

protocol::InitProducerIdRequest TransactionalBroker::init_request(const TestProducer& producer) {
  protocol::InitProducerIdRequest request;
  request.transactional_id = producer.transactional_id;
  request.transaction_timeout_ms = kTimeoutMs;
  request.producer_id = producer.id;
  request.producer_epoch = producer.epoch;
  return request;
}

protocol::AddPartitionsToTxnRequest TransactionalBroker::add_request(const TestProducer& producer,
                                                                     const std::vector<std::string>& topics) {
  protocol::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = producer.transactional_id;
  request.v3_and_below_producer_id = producer.id;
  request.v3_and_below_producer_epoch = producer.epoch;
  for (const std::string& topic : topics) request.v3_and_below_topics.push_back({topic, {0}});
  return request;
}

protocol::EndTxnRequest TransactionalBroker::end_request(const TestProducer& producer, bool committed) {
  protocol::EndTxnRequest request;
  request.transactional_id = producer.transactional_id;
  request.producer_id = producer.id;
  request.producer_epoch = producer.epoch;
  request.committed = committed;
  return request;
}

TestProducer TransactionalBroker::init(const std::string& transactional_id) {
  TestProducer producer;
  producer.transactional_id = transactional_id;
  const auto response = broker_->call<protocol::InitProducerIdResponse>(init_request(producer), 5).message;
  if (response.error_code != ErrorCode::NONE) {
    fail_test("InitProducerId failed with " + std::string(protocol::name_of(response.error_code)));
  }
  producer.id = response.producer_id;
  producer.epoch = response.producer_epoch;
  return producer;
}

ErrorCode TransactionalBroker::add(const TestProducer& producer, const std::vector<std::string>& topics) {
  const auto response = broker_->call<protocol::AddPartitionsToTxnResponse>(add_request(producer, topics), 3);
  return response->results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code;
}

ErrorCode TransactionalBroker::produce(TestProducer& producer, const std::string& topic,
                                       TransactionVersion generation) {
  record::BatchOptions options;
  options.producer_id = producer.id;
  options.producer_epoch = producer.epoch;
  options.base_sequence = producer.next_sequence[topic];
  options.transactional = true;
  record::BatchBuilder builder(options);
  builder.add(broker_->clock().now(), {}, as_bytes("value"));
  ByteVector batch = builder.build();

  protocol::ProduceRequest request;
  request.transactional_id = producer.transactional_id;
  request.acks = -1;
  request.timeout_ms = 30'000;
  auto& data = request.topic_data.emplace_back();
  data.name = topic;
  data.partition_data.emplace_back().records = protocol::Records{batch, {}};
  const auto response =
      broker_->call<protocol::ProduceResponse>(request, generation == TransactionVersion::v2 ? 12 : 11);
  const ErrorCode error = response->responses.at(0).partition_responses.at(0).error_code;
  if (error == ErrorCode::NONE) ++producer.next_sequence[topic];
  return error;
}

ErrorCode TransactionalBroker::end(TestProducer& producer, bool committed, TransactionVersion generation) {
  const bool bumps_epoch = generation == TransactionVersion::v2;
  const auto response = broker_->call<protocol::EndTxnResponse>(end_request(producer, committed), bumps_epoch ? 5 : 4);
  if (bumps_epoch && response->error_code == ErrorCode::NONE) {
    producer.id = response->producer_id;
    producer.epoch = response->producer_epoch;
    producer.next_sequence.clear();
  }
  broker_->step();
  return response->error_code;
}

Transaction TransactionalBroker::transaction(const std::string& transactional_id) {
  const auto view = broker().transactions().view(transactional_id);
  if (!view) fail_test(transactional_id + ": " + std::string(protocol::name_of(view.error())));
  return view->transaction;
}

}  // namespace cordwood::broker::transactions
