// Verifies the transactional batches of one Produce request before they are validated and appended (KIP-890).
//
//   1. inspect() finds the batches, and checks that they have one producer and an authorized transactional id.
//   2. start() gets a guard from each partition in which the producer has no open transaction. It then asks the
//      coordinator whether those partitions belong to the transaction or, from version 12 on, to add them.
//   3. The handler rejects a batch if check() says so, and otherwise appends it with the rules that check() sets.
//
// Thread safety: the handler's calls must not overlap. The work of step 2 may run on any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/threads/spares.h"
#include "broker/exchange.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/partition.h"
#include "broker/transactions/verification_channel.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class Broker;
struct ProduceScratch;

class ProduceVerification : public std::enable_shared_from_this<ProduceVerification> {
 public:
  // Returns null, without allocating, if no entry of `scratch` has a transactional batch.
  static std::shared_ptr<ProduceVerification> inspect(Broker& broker, const Exchange& exchange,
                                                      const ProduceScratch& scratch);
  explicit ProduceVerification(Broker& broker) : broker_(broker) {}  // for inspect()

  // The error of every partition, if the request is rejected as a whole. Sets `message` if the error has one.
  protocol::ErrorCode request_error(std::optional<std::string>& message) const;

  // Never blocks. Returns true if the verification has finished, which is usual with a local coordinator.
  bool start();
  // Call this if start() returned false. `resume` runs once, on the peer's loop: with Completion::ready when the
  // verification has finished, or when the client disconnects or the broker shuts down.
  void wait(const protocol::Peer& peer, std::function<void(DelayedOperation::Completion)> resume);

  // The result for scratch.entries[entry], whose batch goes to `partition`. With NONE it sets `rules`, and with an
  // error it may set `message`. The verification must have finished.
  protocol::ErrorCode check(std::size_t entry, const Partition& partition, storage::TransactionRules& rules,
                            std::optional<std::string>& message) const;

 private:
  class Wait;
  struct Batch {
    std::size_t entry = 0;
    std::shared_ptr<Partition> partition;
    storage::TransactionalWrite write;
    Partition::Verification verification;
  };

  void add(const Exchange& exchange, const ProduceScratch& scratch, std::size_t entry);
  void ask_coordinator();
  void take_response(std::span<const protocol::ErrorCode> errors);
  void finish() EXCLUDES(mu_);
  bool is_finished() const EXCLUDES(mu_);

  Broker& broker_;
  Reused<std::string, ProduceVerification> transactional_id_;
  transactions::VerificationMode mode_ = transactions::VerificationMode::verify;
  protocol::ErrorCode request_error_ = protocol::ErrorCode::NONE;
  std::optional<storage::TransactionalWrite> producer_;  // the first batch that can be verified
  Reused<std::vector<Batch>> batches_;                   // ascending by entry; empty if nothing has to be verified

  mutable Mutex mu_;
  bool is_finished_ GUARDED_BY(mu_) = false;
  std::weak_ptr<DelayedOperation> wait_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
