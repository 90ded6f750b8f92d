#include <deque>

#include "protocol/messages/init_producer_id.h"
#include "workload.h"

namespace cordwood::broker::simulation::randomized {
namespace {

class IdempotentProducer final : public Actor {
 public:
  IdempotentProducer(World& world, const TopicPartition& partition)
      : Actor(world, fmt::format("idempotent-{}", partition.partition)), partition_(partition) {}

  void start() override {
    send<protocol::InitProducerIdResponse>(
        world_.any_broker(), protocol::InitProducerIdRequest{.transactional_id = std::nullopt}, 5,
        [this](const protocol::InitProducerIdResponse* response) {
          const ErrorCode error = response == nullptr ? ErrorCode::NETWORK_EXCEPTION : response->error_code;
          if (error != ErrorCode::NONE) {
            expect_retriable(error, "InitProducerId");
            return retry(error, [this] { start(); });
          }
          next_ = {
              .producer_id = response->producer_id, .producer_epoch = response->producer_epoch, .base_sequence = 0};
          write_burst();
        });
  }

 private:
  void write_burst() {
    // After a kill, a single node recognizes only the last batch as a duplicate, as Kafka does.
    const bool is_pipelined = !world_.cluster.is_single_node() && world_.one_in(3);
    for (std::int64_t count = is_pipelined ? world_.between(2, 5) : 1; count > 0; --count) {
      unacknowledged_.push_back(new_batch({.partition = partition_}, next_));
      next_.base_sequence += unacknowledged_.back().records;
    }
    send_unacknowledged();
  }

  void send_unacknowledged() {
    const NodeId node = leader(partition_);
    is_leader_stale_ = world_.is_stale(node, partition_);
    for (const Batch& batch : unacknowledged_) {
      send<protocol::ProduceResponse>(node, produce_request(partition_, batch.bytes, Acks::all, kProduceTimeout),
                                      kProduceVersion,
                                      [this, node](const auto* response) { completed(node, response); });
    }
  }

  // Responses come in order and the first error drops the rest, so each is for the oldest batch.
  void completed(NodeId node, const protocol::ProduceResponse* response) {
    if (const ErrorCode error = produce_error(response); error != ErrorCode::NONE) {
      if (!is_leader_stale_ || error != ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER) expect_retriable(error, "Produce");
      client_.disconnect(node);
      return retry(error, [this] { send_unacknowledged(); });
    }
    const Batch& batch = unacknowledged_.front();
    world_.history.acknowledged(batch.write, {response->responses[0].partition_responses[0].base_offset},
                                batch.records);
    unacknowledged_.pop_front();
    if (unacknowledged_.empty()) pause_or_stop(400, [this] { write_burst(); });
  }

  TopicPartition partition_;
  record::BatchOptions next_;
  std::deque<Batch> unacknowledged_;
  bool is_leader_stale_ = false;  // It may lack batches that its successor has acknowledged.
};

class CarelessProducer final : public Actor {
 public:
  explicit CarelessProducer(World& world) : Actor(world, "careless") {}

  void start() override {
    const TopicPartition partition = world_.any_of(world_.data);
    const Batch batch = new_batch({.partition = partition, .is_idempotent = false}, {});
    send<protocol::ProduceResponse>(leader(partition), produce_request(partition, batch.bytes, Acks::leader),
                                    kProduceVersion, [this](const auto* response) {
                                      const ErrorCode error = produce_error(response);
                                      if (error == ErrorCode::NONE) return pause_or_stop(400, [this] { start(); });
                                      expect_retriable(error, "Produce");
                                      retry(error, [this] { start(); });
                                    });
  }
};

}  // namespace

std::unique_ptr<Actor> idempotent_producer(World& world, const TopicPartition& partition) {
  return std::make_unique<IdempotentProducer>(world, partition);
}

std::unique_ptr<Actor> careless_producer(World& world) {
  return std::make_unique<CarelessProducer>(world);
}

}  // namespace cordwood::broker::simulation::randomized
