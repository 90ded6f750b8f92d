// A ShardLog on a partition of this broker.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/log.h"
#include "broker/coordinator/shard_log.h"

namespace cordwood::broker {
class Broker;
class PartitionFlusher;
class Partition;
}  // namespace cordwood::broker

namespace cordwood::broker::coordinator {

class LocalShardLog final : public ShardLog {
 public:
  // `contents` names the state in the error that replay() logs when it fails: "groups", "transactions".
  LocalShardLog(Logger& logger, PartitionFlusher& flusher, std::shared_ptr<Partition> partition, LeaderEpoch epoch,
                std::string contents)
      : logger_(logger),
        flusher_(flusher),
        partition_(std::move(partition)),
        epoch_(epoch),
        contents_(std::move(contents)) {}
  // For released programs (compat/).
  LocalShardLog(Broker& broker, std::shared_ptr<Partition> partition, LeaderEpoch epoch, std::string contents);

  std::string name() const override;
  bool is_empty() const override;
  ByteCount max_batch_size() const override;
  Result<Offset> replay(Replayable& target) override;
  AppendOutcome append(MutableBytesView batch, const AppendKind& kind) override;
  std::optional<AppendOutcome> try_append(MutableBytesView batch, const AppendKind& kind) override;
  void when_flushed(std::function<void(protocol::ErrorCode)> done) override;
  std::optional<Offset> high_watermark() const override;
  void watch(std::function<void()> wake) override;

 private:
  bool is_leader() const;
  AppendOutcome check_append(ByteCount size) const;
  Result<Offset> read_into(Replayable& target);

  Logger& logger_;
  PartitionFlusher& flusher_;
  const std::shared_ptr<Partition> partition_;
  const LeaderEpoch epoch_;
  const std::string contents_;
};

}  // namespace cordwood::broker::coordinator
