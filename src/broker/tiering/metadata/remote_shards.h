// Access to the shards that other brokers lead, which may be Kafka. It sends the requests of an ordinary producer and
// consumer to the inter-broker listener.
#pragma once

#include "broker/common/service_environment.h"
#include "broker/coordinator/remote/broker_channel.h"
#include "broker/tiering/control_thread.h"
#include "broker/tiering/metadata/shard_access.h"

namespace cordwood::broker::tiering {

class RemoteShards final : public ShardAccess {
 public:
  RemoteShards(const ServiceEnvironment& env, const ControlThread& control, protocol::ClientLoop& loop);

  void append(const ShardAddress& address, ByteVector batch, OffsetDone done) override;
  void find_offset(const ShardAddress& address, ShardBound bound, OffsetDone done) override;
  void fetch(std::vector<ShardRead> reads, FetchDone done) override;

  // These two are those of BrokerChannel.
  void on_image() { channel_.on_image(); }
  void stop() { channel_.stop(); }

 private:
  const ControlThread& control_;
  const DurationMs request_timeout_;
  coordinator::BrokerChannel channel_;
};

}  // namespace cordwood::broker::tiering
