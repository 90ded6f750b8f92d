// Verifies the transactional batches of one Produce request before they are validated and appended (KIP-890).
//
//   1. start() checks that the batches have one producer. It gets a guard from each partition in which that producer
//      has no open transaction. It then asks the coordinator whether those partitions belong to the transaction or,
//      from version 12 on, to add them.
//   2. Unless is_finished(), the handler calls wait().
//   3. apply() rejects the entries that have failed, and gives the others the rules for their appends.
//
// Thread safety: the handler's calls must not overlap. The work that start() begins may run on any thread, and may
// outlive the request.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/threads/spares.h"
#include "broker/produce/produce_call.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class TransactionCheck : public std::enable_shared_from_this<TransactionCheck> {
 public:
  explicit TransactionCheck(ProduceContext& context) : context_(context) {}

  // The request's transactional id and its entries must have been authorized. Never blocks.
  void start(ProduceCall& call);
  // With a local coordinator, this is usually true when start() returns.
  bool is_finished() const EXCLUDES(mu_);
  // `resume` runs once, on the peer's loop: with Completion::ready when the check has finished, or when the client
  // disconnects or the broker shuts down.
  void wait(const protocol::Peer& peer, std::function<void(DelayedOperation::Completion)> resume);
  void apply(ProduceCall& call) const;

 private:
  class Wait;
  struct Batch {
    ProduceEntry* entry = nullptr;  // only for apply()
    std::shared_ptr<Partition> partition;
    storage::TransactionalWrite write;
    Partition::Verification verification{};
  };

  void list_batches(ProduceCall& call);
  void get_guards();
  void ask_coordinator();
  void take_response(std::span<const protocol::ErrorCode> errors);
  void finish() EXCLUDES(mu_);

  ProduceContext& context_;
  Reused<std::string, TransactionCheck> transactional_id_;
  transactions::VerificationMode mode_ = transactions::VerificationMode::verify;
  Reused<std::vector<Batch>> batches_;  // empty if nothing has to be verified

  mutable Mutex mu_;
  bool is_finished_ GUARDED_BY(mu_) = false;
  std::weak_ptr<DelayedOperation> wait_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
