// Asks the leaders of partitions for their offsets, so that a group's coordinator can measure its lag. The leaders may
// be Kafka's brokers.
//
// A round with one broker is three ListOffsets requests on one connection. Each broker has one round at a time.
// Thread safety: one thread at a time. The requests run on a loop of their own, which starts when it is first needed.
#pragma once

#include <map>
#include <memory>

#include "base/mutex.h"
#include "base/types.h"
#include "node/monitoring/log_bounds.h"

namespace cordwood::broker {
class Broker;
namespace coordinator {
class BrokerClient;
}
}  // namespace cordwood::broker
namespace cordwood::protocol {
class ClientLoop;
}

namespace cordwood::node {

class LeaderOffsets {
 public:
  static constexpr DurationMs kMaxWait{2'000};
  static constexpr DurationMs kMaxAge{60'000};

  // `broker` must be a cluster member, and outlive this object.
  explicit LeaderOffsets(broker::Broker& broker);
  ~LeaderOffsets();
  LeaderOffsets(const LeaderOffsets&) = delete;
  LeaderOffsets& operator=(const LeaderOffsets&) = delete;

  // Sets the entries of the partitions that other brokers lead, and waits up to kMaxWait for that. For a leader that is
  // slower or fails, it uses an earlier round of at most kMaxAge, but only for entries that have no value yet.
  void fill(BoundsTable& table);

 private:
  struct Round;
  struct Leader {
    bool is_being_asked = false;
    BoundsTable bounds;  // from the last complete round
    MonotonicNs asked_at;
  };

  bool start_loop();
  // These two run on the loop.
  void send_step(const std::shared_ptr<Round>& round);
  void finish(Round& round);

  broker::Broker& broker_;
  std::unique_ptr<protocol::ClientLoop> loop_;
  std::unique_ptr<broker::coordinator::BrokerClient> client_;

  Mutex mu_;
  ConditionVariable round_ended_;
  std::map<NodeId, Leader> leaders_ GUARDED_BY(mu_);
};

}  // namespace cordwood::node
