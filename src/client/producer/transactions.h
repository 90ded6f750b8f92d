// client/producer/transactions.h — what a producer with a transactional id says to its coordinator.
//
// Speaks the protocol that all brokers with transactions know: each partition is announced before it is written to, and
// the epoch stays from one transaction to the next. Every call blocks. One thread.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "client/producer/batching.h"
#include "client/cluster.h"

namespace cordwood::client {

// In later versions of Produce a broker takes the producer for one that announces no partitions (KIP-890).
inline constexpr std::int16_t kNewestTransactionalProduce = 11;

enum class TransactionEnd { abort, commit };

// Failures of all calls: what the coordinator refuses for good; REQUEST_TIMED_OUT at the deadline.
class Transactions {
 public:
  // `cluster` must outlive it. Does no I/O.
  Transactions(Cluster& cluster, std::string id) : cluster_(cluster), id_(std::move(id)) {}

  // Fences earlier producers of this id. `timeout`: after so long the coordinator aborts an open transaction.
  // Failure: UNSUPPORTED_VERSION at once for a cluster without transactions.
  Outcome<ProducerIdentity> initialize(DurationMs timeout, MonotonicNs deadline);
  // Makes the partition part of the open transaction; the first one opens it.
  Outcome<Nothing> add(const TopicPartition& partition, MonotonicNs deadline);
  // Does nothing when none is open.
  Outcome<Nothing> end(TransactionEnd how, MonotonicNs deadline);

 private:
  template <class Response, class Request>
  Outcome<Response> ask(const Request& request, std::int16_t max_version, MonotonicNs deadline);

  Cluster& cluster_;
  std::string id_;
  ProducerIdentity identity_;
  std::set<TopicPartition> partitions_;
};

}  // namespace cordwood::client
