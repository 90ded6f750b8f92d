// Creates the repartition and changelog topics of streams groups. There is one per broker.
//
// Every heartbeat of every member reports the missing topics. A topic is requested only if no request for it is under
// way and its last failure is old enough, and until then the heartbeats report that failure.
// Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/types.h"
#include "protocol/messages/create_topics.h"

namespace cordwood::broker {
class Broker;
class ClientQuotas;
class ClusterRole;
class Exchange;
namespace metadata {
struct Refusal;
}
}  // namespace cordwood::broker

namespace cordwood::broker::groups::streams {

class InternalTopicCreator {
 public:
  using Topics = std::vector<protocol::CreateTopicsRequest::Topic>;

  // Starts to create `topics` with the rights and the quota of the sender of `heartbeat`, and does not wait. Returns
  // Kafka's addition to the MISSING_INTERNAL_TOPICS status: nothing, or the missing rights, or the recent failures.
  std::string start_creating(const Clock& clock, ClusterRole& role, ClientQuotas& quotas, const Exchange& heartbeat,
                             const Topics& topics, DurationMs retry_backoff);
  // For released programs (compat/).
  std::string create(Broker& broker, const Exchange& heartbeat, const Topics& topics, DurationMs retry_backoff);

 private:
  // The most topics in each of the two tables. Further topics wait for a later heartbeat; further failures replace all.
  static constexpr std::size_t kMaxTrackedTopics = 10'000;

  struct Failure {
    std::string message;
    MonotonicNs retry_at;
  };

  void finish(const std::vector<std::string>& names, const std::map<std::string, metadata::Refusal>& errors,
              MonotonicNs retry_at);

  Mutex mu_;
  std::set<std::string> requested_ GUARDED_BY(mu_);
  std::map<std::string, Failure> failures_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::groups::streams
