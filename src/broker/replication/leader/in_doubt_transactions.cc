#include "broker/replication/leader/in_doubt_transactions.h"

#include <utility>

namespace cordwood::broker {
namespace {

std::map<ProducerId, InDoubtTransaction> open_transactions_by_producer(const storage::PartitionLog& log) {
  std::map<ProducerId, InDoubtTransaction> open;
  if (log.last_stable_offset() == log.log_end_offset()) return open;
  for (const storage::ProducerEntry& producer : log.active_producers()) {
    if (!producer.current_txn_first_offset) continue;
    const ProducerId id{producer.producer_id};
    open[id] = {id, ProducerEpoch{producer.epoch}, *producer.current_txn_first_offset, producer.newest_offset(),
                producer.coordinator_epoch};
  }
  return open;
}

}  // namespace

bool InDoubtTransactions::contains(ProducerId producer) const {
  const MutexLock lock(mu_);
  return transactions_.contains(producer);
}

void InDoubtTransactions::add_open(const storage::PartitionLog& log) {
  auto open = open_transactions_by_producer(log);
  const MutexLock lock(mu_);
  transactions_.merge(open);
  is_empty_ = transactions_.empty();
}

void InDoubtTransactions::erase(ProducerId producer) {
  const MutexLock lock(mu_);
  transactions_.erase(producer);
  is_empty_ = transactions_.empty();
}

void InDoubtTransactions::clear() {
  const MutexLock lock(mu_);
  transactions_.clear();
  is_empty_ = true;
}

std::vector<InDoubtTransaction> InDoubtTransactions::refresh(const storage::PartitionLog& log) {
  // A transaction that is added while the log is read must not be taken for one that has ended.
  std::map<ProducerId, InDoubtTransaction> earlier;
  {
    const MutexLock lock(mu_);
    earlier = transactions_;
  }
  if (earlier.empty()) return {};
  const auto open = open_transactions_by_producer(log);

  std::vector<InDoubtTransaction> current;
  const MutexLock lock(mu_);
  for (const auto& [id, transaction] : earlier) {
    const auto kept = transactions_.find(id);
    if (kept == transactions_.end() || kept->second.first_offset != transaction.first_offset) continue;
    const auto found = open.find(id);
    if (found != open.end() && found->second.first_offset == transaction.first_offset) {
      current.emplace_back(found->second).has_blocked = kept->second.has_blocked;
    } else {
      transactions_.erase(kept);
    }
  }
  is_empty_ = transactions_.empty();
  return current;
}

bool InDoubtTransactions::blocks(const record::BatchHeader& batch, const storage::TransactionRules& rules) {
  const MutexLock lock(mu_);
  const auto found = transactions_.find(ProducerId{batch.producer_id});
  if (found == transactions_.end()) return false;
  const int epoch_of_records = batch.producer_epoch - (rules.marker_bumps_epoch ? 1 : 0);
  if (epoch_of_records <= found->second.producer_epoch.value) return false;
  found->second.has_blocked = true;
  return true;
}

bool InDoubtTransactions::blocks_new_transaction(ProducerId producer) {
  const MutexLock lock(mu_);
  const auto found = transactions_.find(producer);
  if (found == transactions_.end()) return false;
  found->second.has_blocked = true;
  return true;
}

}  // namespace cordwood::broker
