// Read-only descriptions of transactions, for DescribeTransactions, ListTransactions, the inspector and metrics.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/transactions/transaction.h"

namespace cordwood::broker::transactions {

struct TransactionView {
  std::string transactional_id;
  // While the transaction is completing, its partitions are those that are not known to have their marker.
  Transaction transaction;
};

struct TransactionCounts {
  std::array<std::size_t, kTransactionStateCount> ids_by_state{};  // indexed by TransactionState
  std::optional<TimestampMs> oldest_open_started_at;
  // These count from the start of the broker.
  std::uint64_t committed = 0;
  std::uint64_t aborted = 0;  // including those that timed out
  std::uint64_t timed_out = 0;
  std::uint64_t expired_ids = 0;
  std::uint64_t marker_retries = 0;
};

}  // namespace cordwood::broker::transactions
