// A test broker with the topic "queue", whose timers and disk work run when the test steps it.
#pragma once

#include <functional>
#include <memory>

#include "broker/broker_testing.h"
#include "broker/share_state/command.h"

namespace cordwood::broker::share_state {

// Steps `step` until the coordinator of `broker` has replied.
Reply run_command(Broker& broker, const Command& command, const std::function<void()>& step);

class StateBroker {
 public:
  static constexpr DurationMs kUpkeepInterval{1'000};

  // __share_group_state gets one partition, and a snapshot after every two updates.
  static Config config();
  explicit StateBroker(Config config = StateBroker::config());

  TestBroker& operator*() { return broker_; }
  TestBroker* operator->() { return &broker_; }

  // Of a partition of "queue".
  Key key(std::int32_t partition) const { return {"g", topic_id_, PartitionId{partition}}; }
  // Goes through the persister, so it creates __share_group_state.
  protocol::ErrorCode initialize(const Key& key);
  protocol::ErrorCode move_start(const Key& key, std::int64_t start_offset);
  Reply run(const Command& command);
  Offset start_of(const Key& key) { return run({Action::read_summary, key, {}}).state.start_offset; }
  // Lets the timers for cold snapshots and pruning run once.
  void upkeep();
  std::shared_ptr<storage::PartitionLog> log();

 private:
  TestBroker broker_;
  Uuid topic_id_;
};

}  // namespace cordwood::broker::share_state
