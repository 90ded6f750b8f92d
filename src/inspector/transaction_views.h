// Joins what the transaction coordinator knows with what the partitions know.
//
// A transaction is hanging if a partition has it open and the coordinator has no open transaction of that producer
// that includes the partition. `kafka-transactions find-hanging` uses the same rule.
// Thread safety: safe for all threads. These functions may wait for the disk.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "inspector/api.h"
#include "inspector/paging.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

api::OpenTransactionPage view_open_transactions(Source& source, Page page);

// Returns the earliest 100 of one partition, in the order of their first offsets.
std::vector<api::OpenTransaction> view_open_transactions_in(Source& source, const storage::PartitionLog& log);

// Lists the ids that contain `search`, ignoring case.
api::TransactionPage view_transactions(Source& source, std::string_view search, Page page, TimestampMs now);

// Fails with Errc::not_found.
Result<api::Transaction> view_transaction(Source& source, const std::string& id, TimestampMs now);

// Adds the transactional id to each offset.
std::vector<api::PendingOffset> view_pending_offsets(Source& source,
                                                     std::span<const broker::PendingOffsetView> offsets);

}  // namespace cordwood::inspector
