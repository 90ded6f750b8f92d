// Serves Fetch requests:
//
//   1. Reserves memory for a request with many partitions (memory.h).
//   2. Merges the request into its session, which gives the partitions to read (replication/fetch_session.h).
//   3. Records a follower's positions (followers.h).
//   4. Reads, waits and responds (delayed_fetch.h).
//
// Thread safety: safe for all event loops.
#pragma once

#include "broker/exchange.h"
#include "broker/fetch/dependencies.h"
#include "broker/fetch/memory.h"
#include "broker/fetch/reading.h"
#include "broker/fetch/request_lease.h"

namespace cordwood::broker {

class FetchService {
 public:
  explicit FetchService(const FetchDependencies& deps) : deps_(deps), memory_(deps.env.memory) {}

  // A cluster member calls this at its start, before the first request.
  void serve_followers(IsrManager& isr_manager, ReplicationQuota& leader_quota) {
    deps_.isr_manager = &isr_manager;
    deps_.leader_quota = &leader_quota;
  }

  // Call it on the event loop of the exchange. `request` is its decoded body. `reader` needs only the fields up to
  // is_denied. A follower must have been authorized; a consumer is authorized here, for every read.
  void fetch(Exchange exchange, FetchRequestLease request, const FetchReader& reader);

  const FetchDependencies& dependencies() const { return deps_; }

 private:
  void start(Exchange exchange, FetchRequestLease request, const FetchReader& reader, MemoryReservation memory);

  FetchDependencies deps_;
  FetchMemory memory_;
};

}  // namespace cordwood::broker
