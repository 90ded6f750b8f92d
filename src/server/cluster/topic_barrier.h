// Holds the brokers of --brokers back from serving until the topics of --topic exist on all of them.
//
// The topics are created when every broker is unfenced, so that their replicas are spread over the whole cluster.
// Thread safety: safe for all threads. Each broker starts on a thread of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "broker/broker.h"
#include "server/command_line.h"

namespace cordwood::server {

class TopicBarrier {
 public:
  TopicBarrier(std::int32_t brokers, std::vector<StartupTopic> topics, std::function<bool()> stop_requested)
      : brokers_(brokers), topics_(std::move(topics)), stop_requested_(std::move(stop_requested)) {}

  // The step that each broker runs before it serves. The last broker to arrive creates the topics, and gets the error
  // if that fails; the others then fail with Errc::closed. A broker that restarts later passes at once.
  Result<void> pass(broker::Broker& broker);

  // Call it when a broker has stopped or failed to start, so that the others do not wait for it.
  void abandon() { release(Outcome::abandoned); }

 private:
  enum class Outcome : std::uint8_t { created, abandoned };

  // Only the first call counts.
  void release(Outcome outcome);
  Outcome wait_for_release();

  const std::int32_t brokers_;
  const std::vector<StartupTopic> topics_;
  const std::function<bool()> stop_requested_;

  Mutex mu_;
  ConditionVariable released_;
  std::int32_t arrivals_ GUARDED_BY(mu_) = 0;
  std::optional<Outcome> outcome_ GUARDED_BY(mu_);
};

}  // namespace cordwood::server
