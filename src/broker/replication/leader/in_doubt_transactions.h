// The open transactions of one led partition that may have lost their marker, or their record at the coordinator.
//
// A log can lose its end only between two leaderships. So a transaction is in doubt if it was open when this partition
// or one of __transaction_state got a new leader, and stays so until it has a marker. It may go on and end as usual,
// but no later transaction of its producer may write to the partition, because their next marker would end both.
// transactions/in_doubt/resolver.h ends those that no coordinator will end.
//
// Thread safety: safe for all threads. Only the methods that take a log may wait for the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"
#include "record/batch.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker {

struct InDoubtTransaction {
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  Offset first_offset;
  Offset last_offset;
  std::int32_t coordinator_epoch = -1;  // of the producer's previous marker
  bool has_blocked = false;             // A later transaction waits for it.
};

class InDoubtTransactions {
 public:
  bool empty() const { return is_empty_.load(std::memory_order_acquire); }
  bool contains(ProducerId producer) const;

  // Adds all transactions that are open in `log`.
  void add_open(const storage::PartitionLog& log);
  void erase(ProducerId producer);
  void clear();
  // Returns them as `log` has them now, and drops those that have ended.
  std::vector<InDoubtTransaction> refresh(const storage::PartitionLog& log);

  // Whether the data batch or marker has a later epoch than a transaction in doubt, and must be sent again.
  bool blocks(const record::BatchHeader& batch, const storage::TransactionRules& rules);
  // Whether a new transaction of the producer must wait before it adds the partition.
  bool blocks_new_transaction(ProducerId producer);

 private:
  std::atomic<bool> is_empty_ = true;
  mutable Mutex mu_;
  std::map<ProducerId, InDoubtTransaction> transactions_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
