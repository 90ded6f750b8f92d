// The transactional ids of one partition of __transaction_state, while this broker leads it.
//
// The shard carries out the decisions of transaction_rules.h. A transaction ends in three steps:
//  1. The shard writes PrepareCommit or PrepareAbort. Once that record is committed, the client gets its response.
//  2. The MarkerWriter writes a marker to each partition.
//  3. The shard writes CompleteCommit or CompleteAbort.
// A load resumes at step 2. If nothing waits for a disk, all steps run on the thread of the request. A request that
// arrives between steps 1 and 3 waits for a short time, where Kafka responds with CONCURRENT_TRANSACTIONS at once.
// Thread safety: none; the runtime calls it under the shard's lock.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "broker/coordinator/operation.h"
#include "broker/coordinator/state_machine.h"
#include "broker/transactions/commands.h"
#include "broker/transactions/coordinator_context.h"
#include "broker/transactions/marker_writer.h"
#include "broker/transactions/transaction_codec.h"
#include "broker/transactions/transaction_rules.h"
#include "broker/transactions/transaction_store.h"
#include "broker/transactions/transaction_view.h"

namespace cordwood::broker::transactions {

// A command on its way through a shard. It may be decided more than once, and `done` is called exactly once.
struct PendingCommand {
  std::string transactional_id;
  Command command;
  ReplyCallback done;
  std::optional<ProducerId> unused_producer_id;  // allocated because an earlier decision asked for it
  bool has_waited = false;
};

class TransactionShard final : public coordinator::StateMachine {
 public:
  TransactionShard(std::shared_ptr<const ShardDependencies> shared, LeaderEpoch coordinator_epoch);
  // For released programs (compat/).
  TransactionShard(CoordinatorContext& context, LeaderEpoch coordinator_epoch);

  // `operation` must be one on the command's transactional id.
  void handle(std::shared_ptr<PendingCommand> pending, coordinator::Operation& operation);
  // Responds to the commands that wait, and lets no further command wait. A shutdown calls this.
  void stop_waiting(coordinator::Operation& operation);

  const TransactionStore& store() const { return store_; }
  TransactionView view_of(const std::string& transactional_id, const Transaction& transaction) const;

  // The interface that the runtime calls (coordinator/state_machine.h).
  EncodedTransaction encode(const TransactionRecord& record) const;
  static std::string_view key_of(const TransactionRecord& record) { return record.transactional_id; }
  void apply(const TransactionRecord& record, coordinator::Journal& journal) { store_.apply(record, journal); }
  Result<void> replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) override;
  void on_loaded(coordinator::Operation& operation) override;
  void on_unloaded(coordinator::Operation& operation) override { stop_waiting(operation); }
  void on_rolled_back(const std::string& transactional_id, protocol::ErrorCode error,
                      coordinator::Operation& operation) override;

 private:
  Circumstances circumstances_of(const PendingCommand& pending, const Transaction* current) const;
  bool may_merge_transactions(const Transaction* current, const Transaction& next) const;
  void write_decision(const PendingCommand& pending, Transaction next, coordinator::Operation& operation);
  bool needs_flush(const Transaction& transaction) const;
  bool flushes_every_record(const TopicPartition& name) const;
  void complete(const std::string& transactional_id, coordinator::Operation& operation);

  void allocate_producer_id(std::shared_ptr<PendingCommand> pending, coordinator::Operation& operation);
  void wait_for_completion(std::shared_ptr<PendingCommand> pending, coordinator::Operation& operation);
  void resume_waiting(const std::string& transactional_id, coordinator::Operation& operation);
  // Calls handle() from outside an operation. It is static because the shard may have been destroyed.
  static void handle_again(TransactionShard* shard, const coordinator::ShardHandle& handle,
                           const std::shared_ptr<PendingCommand>& pending);

  // The periodic checks are scheduled only while there is something to check.
  void schedule_checks(coordinator::Operation& operation);
  void abort_timed_out(coordinator::Operation& operation);
  void delete_expired(coordinator::Operation& operation);
  MonotonicNs deadline_after(DurationMs delay) const;

  const std::shared_ptr<const ShardDependencies> shared_;
  TransactionStore store_;
  MarkerWriter markers_;
  std::map<std::string, std::vector<std::shared_ptr<PendingCommand>>> waiting_;  // by id, in order of arrival
  // In a cluster, the ids whose last record has a version that only a newer broker can read. They are left to it.
  std::set<std::string> unreadable_ids_;
  bool allows_waiting_;
  bool is_timeout_check_scheduled_ = false;
  bool is_expiry_check_scheduled_ = false;
};

}  // namespace cordwood::broker::transactions
