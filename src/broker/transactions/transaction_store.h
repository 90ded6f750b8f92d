// The durable state of one partition of __transaction_state: the last value of each transactional id.
//
// A running coordinator and a replay both change it only through apply(). To read a partition without a broker, pass
// the store and each record of the log to coordinator::replay_record().
// Thread safety: none.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/coordinator/journal.h"
#include "broker/coordinator/state_machine.h"
#include "broker/coordinator/uncommitted_changes.h"
#include "broker/transactions/transaction.h"

namespace cordwood::broker::transactions {

class TransactionStore final : public coordinator::Replayable {
 public:
  struct IdHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view id) const { return std::hash<std::string_view>{}(id); }
  };
  using Transactions = std::unordered_map<std::string, Transaction, IdHash, std::equal_to<>>;

  // Returns null if the id is unknown. The pointer is valid until the id is deleted.
  const Transaction* find(std::string_view transactional_id) const;
  const Transactions& all() const { return transactions_; }
  // The number of transactional ids in `state`.
  std::size_t count(TransactionState state) const { return counts_[static_cast<std::size_t>(state)]; }

  // Like find() and all(), without the changes that the high watermark has not passed.
  const Transaction* find_committed(std::string_view transactional_id) const;
  void for_each_committed(const std::function<void(const std::string&, const Transaction&)>& visit) const;

  // The store must not move while the journal can still undo or commit the change.
  void apply(const TransactionRecord& record, coordinator::Journal& journal);
  // Fails as decode_transaction() does, and then changes nothing.
  Result<void> replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) override;

 private:
  // Returns the previous value.
  std::optional<Transaction> replace(const std::string& transactional_id, std::optional<Transaction> value);

  Transactions transactions_;
  std::array<std::size_t, kTransactionStateCount> counts_{};
  coordinator::UncommittedChanges<std::optional<Transaction>> previous_values_;
};

}  // namespace cordwood::broker::transactions
