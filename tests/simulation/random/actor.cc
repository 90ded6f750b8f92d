#include "actor.h"

#include <vector>

namespace cordwood::broker::simulation::randomized {
namespace {

constexpr DurationMs kClientTimeout{700};

}  // namespace

ErrorCode produce_error(const protocol::ProduceResponse* response) {
  if (response == nullptr) return ErrorCode::NETWORK_EXCEPTION;
  return response->responses.at(0).partition_responses.at(0).error_code;
}

Actor::Actor(World& world, std::string name)
    : world_(world),
      client_(world.cluster, name, kClientTimeout),
      name_(std::move(name)),
      metadata_(world.cluster.image()) {}

NodeId Actor::leader(const TopicPartition& partition) {
  const std::optional<NodeId> known = metadata_->partition(partition)->leader;
  return known ? *known : world_.any_broker();
}

void Actor::retry(ErrorCode error, std::function<void()> again) {
  last_error_ = error;
  world_.after(world_.between(30, 250), [this, again = std::move(again)] {
    const Machine& source = world_.cluster.machine(world_.any_broker());
    if (source.state() == MachineState::running) metadata_ = source.broker()->image();
    again();
  });
}

void Actor::expect_retriable(ErrorCode error, const char* request) {
  const bool means_damage = error == ErrorCode::CORRUPT_MESSAGE;
  if (protocol::is_retriable(error) && !means_damage) return;
  world_.history.violated(Invariant::errors_are_expected,
                          fmt::format("{} of {} got {}", request, name_, name_of(error)));
}

void Actor::pause_or_stop(std::int64_t max_pause_ms, std::function<void()> then) {
  if (is_finishing_) {
    is_done_ = true;
  } else {
    world_.after(world_.between(0, max_pause_ms), std::move(then));
  }
}

Actor::Batch Actor::new_batch(Write write, const record::BatchOptions& options) {
  write.producer = name_;
  Batch batch{.write = world_.history.add_write(std::move(write)),
              .records = static_cast<std::int32_t>(world_.between(1, 3))};
  std::vector<std::string> values;
  for (std::int32_t i = 0; i < batch.records; ++i) {
    values.push_back(std::to_string(batch.write) + std::string(static_cast<std::size_t>(world_.between(0, 150)), '.'));
  }
  batch.bytes = make_batch(values, world_.cluster.scheduler().now(), options);
  return batch;
}

}  // namespace cordwood::broker::simulation::randomized
