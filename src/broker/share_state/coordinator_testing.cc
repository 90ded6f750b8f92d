#include "broker/share_state/coordinator_testing.h"

#include <future>
#include <utility>

#include "broker/metadata/topic_name.h"
#include "broker/share_state/coordinator.h"

namespace cordwood::broker::share_state {
namespace {

template <class Value>
Value step_until_ready(std::future<Value> future, const std::function<void()>& step) {
  for (int waited_ms = 0; waited_ms < 120'000; ++waited_ms) {
    step();
    if (future.wait_for(std::chrono::milliseconds(1)) == std::future_status::ready) return future.get();
  }
  fail_test("the share coordinator did not reply");
}

}  // namespace

Reply run_command(Broker& broker, const Command& command, const std::function<void()>& step) {
  const auto promise = std::make_shared<std::promise<Reply>>();
  broker.share_coordinator().submit(command, [promise](Reply reply) { promise->set_value(std::move(reply)); });
  return step_until_ready(promise->get_future(), step);
}

Config StateBroker::config() {
  Config config = TestBroker::test_config();
  config.given["share.coordinator.state.topic.num.partitions"] = "1";
  config.given["share.coordinator.snapshot.update.records.per.snapshot"] = "2";
  config.given["share.coordinator.state.topic.prune.interval.ms"] = std::to_string(kUpkeepInterval.value);
  config.given["share.coordinator.cold.partition.snapshot.interval.ms"] = std::to_string(kUpkeepInterval.value);
  return config;
}

StateBroker::StateBroker(Config config) : broker_(std::move(config)) {
  broker_.create_topic("queue", 2);
  topic_id_ = broker_.topic_id("queue");
  broker_.start_options.timer_executor = broker_.start_options.io_executor;
  broker_.restart();
}

protocol::ErrorCode StateBroker::initialize(const Key& key) {
  const auto promise = std::make_shared<std::promise<protocol::ErrorCode>>();
  broker_->share_coordinator().persister().initialize(
      key, 0, Offset{0}, [promise](const Status& status) { promise->set_value(status.error); });
  return step_until_ready(promise->get_future(), [this] { broker_.step(); });
}

protocol::ErrorCode StateBroker::move_start(const Key& key, std::int64_t start_offset) {
  return run({Action::write, key, {.leader_epoch = 0, .start_offset = Offset{start_offset}}}).status.error;
}

Reply StateBroker::run(const Command& command) {
  return run_command(*broker_, command, [this] { broker_.step(); });
}

void StateBroker::upkeep() {
  broker_.advance(kUpkeepInterval);
  // The summary waits for a cold snapshot that is being flushed.
  for (const std::int32_t partition : {0, 1}) start_of(key(partition));
}

std::shared_ptr<storage::PartitionLog> StateBroker::log() {
  return broker_->logs().find({std::string(metadata::kShareGroupState), PartitionId{0}});
}

}  // namespace cordwood::broker::share_state
