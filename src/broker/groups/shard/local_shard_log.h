// A ShardLog on a partition of this broker.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/groups/shard/shard_log.h"

namespace cordwood::broker {
class Broker;
class Partition;
}  // namespace cordwood::broker

namespace cordwood::broker::groups {

class LocalShardLog final : public ShardLog {
 public:
  LocalShardLog(Broker& broker, std::shared_ptr<Partition> partition)
      : broker_(broker), partition_(std::move(partition)) {}

  std::string name() const override;
  Result<ReplayedGroups> replay() override;
  std::int16_t offset_value_version() const override;
  AppendOutcome append(MutableBytesView batch) override;
  std::optional<AppendOutcome> try_append(MutableBytesView batch) override;
  void when_flushed(std::function<void(protocol::ErrorCode)> done) override;

 private:
  protocol::ErrorCode check_append(ByteCount size) const;

  Broker& broker_;
  const std::shared_ptr<Partition> partition_;
};

}  // namespace cordwood::broker::groups
