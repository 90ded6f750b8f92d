// TxnOffsetCommit: writes offsets as part of a producer's transaction.
//
//  1. Unless the __consumer_offsets partition already has that transaction open, the transaction coordinator is asked
//     to verify that it includes the partition, or from version 5 on to add it (KIP-890).
//  2. The group checks the member, and the offsets are appended as a transactional batch. The log rejects the batch if
//     a marker has ended the transaction since step 1.
// The offsets stay pending until the producer's marker arrives (offset_store.h).
#pragma once

#include <functional>

#include "broker/groups/caller.h"
#include "protocol/messages/txn_offset_commit.h"

namespace cordwood::broker {
class Broker;
class PartitionTable;
struct ServiceEnvironment;
namespace coordinator {
template <class Machine>
class CoordinatorRuntime;
}
namespace transactions {
class VerificationChannel;
}
}  // namespace cordwood::broker

namespace cordwood::broker::groups {

class GroupShard;

// The references must outlive the commit.
struct CommitDependencies {
  const ServiceEnvironment& env;
  const PartitionTable& partitions;
  coordinator::CoordinatorRuntime<GroupShard>& groups;
  transactions::VerificationChannel& verification;
};

// Never waits for the disk. `done` runs once, with no lock held, either before this returns or later on any thread.
void commit_transactional_offsets(const CommitDependencies& deps, const protocol::TxnOffsetCommitRequest& request,
                                  const Caller& caller, std::function<void(protocol::TxnOffsetCommitResponse)> done);

// For released programs (compat/).
void commit_in_transaction(Broker& broker, const protocol::TxnOffsetCommitRequest& request, const Caller& caller,
                           std::function<void(protocol::TxnOffsetCommitResponse)> done);

}  // namespace cordwood::broker::groups
