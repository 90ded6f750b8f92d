// A broker with a transaction coordinator, and a client for it. Timers and the I/O pool run on the test's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/executor.h"
#include "broker/broker_testing.h"
#include "broker/transactions/transaction.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/init_producer_id.h"

namespace cordwood::broker::transactions {

// A client that follows the epochs it is given.
struct TestProducer {
  std::string transactional_id;
  std::int64_t id = -1;
  std::int16_t epoch = -1;
  std::map<std::string, std::int32_t> next_sequence;  // by topic
};

// Lists the batches of partition 0, as in "data COMMIT data ABORT".
std::string batches_of(Broker& broker, const std::string& topic);

// Calls `step` until `condition` holds, which other threads may bring about. Throws after a minute.
void step_until(const std::function<void()>& step, const std::function<bool()>& condition);

class TransactionalBroker {
 public:
  static constexpr std::int32_t kTimeoutMs = 60'000;

  // Creates __transaction_state with one partition, and the topics "a" and "b" with `topic_configs`.
  explicit TransactionalBroker(const std::map<std::string, std::string>& topic_configs = {});

  static Config config();

  TestBroker& operator*() { return *broker_; }
  TestBroker* operator->() { return broker_.get(); }
  Broker& broker() { return **broker_; }

  // Moves the clock, and runs the timers and I/O tasks that are due.
  void advance(DurationMs by);
  void set_transaction_version(std::int16_t level);

  static protocol::InitProducerIdRequest init_request(const TestProducer& producer);
  static protocol::AddPartitionsToTxnRequest add_request(const TestProducer& producer,
                                                         const std::vector<std::string>& topics);
  static protocol::EndTxnRequest end_request(const TestProducer& producer, bool committed);

  // Throws if InitProducerId fails.
  TestProducer init(const std::string& transactional_id);
  // These use partition 0 of each topic, and the newest request versions of the client's generation.
  protocol::ErrorCode add(const TestProducer& producer, const std::vector<std::string>& topics);
  protocol::ErrorCode produce(TestProducer& producer, const std::string& topic, TransactionVersion generation);
  protocol::ErrorCode end(TestProducer& producer, bool committed, TransactionVersion generation);

  // Throws if the id is unknown.
  Transaction transaction(const std::string& transactional_id);
  std::string batches(const std::string& topic) { return batches_of(broker(), topic); }

 private:
  std::unique_ptr<ManualExecutor> timers_;  // outlives the broker
  std::unique_ptr<TestBroker> broker_;
};

}  // namespace cordwood::broker::transactions
